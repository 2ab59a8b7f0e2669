// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/peer_service.h"

#include <utility>

#include "broker/peers/grpc_peer_connection.h"
#include "broker/peers/peer_limits.h"
#include "net/rpc/refused_call.h"

namespace belfry::peers {

using cluster::PeerStream;

class PeerService::Answered final : public GrpcPeerConnection {
 public:
  Answered(PeerService& service, const std::string& address)
      : GrpcPeerConnection(address), service_(service) {
    service_.connections_[address] = this;
  }
  ~Answered() override {
    const auto self = service_.connections_.find(address());
    if (self != service_.connections_.end() && self->second == this) {
      service_.connections_.erase(self);
    }
  }
  using GrpcPeerConnection::Attach;
  using GrpcPeerConnection::attached;

  // The dialling end measures it.
  Duration round_trip() const override { return Duration(0); }

 private:
  PeerService& service_;
};

void PeerService::AddTo(rpc::ServiceTable& table) {
  const rpc::MethodOptions options = {.receive_bytes_max = kPeerFrameBytesMax,
                                      .long_lived = true,
                                      .stream_window_bytes = kPeerWindowBytes};
  for (size_t i = 0; i < kPeerPaths.size(); ++i) {
    const auto stream = static_cast<PeerStream>(i);
    table.Add(std::string(kPeerPaths[i]), options, [this, stream](rpc::Call& call) {
      return stream == PeerStream::kControl ? BeginControl(call) : Join(stream, call);
    });
  }
}

std::unique_ptr<rpc::CallHandler> PeerService::BeginControl(rpc::Call& call) {
  if (connections_.contains(call.peer().address)) {
    return rpc::RefuseCall(
        call,
        FailedPrecondition("this connection already has a Control call; open another connection"));
  }
  auto connection = std::make_unique<Answered>(*this, call.peer().address);
  std::unique_ptr<rpc::CallHandler> handler = connection->Attach(PeerStream::kControl, call);
  accept_(std::move(connection));
  return handler;
}

std::unique_ptr<rpc::CallHandler> PeerService::Join(PeerStream stream, rpc::Call& call) {
  const auto found = connections_.find(call.peer().address);
  if (found == connections_.end() || found->second->attached(stream)) {
    return rpc::RefuseCall(
        call, FailedPrecondition("this call is allowed once per connection, after Control"));
  }
  return found->second->Attach(stream, call);
}

}  // namespace belfry::peers
