// SPDX-License-Identifier: Apache-2.0
//
// Where handlers and callbacks run. The library posts a task when a queue becomes non-empty; a task
// drains a bounded batch and posts itself again if there is more, so neighbours get their turn.
//
// An executor runs each task at most once, in any order and on any thread. A task that it destroys
// unrun counts as dropped.
//
// A client's destructor waits for the client's tasks while they make progress. If none has run for
// a second, as on an executor that has stopped or whose only thread is in the destructor, it
// discards the others: the executor may still run them, but they do nothing.
//
// Threads: Post is called from any thread and must be Thread-safe.
#pragma once

#include <functional>
#include <memory>

#include "belfry/export.h"

namespace belfry {

// Derive from it to run handlers on threads of the application.
class BELFRY_API Executor {
 public:
  // Runs when the last client that uses the executor is gone, or later.
  virtual ~Executor();
  // Runs the task, now or later.
  virtual void Post(std::function<void()> task) = 0;
};

// `threads` threads of its own (at least one), named "belfry-handler". May be shared by several
// clients.
BELFRY_API std::shared_ptr<Executor> MakeThreadPool(int threads);

// Runs a task at once where it is posted: usually the connection's reading thread. The lowest
// latency, but a handler that blocks stops everything, so it must neither block nor wait for the
// client.
BELFRY_API std::shared_ptr<Executor> MakeInlineExecutor();

}  // namespace belfry
