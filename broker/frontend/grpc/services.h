// SPDX-License-Identifier: Apache-2.0
//
// Registers all services of a gRPC client listener.
//
// Threads: called once, before the table serves.
#pragma once

#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

void AddServices(rpc::ServiceTable& table, const ServiceContext& context);
// Registers the services for connections beyond the node's limits. Admin and health calls work, and
// client calls fail with the reason.
void AddServicesOfFullNode(rpc::ServiceTable& table, const ServiceContext& context);

}  // namespace belfry::frontend::grpc
