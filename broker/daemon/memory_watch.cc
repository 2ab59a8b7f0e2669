// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/memory_watch.h"

#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <sstream>
#include <utility>

#include "broker/core/message/memory_pools.h"
#include "broker/replicas/raft/raft_library.h"
#include "common/freed_memory.h"

#ifdef __SANITIZE_ADDRESS__
extern "C" size_t __sanitizer_get_current_allocated_bytes();
#endif

namespace belfry::daemon {
namespace {

using std::chrono::milliseconds;

// About as fast as a node can read from its clients.
constexpr size_t kGrowthPerMillisecond = 4 << 20;
constexpr Duration kLookEveryMin = milliseconds(5);
constexpr Duration kLookEveryMax = milliseconds(1000);
// While memory is short. Stalled connections are found by these observations.
constexpr Duration kObserveEveryWhenShort = milliseconds(250);
// Of the limit: growth that is observed at once.
constexpr size_t kGrowthShare = 64;
// Walks through malloc's free blocks take at most this share of the time.
constexpr int kWalkTimeShare = 10;

// 0: another allocator has replaced malloc, and tells nothing.
size_t AllocatedBytes() {
#ifdef __SANITIZE_ADDRESS__
  return __sanitizer_get_current_allocated_bytes();
#else
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
#endif
}

}  // namespace

void KeepFreedMemoryWithin(size_t limit) {
  // Each thread's heap may keep twice this.
  const size_t block_bytes = std::max<size_t>(limit / 128, 512 << 10);
  if (block_bytes >= kKeptBlockBytes) return KeepFreedMemory();
  mallopt(M_MMAP_THRESHOLD, static_cast<int>(block_bytes));
  mallopt(M_TRIM_THRESHOLD, static_cast<int>(2 * block_bytes));
}

MemoryWatch::MemoryWatch(core::MemoryBudget& budget, const Clock& clock)
    : budget_(budget), clock_(clock), statm_(open("/proc/self/statm", O_RDONLY | O_CLOEXEC)) {}

MemoryWatch::~MemoryWatch() {
  Stop();
  if (statm_ >= 0) close(statm_);
}

void MemoryWatch::Start(Relieve relieve) {
  relieve_ = std::move(relieve);
  thread_ = std::thread([this, pause = Look()]() mutable {
    pthread_setname_np(pthread_self(), "memory-watch");
    for (;; pause = Look()) {
      MutexLock lock(mutex_);
      if (!stopping_) stopped_.wait_until(lock, std::chrono::steady_clock::now() + pause);
      if (stopping_) return;
    }
  });
}

void MemoryWatch::Stop() {
  {
    const MutexLock lock(mutex_);
    stopping_ = true;
  }
  stopped_.notify_all();
  if (thread_.joinable()) thread_.join();
}

size_t MemoryWatch::AnonymousBytes() const {
  std::array<char, 128> text{};
  size_t size = 0;
  size_t resident = 0;
  size_t of_files = 0;
  const bool is_read = pread(statm_, text.data(), text.size() - 1, 0) > 0 &&
                       std::istringstream(text.data()) >> size >> resident >> of_files;
  return is_read ? (resident - of_files) * static_cast<size_t>(sysconf(_SC_PAGESIZE)) : SIZE_MAX;
}

Duration MemoryWatch::Look() {
  const size_t limit = budget_.limit();
  const size_t anonymous = AnonymousBytes();
  const Instant now = clock_.Now();
  const size_t growth = anonymous - std::min(anonymous, anonymous_observed_);
  const bool may_walk = now >= exact_after_;
  if (anonymous < limit / 2) {
    // No level is near, and the alert BelfryMemoryHigh begins at 60 %.
    Observe(anonymous, 0);
    anonymous_observed_ = anonymous;
    exhausted_ = false;
    relieve_();
  } else if (growth >= limit / kGrowthShare || (may_walk && now >= exact_by_)) {
    if (may_walk) {
      ObserveExactly(anonymous);
    } else {
      // malloc takes new memory when it has little that is free.
      Observe(in_use_ + growth, replicas::RaftLibrary::MemoryBytes());
      anonymous_observed_ = anonymous;
    }
    const core::MemoryLevel level = budget_.level();
    const bool has_freed = relieve_();
    exhausted_ = !has_freed && budget_.level() >= core::MemoryLevel::kRefuseSubscribers;
    exact_by_ = now + (level == core::MemoryLevel::kCalm ? kLookEveryMax : kObserveEveryWhenShort);
    if (has_freed) {
      exact_after_ = exact_by_ = now;
      return Duration(0);
    }
  }
  const size_t room = limit - std::min(limit, anonymous);
  const Duration longest =
      budget_.level() == core::MemoryLevel::kCalm ? kLookEveryMax : kObserveEveryWhenShort;
  return std::clamp<Duration>(milliseconds(room / kGrowthPerMillisecond), kLookEveryMin, longest);
}

void MemoryWatch::ObserveExactly(size_t anonymous) {
  const Instant began = clock_.Now();
  const size_t allocated = AllocatedBytes();
  const Instant walked = clock_.Now();
  exact_after_ = began + std::min(kWalkTimeShare * (walked - began), kLookEveryMax);
  const size_t go_bytes = replicas::RaftLibrary::MemoryBytes();
  const size_t in_use = std::min(allocated + go_bytes, anonymous);
  Observe(in_use, go_bytes);
  anonymous_observed_ = anonymous;

  const size_t limit = budget_.limit();
  const bool keeps_too_much =
      allocated != 0 && anonymous > limit && anonymous - in_use > limit / 16;
  if (!keeps_too_much || walked < trim_after_) return;
  malloc_trim(0);
  trim_after_ = walked + kWalkTimeShare * (clock_.Now() - walked);
  anonymous_observed_ = AnonymousBytes();
}

void MemoryWatch::Observe(size_t in_use, size_t go_bytes) {
  in_use_ = in_use;
  // The Go runtime alone would take a third of a smaller node, which would then refuse its clients.
  const size_t exempt = budget_.limit() < core::kPromisedMemoryMin ? go_bytes : 0;
  budget_.ObserveOther(in_use - std::min(in_use, budget_.charged()), exempt);
}

void MemoryWatch::OnTopics(uint64_t topics) {
  // Fewer are not worth the allocator's walk through its free blocks.
  constexpr uint64_t kGoneMin = 20'000;
  most_topics_ = std::max(most_topics_, topics);
  if (most_topics_ - topics < std::max(kGoneMin, topics)) return;
  most_topics_ = topics;
  malloc_trim(0);
}

}  // namespace belfry::daemon
