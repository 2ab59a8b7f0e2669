// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/timer.h"

#include <chrono>
#include <utility>

#include "net/reactor/context.h"

namespace belfry::reactor {

namespace {

// Long timers are rounded up to a multiple of 2 ms, so that the heartbeats of many connections
// share one wake-up.
Instant DueAfter(Duration after) {
  constexpr Duration kLong = std::chrono::milliseconds(500);
  constexpr Duration kGrid = std::chrono::milliseconds(2);
  const Instant now = std::chrono::steady_clock::now();
  if (after >= Instant::max() - now - kGrid) return Instant::max();
  const Instant due = now + after;
  return after < kLong ? due : due + kGrid - due.time_since_epoch() % kGrid;
}

}  // namespace

// Each start allocates a Wait, so that an inactive timer holds no Asio state.
struct Timer::Wait {
  Wait(Timer& of, Instant due) : owner(&of), timer(of.reactor_.context().executor(), due) {}
  ~Wait() {
    if (owner != nullptr) owner->wait_ = nullptr;
  }
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;

  Timer* owner;  // null once cancelled
  asio::basic_waitable_timer<std::chrono::steady_clock,
                             asio::wait_traits<std::chrono::steady_clock>, IoExecutor>
      timer;
};

Timer::Timer(Reactor& reactor, std::function<void()> callback)
    : reactor_(reactor),
      callback_(std::make_shared<const std::function<void()>>(std::move(callback))) {}

Timer::~Timer() { Cancel(); }

void Timer::StartOnce(Duration after) {
  Cancel();
  period_ = Duration(0);
  Arm(after);
}

void Timer::StartPeriodic(Duration period) {
  Cancel();
  period_ = period;
  Arm(period);
}

void Timer::Cancel() {
  if (wait_ == nullptr) return;
  wait_->owner = nullptr;
  std::exchange(wait_, nullptr)->timer.cancel();
  reactor_.context().NoteCancelled();
}

void Timer::Arm(Duration after) {
  auto wait = std::make_unique<Wait>(*this, DueAfter(after));
  wait_ = wait.get();
  wait_->timer.async_wait([wait = std::move(wait)](const asio::error_code&) {
    if (Timer* const owner = std::exchange(wait->owner, nullptr)) owner->OnDue();
  });
}

void Timer::OnDue() {
  wait_ = nullptr;
  if (period_ > Duration(0)) Arm(period_);
  // Keep the callback alive, because it may destroy this timer.
  const std::shared_ptr<const std::function<void()>> callback = callback_;
  (*callback)();
}

}  // namespace belfry::reactor
