// SPDX-License-Identifier: Apache-2.0
//
// Runs tasks one at a time, without a thread of its own: the caller of Run drains the queue, unless
// another thread is already doing so. So tasks share state without a lock, and a task may call code
// that calls Run again.
//
// Threads: Thread-safe. Tasks must not block or throw.
#pragma once

#include <functional>
#include <utility>

#include "common/mutex.h"
#include "common/no_cancellation.h"
#include "common/ring_queue.h"

namespace belfry::client {

class SerialQueue {
 public:
  void Run(std::function<void()> task) {
    if (Push(std::move(task))) WorkOff();
  }
  // The first half of Run. If it returns true, the caller must arrange a call of WorkOff, on any
  // thread.
  [[nodiscard]] bool Push(std::function<void()> task) {
    MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
    return !std::exchange(working_, true);
  }
  void WorkOff() {
    const NoCancellation no_cancellation;
    while (const std::function<void()> task = Take()) task();
  }

 private:
  std::function<void()> Take() {
    MutexLock lock(mutex_);
    working_ = !tasks_.empty();
    if (!working_) {
      tasks_.ShrinkIfSparse();
      return {};
    }
    std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    return task;
  }

  Mutex mutex_;
  RingQueue<std::function<void()>> tasks_ BELFRY_GUARDED_BY(mutex_);
  bool working_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
