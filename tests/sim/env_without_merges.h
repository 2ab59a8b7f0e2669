// SPDX-License-Identifier: Apache-2.0
//
// An environment in which RocksDB never starts a merge of its own accord. Such merges run on
// RocksDB's threads, at times that no seed determines.
//
// Threads: Thread-safe. Ownership: outlives the stores that use it.
#pragma once

#include <rocksdb/env.h>

#include <mutex>
#include <vector>

namespace belfry::sim {

class EnvWithoutMerges : public rocksdb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;

  void Schedule(void (*work)(void*), void* argument, Priority priority, void* tag,
                void (*unscheduled)(void*)) override {
    if (priority != Priority::LOW) {
      return EnvWrapper::Schedule(work, argument, priority, tag, unscheduled);
    }
    const std::lock_guard lock(mutex_);
    merges_.push_back({argument, tag, unscheduled});
  }

  int UnSchedule(void* tag, Priority priority) override {
    if (priority != Priority::LOW) return EnvWrapper::UnSchedule(tag, priority);
    const std::lock_guard lock(mutex_);
    return static_cast<int>(std::erase_if(merges_, [tag](const Job& merge) {
      if (merge.tag != tag) return false;
      if (merge.unscheduled != nullptr) merge.unscheduled(merge.argument);
      return true;
    }));
  }

 private:
  struct Job {
    void* argument;
    void* tag;
    void (*unscheduled)(void*);
  };

  // Not a Mutex: scheduler.h would switch threads there, while RocksDB holds its own lock.
  std::mutex mutex_;
  std::vector<Job> merges_;
};

}  // namespace belfry::sim
