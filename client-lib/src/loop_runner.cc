// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/loop_runner.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::client {
namespace {

using std::chrono::microseconds;

// Beside a task of this length, a switch of threads hardly counts.
constexpr Duration kSlowTask = microseconds(50);
// The weight of a task in the average, and the most that it counts for: one task that has lost its
// processor does not make the client slow, but two do.
constexpr int kTasksInAverage = 8;
constexpr Duration kTaskTimeMax = microseconds(250);
// Then the loop reads on, while the client's own thread does the rest.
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
    // Under the lock, so that it is never idle while it has a task.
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
