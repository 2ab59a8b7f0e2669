// SPDX-License-Identifier: Apache-2.0
//
// The deadline of one delivery of a message to a worker. The handler reads and extends it through
// its Message.
//
// Threads: Thread-safe after Begin.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <optional>

#include "common/clock.h"

namespace belfry::client {

class DeliveryDeadline {
 public:
  // The state that all deliveries of one reply share.
  struct Group {
    Duration deadline{0};
    std::function<void()> on_extended;
  };

  void Begin(Instant due, const Group& group) {
    due_ = due;
    group_ = &group;
  }
  Instant due() const { return std::min(due_.load(), voided_at_.load()); }
  // Ends the attempt before its deadline, even if the handler extends it at the same time.
  void Void(Instant now) { voided_at_ = std::min(now, due()); }
  bool extended() const { return extended_; }

  // Moves the deadline to `time` from now. `time` defaults to the group's deadline.
  void Extend(Instant now, std::optional<Duration> time) {
    constexpr Duration kExtensionMax = std::chrono::hours(24);
    if (now >= due()) return;
    due_ = now + std::clamp(time.value_or(group_->deadline), Duration(0), kExtensionMax);
    extended_ = true;
    group_->on_extended();
  }

 private:
  std::atomic<Instant> due_{};
  std::atomic<Instant> voided_at_{Instant::max()};
  std::atomic<bool> extended_{false};
  const Group* group_ = nullptr;
};

}  // namespace belfry::client
