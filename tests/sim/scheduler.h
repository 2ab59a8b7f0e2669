// SPDX-License-Identifier: Apache-2.0
//
// Runs the product's own threads one at a time, in an order that the seed determines. While a
// Scheduler exists, it controls the thread that made it, and each std::thread that a controlled
// thread starts. A thread gives up its turn when it blocks, and sometimes before it takes a lock.
//
// The product does not know of this: the linker redirects its calls (--wrap in CMakeLists.txt).
//
//     Mutex, SharedMutex, Condition, std::future, std::thread ─▶ Block
//     std::chrono::steady_clock ─▶ the time of Advance        RandomId ─▶ the seed
//
// RocksDB and the raft core are shared libraries, so their locks and threads stay real. If all
// threads wait for each other, the process aborts.
//
// Lifecycle: one at a time; all controlled threads end before it does. Threads: the public methods
// are for the thread that made the object.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "tests/sim/prng.h"

namespace belfry::sim {

class Scheduler {
 public:
  // On average, a thread takes `locks_per_switch` locks before it gives up its turn.
  Scheduler(Prng& random, size_t locks_per_switch);
  ~Scheduler();
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  // Runs the other threads until all of them wait, but for at most so many turns.
  void RunOthers(size_t turns);
  // Runs `work`, and lets other threads run before some of its locks. Elsewhere this thread keeps
  // its turn, because the broker's core takes locks in the order of hash tables.
  void RunPreemptibly(const std::function<void()>& work);
  // RunPreemptibly ignores the locks inside `object` for as long as the result lives. For locks
  // that the thread takes after a miss in a cache: hashes, and so misses, differ between processes.
  using Exemption = std::shared_ptr<const std::span<const std::byte>>;
  [[nodiscard]] Exemption Exempt(std::span<const std::byte> object);
  void Advance(Duration time) { now_ += time; }
  // One of the other threads gets no turn for so long, unless the calling thread waits for it.
  void StallOne(Duration time);

 private:
  friend struct WrappedCalls;
  struct Thread;

  // Returns when `ready` is true, or at the deadline.
  void Block(const std::function<bool()>& ready, Instant deadline = Instant::max());
  bool IsExempt(const Thread& thread, const void* lock) const;
  // Null: no thread can run.
  Thread* PickNext();
  // Lets time pass until a thread can run.
  Thread& AwaitNext();

  Prng& random_;
  const size_t locks_per_switch_;
  Instant now_ = Instant() + std::chrono::hours(1);
  // The first one has made the scheduler.
  std::vector<std::unique_ptr<Thread>> threads_;
  std::vector<Exemption::weak_type> exemptions_;
  // Of RunOthers; 0 outside of it.
  size_t turns_left_ = 0;
  // Time that has passed while the first thread was blocked.
  Duration blocked_for_{0};
};

}  // namespace belfry::sim
