// SPDX-License-Identifier: Apache-2.0
//
// The default executor: runs a client's tasks one at a time and in order. Tasks that are posted in
// a turn of the client's event loop run after that turn, on its thread (loop_threads.h). Other
// tasks run on the client's own thread, as do all tasks while they are slow or wait for the
// network.
//
// Threads: Thread-safe.
#pragma once

#include <csignal>
#include <cstdint>
#include <memory>

#include "client-lib/src/callback_runner.h"
#include "client-lib/src/loop_threads.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/ring_queue.h"

namespace belfry::client {

class LoopRunner final : public CallbackRunner, public LoopThreads::Job {
 public:
  // `own_thread` is a pool with one thread. Tasks run with the calling thread's signal mask.
  LoopRunner(std::shared_ptr<Executor> own_thread, const LoopThreads& loop);

  // Call before waiting for an event loop, or before returning a future that depends on one. If
  // this thread is running a task, the loop moves to another thread instead of waiting for the
  // task.
  static void BeforeWait();

  void Hurry() override;
  bool StartsAtOnce() const override { return is_idle(); }

 private:
  // Where the queued tasks run.
  enum class Place : uint8_t { kNobody, kAfterTurn, kLoopThread, kOwnThread };

  void Submit(Task task) override;
  const sigset_t& signals() const override { return signals_; }
  Instant Run(Instant now) override;
  void RunElsewhere() override { Hurry(); }
  void OnDone() override { Release(); }

  void PostToOwnThread();
  // Runs the queued tasks if they are still assigned to `from`. Returns the time at which it
  // finished.
  Instant WorkOff(Place from, Instant now);
  bool slow() const BELFRY_REQUIRES(tasks_mutex_);

  const LoopThreads* const loop_;  // only compared; it may be gone
  sigset_t signals_ = {};
  Mutex tasks_mutex_;
  RingQueue<Task, 2> tasks_ BELFRY_GUARDED_BY(tasks_mutex_);
  Place place_ BELFRY_GUARDED_BY(tasks_mutex_) = Place::kNobody;
  // The moving average of the tasks' run time.
  Duration task_time_ BELFRY_GUARDED_BY(tasks_mutex_){0};
};

}  // namespace belfry::client
