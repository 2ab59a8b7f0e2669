// SPDX-License-Identifier: Apache-2.0
#include "broker/api/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/node/node.h"

namespace belfry::api {
namespace {

// In percent of the limit: large batches stop before queues are shed, and leave room for the
// others, which stop before new sessions are refused.
constexpr size_t kLargeBatchesPercent = 66;
constexpr size_t kSmallBatchesPercent = 90;
// A batch is large from this share of the limit.
constexpr size_t kLargeBatchShare = 256;

}  // namespace

size_t Admission::Reserve(size_t bytes) {
  const size_t before = std::exchange(reserved_, bytes);
  if (before == bytes) return 0;
  return caller_.context().admitted_bytes.fetch_add(bytes - before, std::memory_order_relaxed) -
         before;
}

Status Admission::Grow() {
  const core::MemoryBudget& memory = caller_.broker().node().memory;
  const size_t limit = memory.limit();
  if (limit == 0) return {};
  // Any request fits whose messages each have their own bytes in it.
  const size_t batch_max = std::max(limit / 4, 4 * caller_.context().request_bytes_max);
  if (bytes_ > batch_max) {
    return MakeStatus(
        StatusCode::kOutOfRange,
        fmt::format("the batch takes over {} MiB when it is decoded, with its data once for each "
                    "topic; send smaller batches, or raise limits.memory",
                    batch_max >> 20));
  }
  const size_t others = Reserve(bytes_);
  const size_t all = others + bytes_;
  const size_t percent =
      bytes_ > limit / kLargeBatchShare ? kLargeBatchesPercent : kSmallBatchesPercent;
  if (memory.used() + all <= limit / 100 * percent) return {};
  // Whatever else fills the node, some batches go on while there is room to decode and store them.
  const bool is_within_share = others == 0 || all <= memory.guaranteed();
  const bool fits = memory.level() == core::MemoryLevel::kCalm || memory.used() + 2 * all <= limit;
  if (is_within_share && fits) return {};
  Release();
  caller_.context().refused_batches.Warn("batch refused",
                                         {{"address", caller_.address()}, {"why", "NODE_MEMORY"}});
  return Unavailable(
      "NODE_MEMORY: the node has no memory for this batch now, and published none of it; try "
      "again, or send smaller batches");
}

}  // namespace belfry::api
