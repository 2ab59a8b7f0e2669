// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/fetch_call.h"

#include <fmt/format.h>

#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/deliver_writer.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {

FetchCall::FetchCall(const ServiceContext& context, const v1::FetchRequest& request,
                     rpc::Call& call)
    : call_(call), caller_(context.CallerOf(call)), topic_(request.topic()) {
  Begin(request);
}

void FetchCall::Begin(const v1::FetchRequest& request) {
  core::History::Request wanted{.topic = request.topic(), .to = request.to_offset()};
  if (request.max_messages() != 0) wanted.messages_max = request.max_messages();
  if (request.max_bytes() != 0) wanted.bytes_max = request.max_bytes();
  // Without a place it is all that there is.
  if (request.has_from()) {
    auto start = FromProto(request.from(), caller_.broker());
    if (!start) return call_.Finish(ToStatus(ErrorCode::kBadStart));
    if (start->at == core::ReplayStart::At::kResume) {
      return call_.Finish(
          InvalidArgument("a Fetch cannot start from a resume position, which only subscriptions "
                          "support; use an offset"));
    }
    wanted.start = *std::move(start);
  }
  if (request.has_before()) wanted.before = {request.before().epoch(), request.before().offset()};
  wanted.count_values = request.count_values();
  wanted.keys = {request.keys().begin(), request.keys().end()};
  auto history = caller_.Read(std::move(wanted), *this);
  if (!history.ok()) return call_.Finish(history.status());
  history_ = *std::move(history);
  history_->Begin();
}

void FetchCall::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  WriteMessageBatch(call_, *chunk);
}

void FetchCall::OnRecords(std::span<const core::Parcel> records) {
  WriteMessageBatch(call_, records);
}

bool FetchCall::OnValues(const core::RecordBatch& chunk, std::span<const core::Offset> offsets) {
  WriteMessageBatch(call_, chunk, offsets);
  return true;
}

void FetchCall::OnRemoved(const core::ReplayTopic& topic, core::Offset through,
                          const std::optional<core::Gap>& gap) {
  v1::MessageBatch nothing;
  v1::Run& run = *nothing.add_runs();
  run.set_topic(topic.name());
  run.set_epoch(topic.epoch());
  run.set_base_offset(through);
  if (gap) ToProto(0, *gap, nothing.mutable_gap());
  rpc::WriteMessage(call_, nothing);
}

void FetchCall::OnCount(uint64_t values) {
  v1::MessageBatch count;
  count.set_values(values);
  rpc::WriteMessage(call_, count);
}

void FetchCall::OnNoLog() {
  call_.Finish(NotFound(fmt::format("'{}' has no messages yet", topic_)));
}

void FetchCall::OnEnd(ErrorCode error) {
  call_.Finish(error == ErrorCode::kNone ? Status() : ToStatus(error));
}

}  // namespace belfry::frontend::grpc
