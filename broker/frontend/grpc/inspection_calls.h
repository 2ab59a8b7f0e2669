// SPDX-License-Identifier: Apache-2.0
//
// The Admin calls that ask every node about its clients or its disk: ListSessions,
// ListSubscriptions, FindHolders, ExplainDelivery and GetDiskUse.
//
// Threads: each call is Confined to its reactor. Ownership: the context outlives the table.
#pragma once

#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

void AddInspectionCalls(rpc::ServiceTable& table, const ServiceContext& context);

}  // namespace belfry::frontend::grpc
