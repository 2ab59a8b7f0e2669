// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/step_timer.h"

#include <algorithm>
#include <utility>

namespace belfry::client {

std::shared_ptr<StepTimer> StepTimer::Start(std::shared_ptr<NetworkLoop> loop, Step step) {
  std::shared_ptr<StepTimer> timer(new StepTimer(std::move(loop), std::move(step)));
  timer->Wake();
  return timer;
}

StepTimer::StepTimer(std::shared_ptr<NetworkLoop> loop, Step step)
    : loop_(std::move(loop)), step_(std::move(step)) {}

void StepTimer::Wake() {
  if (woken_.exchange(true)) return;
  // Keep the loop alive: the step may be the last one, and may finish before this call returns.
  const std::shared_ptr<NetworkLoop> loop = loop_;
  loop->reactor().Post([self = shared_from_this()] { self->Run(); });
}

void StepTimer::Join() {
  if (InThread()) return;
  MutexLock lock(mutex_);
  while (!over_) ended_.wait(lock);
}

void StepTimer::Run() {
  if (!step_) return;
  // Clear the flag first, because this step may miss the cause of any later Wake.
  woken_ = false;
  const std::optional<Instant> next = step_();
  if (next) {
    if (!timer_) timer_.emplace(loop_->reactor(), [this] { Run(); });
    if (*next == Instant::max()) return timer_->Cancel();
    return timer_->StartOnce(std::max(*next - loop_->reactor().clock().Now(), Duration(0)));
  }
  timer_.reset();
  // Destroying the step may release the last other reference to this timer.
  const std::shared_ptr<StepTimer> self = shared_from_this();
  const Step step = std::exchange(step_, nullptr);
  MutexLock lock(mutex_);
  over_ = true;
  ended_.notify_all();
}

}  // namespace belfry::client
