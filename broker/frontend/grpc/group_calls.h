// SPDX-License-Identifier: Apache-2.0
//
// Admin.GetGroup, Admin.ChangeGroup and Admin.ListDeadLetters.
//
// Threads: called once, before the table serves.
#pragma once

#include "belfry/v1/groups.pb.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

void AddGroupCalls(rpc::ServiceTable& table, const ServiceContext& context);

// Converts a group's reply to a call status.
Status StatusOfReply(const v1::GroupReply& reply);

}  // namespace belfry::frontend::grpc
