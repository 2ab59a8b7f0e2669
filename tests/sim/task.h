// SPDX-License-Identifier: Apache-2.0
//
// Runs product code that blocks, one piece at a time. A task has a thread of its own, but runs only
// while the simulation waits for it in Resume, so the seed decides the order of all steps.
//
// Threads: Confined to the simulation, but for Pause.
#pragma once

#include <cstdint>
#include <functional>
#include <thread>
#include <utility>

#include "common/mutex.h"

namespace belfry::sim {

class Task {
 public:
  Task() : thread_([this] { Run(); }) {}
  // The task must not be busy.
  ~Task() {
    GiveTurn(Side::kTask);
    thread_.join();
  }

  // It has a job that has not returned yet.
  bool busy() const { return job_ != nullptr; }
  void Begin(std::function<void()> job) { job_ = std::move(job); }
  // Runs the job until it pauses or returns.
  void Resume() {
    GiveTurn(Side::kTask);
    AwaitTurn(Side::kSimulation);
  }

  static bool inside() { return current_ != nullptr; }
  // Lets the simulation take other steps. Does nothing outside a task.
  static void Pause() {
    if (!inside()) return;
    current_->GiveTurn(Side::kSimulation);
    current_->AwaitTurn(Side::kTask);
  }

 private:
  enum class Side : uint8_t { kSimulation, kTask };

  void GiveTurn(Side side) {
    MutexLock lock(mutex_);
    turn_ = side;
    turn_changed_.notify_one();
  }
  void AwaitTurn(Side side) {
    MutexLock lock(mutex_);
    while (turn_ != side) turn_changed_.wait(lock);
  }
  void Run() {
    current_ = this;
    AwaitTurn(Side::kTask);
    while (busy()) {
      job_();
      job_ = nullptr;
      Pause();
    }
  }

  static inline thread_local Task* current_ = nullptr;
  std::function<void()> job_;
  // Not a Semaphore: a Scheduler has to see that the thread waits.
  Mutex mutex_;
  Condition turn_changed_;
  Side turn_ BELFRY_GUARDED_BY(mutex_) = Side::kSimulation;
  std::thread thread_;
};

}  // namespace belfry::sim
