// SPDX-License-Identifier: Apache-2.0
//
// Tells whether an object was created by this process or inherited through fork(). An inherited
// object has no threads, its locks may be held forever, and its sockets belong to the parent.
//
// Threads: Immutable; may be used in a forked child, where nothing else is safe.
#pragma once

#include <pthread.h>

#include <atomic>

namespace belfry::client {

class ProcessOrigin {
 public:
  bool forked() const { return forks() != born_; }

 private:
  static unsigned forks() {
    static const int registered [[maybe_unused]] =
        pthread_atfork(nullptr, nullptr, [] { count_.fetch_add(1, std::memory_order_relaxed); });
    return count_.load(std::memory_order_relaxed);
  }

  static inline std::atomic<unsigned> count_{0};
  const unsigned born_ = forks();
};

}  // namespace belfry::client
