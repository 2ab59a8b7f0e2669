// SPDX-License-Identifier: Apache-2.0
//
// Runs rare jobs one after the other, on a thread that exists only while there are jobs.
//
// Lifecycle: Stop, or the destructor, finishes the jobs that were posted; later jobs are dropped.
// Threads: Thread-safe.
#pragma once

#include <pthread.h>

#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "common/mutex.h"

namespace belfry {

class OnDemandWorker {
 public:
  // `name` is the thread's name, of at most 15 bytes.
  explicit OnDemandWorker(std::string name) : name_(std::move(name)) {}
  ~OnDemandWorker() { Stop(); }

  void Post(std::function<void()> job) {
    MutexLock lock(mutex_);
    if (stopped_) return;
    jobs_.push_back(std::move(job));
    if (std::exchange(running_, true)) return;
    // The previous thread has found no more jobs, and has exited or is about to.
    if (thread_.joinable()) thread_.join();
    thread_ = std::thread([this] {
      pthread_setname_np(pthread_self(), name_.c_str());
      while (const std::function<void()> next = TakeJob()) next();
    });
  }

  void Stop() {
    std::thread thread;
    {
      MutexLock lock(mutex_);
      stopped_ = true;
      thread.swap(thread_);
    }
    if (thread.joinable()) thread.join();
  }

 private:
  std::function<void()> TakeJob() {
    MutexLock lock(mutex_);
    running_ = !jobs_.empty();
    if (!running_) return {};
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    return job;
  }

  const std::string name_;
  Mutex mutex_;
  std::deque<std::function<void()>> jobs_ BELFRY_GUARDED_BY(mutex_);
  bool running_ BELFRY_GUARDED_BY(mutex_) = false;
  bool stopped_ BELFRY_GUARDED_BY(mutex_) = false;
  std::thread thread_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry
