// SPDX-License-Identifier: Apache-2.0
//
// How much memory this node may use, how much it does, and who pays at which share of the limit
// (docs/internals/adr/0040-the-largest-account-pays.md):
//
//      70 %  the longest queues are shed (Gap MEMORY)
//      80 %  the largest stalled connections are closed; then in-memory topics stop growing
//      90 %  any large connection or session is closed; new ones are refused
//     100 %  large publishes are refused
//     120 %  all publishes but removals are refused
//
// Two numbers make up what is used: the encoded records, charged and released as they come and go,
// because they can grow by gigabytes in a second; and everything else, observed now and then by
// whoever can see the whole process.
//
// Threads: Thread-safe. Ownership: outlives every record charged to it. Units: bytes.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace belfry::core {

enum class MemoryLevel : uint8_t {
  kCalm,
  kShed,
  kEvict,
  kRefuseSubscribers,
  kRefuseLargePublishes,
  kRefusePublishes,
};

// A publish with a larger payload counts as large.
inline constexpr size_t kSmallPayloadBytesMax = 4 << 10;

class MemoryBudget {
 public:
  // As many as `io.threads` allows.
  static constexpr size_t kReactorsMax = 64;
  // In TellQueued, as if they were another reactor: what waits for the node's peers.
  static constexpr size_t kPeers = kReactorsMax;
  // So much may be charged on one thread before the others see it: a counter that every publish of
  // every reactor touches would cost more than what it counts.
  static constexpr size_t kGranularity = 64 << 10;

  // `limit` 0: none.
  explicit MemoryBudget(size_t limit, size_t granularity = kGranularity)
      : limit_(limit), granularity_(static_cast<int64_t>(granularity)) {}
  MemoryBudget(const MemoryBudget&) = delete;
  MemoryBudget& operator=(const MemoryBudget&) = delete;

  void Charge(size_t bytes) { Change(static_cast<int64_t>(bytes)); }
  void Release(size_t bytes) { Change(-static_cast<int64_t>(bytes)); }
  // What the process uses beside what is charged. `exempt`: the part of it that raises no level.
  void ObserveOther(size_t bytes, size_t exempt = 0) {
    exempt_.store(exempt, std::memory_order_relaxed);
    other_.store(bytes, std::memory_order_relaxed);
    observations_.fetch_add(1, std::memory_order_release);
  }
  uint64_t observations() const { return observations_.load(std::memory_order_acquire); }

  size_t limit() const { return limit_; }
  size_t charged() const;
  size_t used() const { return charged() + other_.load(std::memory_order_relaxed); }
  MemoryLevel level() const;
  // How much is used beyond the threshold of this level.
  size_t excess(MemoryLevel level = MemoryLevel::kShed) const;
  // What each kind of account may hold in total, whatever the others use.
  size_t guaranteed() const { return limit_ / 8; }

  struct InMemoryTopic {
    // It is larger than the average.
    bool is_large = false;
    // Its retention removes a message for each new one.
    bool is_steady = false;
  };
  // `stored`: the bytes of all in-memory topics.
  bool RefusesGrowth(size_t stored, InMemoryTopic topic) const;
  // For a reader thread that has produced a chunk of this size. Blocks for a moment if memory is
  // short, so that the reactors can deliver the earlier chunks.
  void PaceReading(size_t chunk_bytes) const;

  // How much a reactor has in its queues, told now and then.
  void TellQueued(size_t reactor, size_t bytes) {
    queued_[reactor].store(bytes, std::memory_order_relaxed);
  }
  // What a reactor with so much in its queues has to give up of what is too much: in proportion to
  // what all have, and never from the guaranteed part.
  size_t PartOf(size_t queued, size_t too_much) const;

 private:
  // Threads share these by number; more threads than shards only contend a little.
  static constexpr size_t kShards = 16;
  struct alignas(64) Shard {
    std::atomic<int64_t> bytes{0};
  };

  void Change(int64_t bytes);
  // used(), without the exempt part.
  size_t counted() const;
  size_t ShareOf(size_t percent) const { return limit_ / 100 * percent; }

  const size_t limit_;
  const int64_t granularity_;
  std::array<Shard, kShards> shards_;
  alignas(64) std::atomic<int64_t> total_{0};
  std::atomic<size_t> other_{0};
  std::atomic<size_t> exempt_{0};
  std::atomic<uint64_t> observations_{0};
  // By reactor, as told last.
  std::array<std::atomic<size_t>, kReactorsMax + 1> queued_{};
};

}  // namespace belfry::core
