// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/value_chunk.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/core/message/framed_messages.h"
#include "broker/core/node/mutant.h"
#include "common/wire/wire_writer.h"

namespace belfry::store {

bool ValueChunk::Add(const LatestValues::Value& value, std::string_view head,
                     std::string_view rest) {
  const bool expired = value.expires_us != 0 && value.expires_us <= now_us_;
  if (expired && !core::Mutated(core::Mutant::kExpiredValueRead)) return true;
  const size_t size = head.size() + rest.size();
  const size_t framed = wire::BytesFieldSize(core::kMessagesField, size);
  if (!offsets_.empty() && framed_.size() + framed > request_.bytes_max) {
    through_ = value.offset;
    return false;
  }
  if (offsets_.empty()) {
    framed_.reserve(std::min(request_.bytes_max, request_.keys.size() * (framed + framed / 8)));
    offsets_.reserve(request_.keys.size());
  }
  std::array<char, core::kRecordHeadBytesMax> tag{};
  wire::WireWriter(tag.data()).BytesHead(core::kMessagesField, size);
  framed_.append(tag.data(), framed - size).append(head).append(rest);
  offsets_.push_back(value.offset);
  return true;
}

void ValueChunk::Append(ValueChunk later) {
  if (through_ != request_.to || later.offsets_.empty()) return;
  if (offsets_.empty()) {
    framed_ = std::move(later.framed_);
  } else if (framed_.size() + later.framed_.size() <= request_.bytes_max) {
    framed_ += later.framed_;
  } else {
    through_ = later.offsets_.front();
    return;
  }
  offsets_.insert(offsets_.end(), later.offsets_.begin(), later.offsets_.end());
  through_ = later.through_;
}

core::ReadAnswer ValueChunk::Finish(core::MemoryBudget* budget) {
  core::ReadAnswer answer{
      .floor = request_.topic->floor(), .head = request_.topic->head(), .through = through_};
  if (offsets_.empty()) return answer;
  const auto chunk =
      core::RecordBatch::Make(request_.topic, offsets_.front(),
                              static_cast<uint32_t>(offsets_.size()), framed_.size(), budget);
  std::ranges::copy(framed_, chunk->data());
  answer.chunk = chunk;
  answer.offsets = std::move(offsets_);
  return answer;
}

}  // namespace belfry::store
