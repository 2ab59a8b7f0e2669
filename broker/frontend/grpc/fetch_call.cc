// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/fetch_call.h"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include "broker/frontend/admin/permission.h"
#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/deliver_writer.h"

namespace belfry::frontend::grpc {
namespace {

// Moves the keys of an encoded FetchRequest to `keys`, and returns its other fields. The generated
// parser is slower for many keys. Everything from a broken field on is returned, so that parsing
// fails.
std::string SplitOffKeys(std::string_view request, std::vector<std::string>& keys) {
  using Format = google::protobuf::internal::WireFormatLite;
  constexpr uint32_t kKeyTag =
      Format::MakeTag(v1::FetchRequest::kKeysFieldNumber, Format::WIRETYPE_LENGTH_DELIMITED);
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(request.data()),
                                               static_cast<int>(request.size()));
  const auto position = [&] { return static_cast<size_t>(input.CurrentPosition()); };
  std::string others;
  for (size_t begin = 0; begin < request.size(); begin = position()) {
    const uint32_t tag = input.ReadTag();
    int size = 0;
    const bool is_whole = tag == kKeyTag ? input.ReadVarintSizeAsInt(&size) && input.Skip(size)
                                         : Format::SkipField(&input, tag);
    if (!is_whole) return others.append(request.substr(begin));
    if (tag == kKeyTag) {
      const auto key_bytes = static_cast<size_t>(size);
      keys.emplace_back(request.substr(position() - key_bytes, key_bytes));
    } else {
      others.append(request.substr(begin, position() - begin));
    }
  }
  return others;
}

}  // namespace

FetchCall::FetchCall(const ServiceContext& context, rpc::Call& call)
    : context_(context), call_(call), one_request_(call, "belfry.v1.FetchRequest") {}

void FetchCall::OnMessage(std::string_view message) {
  one_request_.OnMessage(SplitOffKeys(message, keys_), request_);
}

void FetchCall::OnHalfClose() {
  // The request may be large, and the stream long.
  const v1::FetchRequest request = std::move(request_);
  std::vector<std::string> keys = std::move(keys_);
  if (!one_request_.OnHalfClose()) return;
  topic_ = request.topic();
  const Status permitted = admin::Permission(call_.peer().login)
                               .Ask(Right::kRead, {FilterKind::kLiteral, request.topic()});
  if (!permitted.ok()) return call_.Finish(permitted);
  core::Broker& broker = context_.broker(call_.reactor());
  core::History::Request wanted{.topic = request.topic(), .to = request.to_offset()};
  if (request.max_messages() != 0) wanted.messages_max = request.max_messages();
  if (request.max_bytes() != 0) wanted.bytes_max = request.max_bytes();
  // Without a place it is all that there is.
  if (request.has_from()) {
    auto start = FromProto(request.from(), broker);
    if (!start) return call_.Finish(ToStatus(ErrorCode::kBadStart));
    if (start->at == core::ReplayStart::At::kResume) {
      return call_.Finish(InvalidArgument(
          "a Fetch cannot start with a resume, which is for subscriptions; use an offset"));
    }
    wanted.start = *std::move(start);
  }
  wanted.count_values = request.count_values();
  wanted.keys = std::move(keys);
  history_.emplace(broker, static_cast<core::History::Reader&>(*this), std::move(wanted));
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
  call_.Finish(NotFound(fmt::format("'{}' has no message yet", topic_)));
}

void FetchCall::OnEnd(ErrorCode error) {
  call_.Finish(error == ErrorCode::kNone ? Status() : ToStatus(error));
}

}  // namespace belfry::frontend::grpc
