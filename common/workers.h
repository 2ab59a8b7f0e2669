// SPDX-License-Identifier: Apache-2.0
//
// Named threads that work off one queue of functions, first come first served. With one thread they
// run in the order they were posted.
//
// An Executor is how a log gets at such threads: tests and the simulation give one that queues, and
// run what it queued when they please.
//
// Lifecycle: the destructor runs what was posted, then ends the threads; nothing may be posted from
// without meanwhile. Threads: Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "common/mutex.h"

namespace belfry::store {

using Executor = std::function<void(std::function<void()>)>;

class Workers {
 public:
  // `name` as the system shows it: up to 15 bytes.
  Workers(const std::string& name, size_t threads);
  ~Workers();
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  void Post(std::function<void()> work);
  Executor executor() {
    return [this](std::function<void()> work) { Post(std::move(work)); };
  }

 private:
  void Run();

  Mutex mutex_;
  Condition posted_;
  std::deque<std::function<void()>> queue_ BELFRY_GUARDED_BY(mutex_);
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

// Returns when the executor, of one thread, has run what was posted before.
void Drain(const Executor& executor);

}  // namespace belfry::store
