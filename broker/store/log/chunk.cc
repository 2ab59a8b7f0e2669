// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/chunk.h"

#include <algorithm>
#include <cstring>

namespace belfry::store {

using core::Offset;

bool ChunkBuilder::Add(Offset base, uint32_t count, std::string_view records, Offset from,
                       Offset to) {
  const Offset first = std::max(base, from);
  const Offset end = std::min(base + count, to);
  if (first >= end) return base < to;
  std::string_view wanted = records;
  if (first != base) {
    const size_t skipped = core::FramedBytesOf(records, first - base);
    if (skipped == std::string_view::npos) return !(malformed_ = true);
    wanted.remove_prefix(skipped);
  }
  // Whole batches need no look at their records.
  uint32_t taken = static_cast<uint32_t>(base + count - first);
  const size_t room = bytes_max_ > bytes_.size() ? bytes_max_ - bytes_.size() : 0;
  const bool whole = end == base + count && wanted.size() <= room;
  if (!whole) {
    const auto limit = static_cast<uint32_t>(end - first);
    size_t size = 0;
    taken = 0;
    const bool well_formed = core::ForEachFramedRecord(wanted, [&](std::string_view record) {
      if (taken == limit) return false;
      const auto up_to = static_cast<size_t>(record.data() + record.size() - wanted.data());
      const bool fits = up_to <= room || (count_ == 0 && taken == 0);
      if (!fits) return false;
      size = up_to;
      ++taken;
      return true;
    });
    if (!well_formed) return !(malformed_ = true);
    wanted = wanted.substr(0, size);
  }
  if (taken == 0) return false;
  if (count_ == 0) base_ = first;
  bytes_.append(wanted);
  count_ += taken;
  return whole && bytes_.size() < bytes_max_;
}

Ref<const core::RecordBatch> ChunkBuilder::Finish() {
  if (count_ == 0) return {};
  Ref<core::RecordBatch> chunk =
      core::RecordBatch::Make(topic_, base_, count_, bytes_.size(), budget_);
  std::memcpy(chunk->data(), bytes_.data(), bytes_.size());
  return chunk;
}

}  // namespace belfry::store
