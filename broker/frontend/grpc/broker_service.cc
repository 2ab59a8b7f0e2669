// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/broker_service.h"

#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/fetch_call.h"
#include "broker/frontend/grpc/go_away.h"
#include "broker/frontend/grpc/publish_call.h"
#include "broker/frontend/grpc/session_stream.h"
#include "broker/frontend/grpc/subscribe_stream.h"
#include "common/random_id.h"
#include "net/rpc/refused_call.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

// A publishing session may send this far ahead of what its reactor has taken: at 128 bytes a
// message some thousands, so that one round trip never limits it.
constexpr uint32_t kSessionWindowBytes = 256 << 10;

using Handler = std::unique_ptr<rpc::CallHandler>;

// `make` makes the handler, unless the node serves operators alone.
template <class Make>
Handler WhenOpen(const ServiceContext& context, rpc::Call& call, const Make& make) {
  const ErrorCode closed = context.shared.closed.load(std::memory_order_relaxed);
  if (closed == ErrorCode::kNone) return make();
  return rpc::RefuseCall(call, ToStatus(closed));
}

// A drained node serves reads, because a stock gRPC client stays with any address that accepts its
// connection.
template <class Make>
Handler WhenReadable(const ServiceContext& context, rpc::Call& call, const Make& make) {
  return context.shared.closed == ErrorCode::kNodeDrained ? make() : WhenOpen(context, call, make);
}

// Who knows no other node is told of some.
Handler RefuseSession(const ServiceContext& context, rpc::Call& call, ErrorCode closed) {
  const v1::ServerFrame frame = GoAwayFrame(context, call.peer(), closed, 0, RandomId());
  if (frame.go_away().targets_size() != 0) rpc::WriteMessage(call, frame);
  return rpc::RefuseCall(call, ToStatus(closed));
}

}  // namespace

void AddBrokerService(rpc::ServiceTable& table, const ServiceContext& context) {
  table.Add("/belfry.v1.Broker/Session",
            {.receive_bytes_max = context.frame_bytes_max,
             .long_lived = true,
             .stream_window_bytes = kSessionWindowBytes,
             .window_grows = true},
            [&context](rpc::Call& call) -> Handler {
              const ErrorCode closed = context.shared.closed.load(std::memory_order_relaxed);
              // Only the Hello shows whether the client has a standby here.
              const bool may_have_standby =
                  closed == ErrorCode::kNodeDrained && context.broker(call.reactor()).node().moves.standbys != 0;
              if (closed != ErrorCode::kNone && !may_have_standby) return RefuseSession(context, call, closed);
              return std::make_unique<SessionStream>(context, call);
            });
  table.Add("/belfry.v1.Broker/Publish", {.receive_bytes_max = context.frame_bytes_max},
            [&context](rpc::Call& call) {
              return WhenOpen(context, call,
                              [&] { return std::make_unique<PublishCall>(context, call); });
            });
  rpc::AddServerStreaming<v1::SubscribeRequest>(
      table, "/belfry.v1.Broker/Subscribe", {.long_lived = true},
      [&context](const v1::SubscribeRequest& request, rpc::Call& call) {
        return WhenReadable(context, call, [&] {
          return std::make_unique<SubscribeStream>(context, request, call);
        });
      });
  rpc::AddServerStreaming<v1::FetchRequest>(
      table, "/belfry.v1.Broker/Fetch", {},
      [&context](const v1::FetchRequest& request, rpc::Call& call) {
        return WhenReadable(context, call,
                            [&] { return std::make_unique<FetchCall>(context, request, call); });
      });
}

}  // namespace belfry::frontend::grpc
