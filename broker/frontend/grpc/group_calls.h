// SPDX-License-Identifier: Apache-2.0
//
// Admin.GetGroup and Admin.ChangeGroup.
//
// Threads: called once, before the table serves.
#pragma once

#include "belfry/v1/groups.pb.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

void AddGroupCalls(rpc::ServiceTable& table, const ServiceContext& context);

// `needs_letters`: an older node would have taken the request for another.
Status StatusOfReply(const v1::GroupReply& reply, bool needs_letters);

}  // namespace belfry::frontend::grpc
