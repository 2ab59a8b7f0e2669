// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/go_away.h"

#include "broker/frontend/grpc/convert.h"
#include "net/reactor/host_port.h"

namespace belfry::frontend::grpc {

// Loopback is another machine to a client that comes from one.
void AddReachable(const std::string& endpoint, const rpc::PeerInfo& client,
                  google::protobuf::RepeatedPtrField<std::string>* out) {
  const auto address = reactor::HostPort::Parse(endpoint);
  // A name is one that the operator has advertised.
  const bool reaches =
      address.ok() ? client.loopback || !reactor::IsLoopback(*address) : !endpoint.empty();
  if (reaches) out->Add()->assign(endpoint);
}

v1::ServerFrame GoAwayFrame(const ServiceContext& context, const rpc::PeerInfo& client,
                            ErrorCode reason, uint32_t after_ms, uint64_t turn, const std::string& first) {
  v1::ServerFrame frame;
  v1::GoAway& go_away = *frame.mutable_go_away();
  ToProto(reason, go_away.mutable_reason());
  go_away.set_after_ms(after_ms);
  AddReachable(first, client, go_away.mutable_targets());
  const auto list = context.endpoints.Get();
  for (const auto* nodes : {&list->others, &list->fallbacks}) {
    for (size_t i = 0; i < nodes->size(); ++i) {
      const std::string& node = (*nodes)[(turn + i) % nodes->size()];
      if (node != first) AddReachable(node, client, go_away.mutable_targets());
    }
  }
  return frame;
}

std::optional<v1::ServerFrame> GoHomeFrame(const std::vector<std::string>& nodes,
                                           const rpc::PeerInfo& client, uint64_t turn) {
  // Clients that have left together must not all return in the same instant.
  constexpr uint64_t kSpreadMs = 1000;
  v1::ServerFrame frame;
  v1::GoAway& go_away = *frame.mutable_go_away();
  for (size_t i = 0; i < nodes.size(); ++i) {
    AddReachable(nodes[(turn + i) % nodes.size()], client, go_away.mutable_targets());
  }
  if (go_away.targets().empty()) return std::nullopt;
  ToProto(ErrorCode::kNodeDrained, go_away.mutable_reason());
  go_away.mutable_reason()->set_text("the client's own region has a node again");
  go_away.set_after_ms(static_cast<uint32_t>(turn % kSpreadMs));
  return frame;
}

}  // namespace belfry::frontend::grpc
