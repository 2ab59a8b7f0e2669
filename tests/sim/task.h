// SPDX-License-Identifier: Apache-2.0
//
// Runs product code that blocks, one piece at a time. A task has a thread of its own, but runs only
// while the simulation waits for it in Resume, so the seed decides the order of all steps.
//
// Threads: Confined to the simulation, but for Pause.
#pragma once

#include <functional>
#include <thread>
#include <utility>

#include "tests/sim/semaphore.h"

namespace belfry::sim {

class Task {
 public:
  Task() : thread_([this] { Run(); }) {}
  // The task must not be busy.
  ~Task() {
    to_task_.Post();
    thread_.join();
  }

  // It has a job that has not returned yet.
  bool busy() const { return job_ != nullptr; }
  void Begin(std::function<void()> job) { job_ = std::move(job); }
  // Runs the job until it pauses or returns.
  void Resume() {
    to_task_.Post();
    to_simulation_.Wait();
  }

  static bool inside() { return current_ != nullptr; }
  // Lets the simulation take other steps. Does nothing outside a task.
  static void Pause() {
    if (!inside()) return;
    current_->to_simulation_.Post();
    current_->to_task_.Wait();
  }

 private:
  void Run() {
    current_ = this;
    to_task_.Wait();
    while (busy()) {
      job_();
      job_ = nullptr;
      Pause();
    }
  }

  static inline thread_local Task* current_ = nullptr;
  std::function<void()> job_;
  Semaphore to_task_;
  Semaphore to_simulation_;
  std::thread thread_;
};

}  // namespace belfry::sim
