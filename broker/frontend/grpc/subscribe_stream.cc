// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/subscribe_stream.h"

#include <fmt/format.h>

#include <chrono>

#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/deliver_writer.h"
#include "broker/frontend/grpc/entry_limits.h"
#include "common/client_names.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {

SubscribeStream::SubscribeStream(const ServiceContext& context, const v1::SubscribeRequest& request,
                                 rpc::Call& call)
    : call_(call), caller_(context.CallerOf(call)), notices_(request.notices()) {
  if (request.filters().empty()) {
    ended_ = true;
    call_.Finish(InvalidArgument("a SubscribeRequest needs at least one filter"));
    return;
  }
  if (static_cast<size_t>(request.filters_size()) > kPlainCallEntriesMax) {
    ended_ = true;
    call_.Finish(InvalidArgument(
        fmt::format("a SubscribeRequest holds at most {} filters", kPlainCallEntriesMax)));
    return;
  }
  core::Broker& broker = context.broker(call.reactor());
  std::optional<core::ReplayStart> start;
  const bool needs_start = request.has_start() || !request.keys().empty();
  if (needs_start && !(start = FromProto(request.start(), broker))) {
    End(ErrorCode::kBadStart);
    return;
  }
  ErrorCode refused = ErrorCode::kNone;
  const bool is_console = call.Metadata("user-agent") == kConsoleAgent;
  session_ = caller_.OpenStream(*this,
                                {.client_id = is_console ? "console" : "subscribe-call",
                                 .reconnected = request.reconnected(),
                                 .heartbeat = std::chrono::milliseconds(request.heartbeat_ms()),
                                 .observes = is_console || request.observer()},
                                &refused);
  if (session_ == nullptr) {
    End(refused);
    return;
  }
  uint32_t id = 0;
  for (const v1::Filter& proto : request.filters()) {
    const FilterView filter = FromProto(proto);
    const core::OverflowPolicy overflow = FromProto(request.overflow());
    if (start) {
      session_->SubscribeReplay(id++, filter, overflow, *start,
                                {.more = {request.keys().begin(), request.keys().end()}});
    } else {
      session_->Subscribe(id++, filter, overflow);
    }
  }
}

void SubscribeStream::OnWritable() {
  if (session_ != nullptr) session_->Touch();
}

void SubscribeStream::OnClosed(const Status& how) {
  if (session_ != nullptr && MessageOf(how) == rpc::kEvicted) Close(ErrorCode::kNodeMemory);
  ended_ = true;
  session_.reset();
}

void SubscribeStream::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  for (const core::SubscribeResult& result : results) {
    v1::SubscribeResponse response;
    ToProto(result, response.mutable_subscribed());
    rpc::WriteMessage(call_, response);
  }
  // Nothing could ever come: say so as the call's status, for callers that look at nothing else.
  if (session_ != nullptr && session_->subscriptions() == 0) End(results.front().error);
}

void SubscribeStream::SendDeliver(uint32_t, std::span<const core::Parcel> parcels) {
  WriteBatchResponse(call_, parcels);
}

void SubscribeStream::SendChunk(uint32_t, const Ref<const core::RecordBatch>& chunk) {
  WriteBatchResponse(call_, *chunk);
}

void SubscribeStream::SendAttached(uint32_t lane, const core::TopicAttached& attached) {
  v1::SubscribeResponse response;
  ToProto(lane, attached, response.mutable_attached());
  rpc::WriteMessage(call_, response);
}

void SubscribeStream::SendGap(uint32_t lane, const core::Gap& gap) {
  v1::SubscribeResponse response;
  ToProto(lane, gap, response.mutable_gap());
  rpc::WriteMessage(call_, response);
}

void SubscribeStream::SendHeartbeat() {
  v1::SubscribeResponse response;
  response.mutable_heartbeat();
  rpc::WriteMessage(call_, response);
}

void SubscribeStream::SendNotice(ErrorCode code, uint32_t lane) {
  if (!notices_) return;
  v1::SubscribeResponse response;
  ToProto(code, response.mutable_notice()->mutable_error());
  response.mutable_notice()->set_lane(lane);
  rpc::WriteMessage(call_, response);
}

void SubscribeStream::Close(ErrorCode reason) {
  if (!ended_) caller_.Cut(session_->client_id(), reason);
  End(reason);
}

void SubscribeStream::End(ErrorCode reason) {
  if (ended_) return;
  ended_ = true;
  if (session_ != nullptr) {
    session_->NoteLeaving(reason);
    session_->Retire();
  }
  caller_.LeavePlace();
  call_.Finish(ToStatus(reason));
}

}  // namespace belfry::frontend::grpc
