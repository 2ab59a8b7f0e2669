// SPDX-License-Identifier: Apache-2.0
//
// The default executor: runs a client's tasks one at a time and in order. Tasks that a turn of the
// client's event loop has posted run after that turn, on its thread (loop_threads.h). Others run on
// a thread of the client's own, and so do all while they are slow, or wait for the network.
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
  // `own_thread`: a pool of one. Tasks have the signal mask of this thread.
  LoopRunner(std::shared_ptr<Executor> own_thread, const LoopThreads& loop);

  // This thread is about to wait for an event loop, or returns a future for that. If it runs a
  // task, the loop must not wait for that.
  static void BeforeWait();

  void Hurry() override;
  bool StartsAtOnce() const override { return is_idle(); }

 private:
  // Who runs the tasks that are there.
  enum class Place : uint8_t { kNobody, kAfterTurn, kLoopThread, kOwnThread };

  void Submit(Task task) override;
  const sigset_t& signals() const override { return signals_; }
  Instant Run(Instant now) override;
  void RunElsewhere() override { Hurry(); }
  void OnDone() override { Release(); }

  void PostToOwnThread();
  // `from`: the place that gives this thread the tasks. Returns when it ended.
  Instant WorkOff(Place from, Instant now);
  bool slow() const BELFRY_REQUIRES(tasks_mutex_);

  const LoopThreads* const loop_;  // only compared; it may be gone
  sigset_t signals_ = {};
  Mutex tasks_mutex_;
  RingQueue<Task, 2> tasks_ BELFRY_GUARDED_BY(tasks_mutex_);
  Place place_ BELFRY_GUARDED_BY(tasks_mutex_) = Place::kNobody;
  // A moving average.
  Duration task_time_ BELFRY_GUARDED_BY(tasks_mutex_){0};
};

}  // namespace belfry::client
