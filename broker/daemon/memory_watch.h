// SPDX-License-Identifier: Apache-2.0
//
// Tells the memory budget what the process uses beside its records. The less room is left, the more
// often it looks. While the resident memory is well below the limit, that is all it looks at. Near
// the limit it asks the allocators what is really in use, because freed memory that they keep must
// not count. (malloc walks all free blocks to tell, with its locks held, so it is not asked without
// need.)
//
// Lifecycle: construct, Start, Stop. Threads: it has one of its own; the methods are Confined to
// the main thread, but for exhausted. Errors: what cannot be read counts as nothing.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <thread>

#include "broker/core/message/memory_budget.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::daemon {

// Sets how much freed memory malloc keeps (common/freed_memory.h), for a node with this limit.
void KeepFreedMemoryWithin(size_t limit);

class MemoryWatch {
 public:
  // Runs on the watch's thread after each observation. Returns true if it has freed memory.
  using Relieve = std::function<bool()>;

  MemoryWatch(core::MemoryBudget& budget, const Clock& clock);
  ~MemoryWatch();
  MemoryWatch(const MemoryWatch&) = delete;
  MemoryWatch& operator=(const MemoryWatch&) = delete;

  // Observes once before it returns.
  void Start(Relieve relieve);
  void Stop();
  // Freed memory returns to the system when the node has only half of the topics that it had.
  void OnTopics(uint64_t topics);
  // New sessions are refused, and Relieve has found nothing to free. Thread-safe.
  bool exhausted() const { return exhausted_; }

 private:
  // Resident, without mapped files.
  size_t AnonymousBytes() const;
  // Returns the time until the next look.
  Duration Look();
  void ObserveExactly(size_t anonymous);
  void Observe(size_t in_use, size_t go_bytes);

  core::MemoryBudget& budget_;
  const Clock& clock_;
  const int statm_;
  Relieve relieve_;
  std::atomic<bool> exhausted_{false};
  // Of the last observation. The next is due when the process has grown, or at `exact_by_`. Before
  // `exact_after_`, it is an estimate.
  size_t in_use_ = 0;
  size_t anonymous_observed_ = 0;
  Instant exact_by_{};
  Instant exact_after_{};
  Instant trim_after_{};
  // Since memory was last given back.
  uint64_t most_topics_ = 0;

  Mutex mutex_;
  Condition stopped_;
  bool stopping_ BELFRY_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace belfry::daemon
