// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/memory_watch.h"

#include <malloc.h>

#include <algorithm>

#include "broker/observability/process_stats.h"

namespace belfry::daemon {
namespace {

// Below this part of the limit nothing is to be decided (core::MemoryBudget acts from 70 %).
constexpr size_t kExactFromPercent = 60;

}  // namespace

size_t MemoryWatch::InUse() const {
  const auto process = observability::ReadProcessStats();
  const size_t resident = process.ok() ? process->resident_bytes : SIZE_MAX;
  if (resident < budget_.limit() / 100 * kExactFromPercent) return resident;
  const struct mallinfo2 heap = mallinfo2();
  const size_t allocated = heap.uordblks + heap.hblkhd;
  // A sanitizer's allocator tells nothing.
  return allocated == 0 ? 0 : std::min(allocated, resident);
}

void MemoryWatch::OnTopics(uint64_t topics) {
  // Fewer are not worth the allocator's walk through its free blocks.
  constexpr uint64_t kGoneMin = 20'000;
  most_topics_ = std::max(most_topics_, topics);
  if (most_topics_ - topics < std::max(kGoneMin, topics)) return;
  most_topics_ = topics;
  malloc_trim(0);
}

void MemoryWatch::Observe() {
  if (budget_.limit() == 0) return;
  const size_t in_use = InUse();
  const size_t charged = budget_.charged();
  budget_.ObserveOther(in_use > charged ? in_use - charged : 0);
}

}  // namespace belfry::daemon
