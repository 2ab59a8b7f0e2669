// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/loop_runner.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::client {
namespace {

using std::chrono::microseconds;

// For a task this long, the cost of a thread switch is negligible.
constexpr Duration kSlowTask = microseconds(50);
// The inverse weight of a task in the moving average, and a cap on its time: one preempted task
// does not mark the client as slow, but two do.
constexpr int kTasksInAverage = 8;
constexpr Duration kTaskTimeMax = microseconds(250);
// After this time the loop resumes reading, and the client's own thread runs the remaining tasks.
constexpr Duration kLoopTimeMax = microseconds(500);

thread_local constinit bool task_has_waited = false;

}  // namespace

LoopRunner::LoopRunner(std::shared_ptr<Executor> own_thread, const LoopThreads& loop)
    : CallbackRunner(std::move(own_thread)), loop_(&loop) {
  pthread_sigmask(SIG_SETMASK, nullptr, &signals_);
}

void LoopRunner::BeforeWait() {
  task_has_waited = true;
  LoopThreads::HandOver();
}

bool LoopRunner::slow() const { return task_time_ > kSlowTask; }

void LoopRunner::Submit(Task task) {
  LoopThreads* const turn = LoopThreads::InTurn();
  bool after_turn = false;
  {
    const MutexLock lock(tasks_mutex_);
    tasks_.push_back(std::move(task));
    if (place_ != Place::kNobody) return;
    after_turn = turn == loop_ && !slow();
    place_ = after_turn ? Place::kAfterTurn : Place::kOwnThread;
    // Retain under the lock, so that the runner never appears idle while it has a task.
    Retain();
  }
  if (after_turn) return turn->RunAfterTurn({shared_from_this(), this});
  PostToOwnThread();
  Release();
}

void LoopRunner::Hurry() {
  {
    const MutexLock lock(tasks_mutex_);
    if (place_ != Place::kAfterTurn) return;
    place_ = Place::kOwnThread;
  }
  PostToOwnThread();
}

void LoopRunner::PostToOwnThread() {
  CallbackRunner::Submit(
      {.call = [this] { WorkOff(Place::kOwnThread, std::chrono::steady_clock::now()); }});
}

Instant LoopRunner::Run(Instant now) {
  const Scope scope(this, /*running=*/true);
  return WorkOff(Place::kAfterTurn, now);
}

Instant LoopRunner::WorkOff(Place from, Instant now) {
  const Instant began = now;
  MutexLock lock(tasks_mutex_);
  const bool on_loop = from == Place::kAfterTurn;
  if (place_ != from) return now;
  if (on_loop) place_ = Place::kLoopThread;
  while (!tasks_.empty()) {
    if (on_loop && (slow() || now - began > kLoopTimeMax)) {
      place_ = Place::kOwnThread;
      lock.unlock();
      PostToOwnThread();
      lock.lock();
      return now;
    }
    Task task = tasks_.pop_front();
    lock.unlock();
    task_has_waited = false;
    task.RunOnce();
    const Instant before = std::exchange(now, std::chrono::steady_clock::now());
    lock.lock();
    task_time_ += (std::min(now - before, kTaskTimeMax) - task_time_) / kTasksInAverage;
    if (task_has_waited) task_time_ = kTaskTimeMax;
  }
  tasks_.ShrinkIfSparse();
  place_ = Place::kNobody;
  return now;
}

}  // namespace belfry::client
