// SPDX-License-Identifier: Apache-2.0
//
// Which executors are those of MakeThreadPool and MakeInlineExecutor.
//
// Threads: Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "belfry/executor.h"

namespace belfry::client {

// Its tasks run on threads of its own, never where they are posted.
class ThreadPool : public Executor {
 public:
  virtual size_t threads_max() const = 0;
  // Its threads have stayed in the parent of this process.
  virtual bool LostThreadsInFork() const = 0;
  // A task waits because the system had no thread to spare. Only Post and StartMissingThread try
  // again.
  virtual bool is_short_of_threads() const = 0;
  virtual void StartMissingThread() = 0;
  // Whether it has a thread to spare, or has begun a task since it last set *begun.
  virtual bool HasAdvanced(uint64_t* begun) const = 0;
};

// Neither needs type information, which an application's executor may lack.
ThreadPool* AsThreadPool(const std::shared_ptr<Executor>& executor);
// It runs a task before Post returns, unless the thread is inside such a task already.
bool IsInline(const std::shared_ptr<Executor>& executor);
bool InsideInlineTask();

}  // namespace belfry::client
