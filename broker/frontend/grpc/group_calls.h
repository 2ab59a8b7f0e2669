// SPDX-License-Identifier: Apache-2.0
//
// Admin.GetGroup and Admin.ChangeGroup.
//
// Threads: called once, before the table serves.
#pragma once

#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

void AddGroupCalls(rpc::ServiceTable& table, const ServiceContext& context);

}  // namespace belfry::frontend::grpc
