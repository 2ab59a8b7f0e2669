// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/memory_budget.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <thread>

namespace belfry::core {
namespace {

// In percent of the limit, by MemoryLevel. Queues go first, because a gap can report their loss.
constexpr std::array<size_t, 6> kThresholds = {0, 70, 80, 90, 100, 120};
// Above the threshold of evictions, which go first, and below that of new sessions, so that a
// client can still connect and remove entries.
constexpr size_t kLargeTopicsPercent = 82;
constexpr size_t kGrowingTopicsPercent = 85;
constexpr size_t kSteadyTopicsPercent = 87;

size_t ShardOfThisThread() {
  static std::atomic<size_t> threads{0};
  thread_local const size_t shard = threads.fetch_add(1, std::memory_order_relaxed);
  return shard;
}

}  // namespace

void MemoryBudget::Change(int64_t bytes) {
  std::atomic<int64_t>& shard = shards_[ShardOfThisThread() % kShards].bytes;
  const int64_t now = shard.fetch_add(bytes, std::memory_order_relaxed) + bytes;
  if (now < granularity_ && now > -granularity_) return;
  total_.fetch_add(shard.exchange(0, std::memory_order_relaxed), std::memory_order_relaxed);
}

size_t MemoryBudget::charged() const {
  const int64_t total = total_.load(std::memory_order_relaxed);
  // Releases may be seen before the charges they belong to.
  return total > 0 ? static_cast<size_t>(total) : 0;
}

size_t MemoryBudget::counted() const {
  const size_t all = used();
  return all - std::min(all, exempt_.load(std::memory_order_relaxed));
}

size_t MemoryBudget::excess(MemoryLevel level) const {
  if (limit_ == 0) return 0;
  const size_t now = counted();
  return now - std::min(now, ShareOf(kThresholds.at(static_cast<size_t>(level))));
}

size_t MemoryBudget::PartOf(size_t queued, size_t too_much) const {
  size_t all = 0;
  for (const auto& of_reactor : queued_) all += of_reactor.load(std::memory_order_relaxed);
  if (all <= guaranteed()) return 0;
  const auto shed = static_cast<double>(std::min(too_much, all - guaranteed()));
  return static_cast<size_t>(
      std::ceil(shed * static_cast<double>(queued) / static_cast<double>(all)));
}

MemoryLevel MemoryBudget::level() const {
  if (used() <= ShareOf(kThresholds[1]) || limit_ == 0) return MemoryLevel::kCalm;
  const size_t now = counted();
  size_t level = kThresholds.size() - 1;
  while (level != 0 && now <= ShareOf(kThresholds.at(level))) --level;
  return static_cast<MemoryLevel>(level);
}

bool MemoryBudget::RefusesGrowth(size_t stored, InMemoryTopic topic) const {
  if (limit_ == 0 || stored <= guaranteed()) return false;
  if (topic.is_steady) return counted() > ShareOf(kSteadyTopicsPercent);
  return counted() > ShareOf(topic.is_large ? kLargeTopicsPercent : kGrowingTopicsPercent);
}

void MemoryBudget::PaceReading(size_t chunk_bytes) const {
  // A megabyte waits for 64 ms at most, so reads go on even if nothing is ever freed.
  constexpr size_t kBytesPerPause = 16 << 10;
  if (chunk_bytes < 4 * kBytesPerPause) return;
  for (size_t pauses = chunk_bytes / kBytesPerPause; pauses != 0; --pauses) {
    if (level() < MemoryLevel::kRefuseSubscribers) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace belfry::core
