// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/services.h"

#include <string>

#include "broker/frontend/grpc/admin_service.h"
#include "broker/frontend/grpc/broker_service.h"
#include "broker/frontend/grpc/health_service.h"
#include "broker/frontend/grpc/login_gate.h"
#include "broker/frontend/grpc/reflection_service.h"
#include "net/rpc/refused_call.h"

namespace belfry::frontend::grpc {
namespace {

void AddServicesOfOperators(rpc::ServiceTable& table, const ServiceContext& context) {
  AddAdminService(table, context);
  AddHealthService(table, context);
  AddReflectionService(table, {"belfry.v1.Broker", "belfry.v1.Admin", "grpc.health.v1.Health"});
}

}  // namespace

void AddServices(rpc::ServiceTable& table, const ServiceContext& context) {
  AddBrokerService(table, context);
  AddServicesOfOperators(table, context);
  AddLoginGate(table, context);
}

void AddServicesOfFullNode(rpc::ServiceTable& table, const ServiceContext& context) {
  for (const char* method : {"Session", "Publish", "Subscribe", "Fetch"}) {
    table.Add(std::string("/belfry.v1.Broker/") + method, {}, [](rpc::Call& call) {
      return rpc::RefuseCall(
          call,
          Unavailable(
              "too many connections: the node has reached limits.connections or "
              "limits.connections_per_address, or is near limits.memory; its log says which"));
    });
  }
  AddServicesOfOperators(table, context);
  AddLoginGate(table, context);
}

}  // namespace belfry::frontend::grpc
