// SPDX-License-Identifier: Apache-2.0
//
// Drives a client's timed work: reconnects, heartbeats and deadlines. Runs a step function on an
// event loop when the step is due or after Wake. The step returns when it is next due.
//
// Lifecycle: Start; the timer ends when the step returns nullopt, which Join waits for. Until then
// the timer stays alive, and so does everything that the step captures.
// Threads: Wake is Thread-safe; steps run on the loop's thread, where Join returns at once.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>

#include "client-lib/src/network_loop.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "net/reactor/timer.h"

namespace belfry::client {

class StepTimer : public std::enable_shared_from_this<StepTimer> {
 public:
  // Does the work that is due. Returns the time of the next step, Instant::max() to wait for Wake,
  // or nullopt to end the timer.
  using Step = std::function<std::optional<Instant>()>;

  static std::shared_ptr<StepTimer> Start(std::shared_ptr<NetworkLoop> loop, Step step);
  // Schedules the step to run again soon.
  void Wake();
  void Join();
  bool InThread() const { return loop_->InThread(); }

 private:
  StepTimer(std::shared_ptr<NetworkLoop> loop, Step step);
  void Run();

  const std::shared_ptr<NetworkLoop> loop_;
  std::atomic<bool> woken_{false};

  // Confined to the loop's thread. Null after the timer has ended.
  Step step_;
  std::optional<reactor::Timer> timer_;

  Mutex mutex_;
  std::condition_variable_any ended_;
  bool over_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
