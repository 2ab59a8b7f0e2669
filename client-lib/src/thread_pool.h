// SPDX-License-Identifier: Apache-2.0
//
// Identifies the executors that MakeThreadPool and MakeInlineExecutor create.
//
// Threads: Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "belfry/executor.h"

namespace belfry::client {

// An executor that runs tasks on its own threads, never inside Post.
class ThreadPool : public Executor {
 public:
  virtual size_t threads_max() const = 0;
  // Returns true if the pool's threads were left behind in the parent process.
  virtual bool LostThreadsInFork() const = 0;
  // Returns true if a task is waiting because no thread could be started. Only Post and
  // StartMissingThread try again.
  virtual bool is_short_of_threads() const = 0;
  virtual void StartMissingThread() = 0;
  // Returns true if the pool has a spare thread, or has started a task since it last set *begun.
  virtual bool HasAdvanced(uint64_t* begun) const = 0;
};

// AsThreadPool and IsInline work without RTTI, which an application's executor may lack.
ThreadPool* AsThreadPool(const std::shared_ptr<Executor>& executor);
// Returns true for an inline executor, which runs a task before Post returns, unless the thread is
// already inside such a task.
bool IsInline(const std::shared_ptr<Executor>& executor);
bool InsideInlineTask();

}  // namespace belfry::client
