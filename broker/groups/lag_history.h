// SPDX-License-Identifier: Apache-2.0
//
// A consumer group's lag during the last five minutes, for the console's graph.
//
// Threads: Confined to the group's reactor.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "belfry/v1/admin.pb.h"
#include "common/clock.h"
#include "common/duration.h"
#include "common/ring_queue.h"

namespace belfry::groups {

class LagHistory {
 public:
  static constexpr Duration kSpacing = std::chrono::seconds(5);
  static constexpr size_t kSamplesMax = 60;

  // Records a sample unless the previous one is less than kSpacing old.
  void Observe(Instant now, uint64_t lag) {
    if (!samples_.empty() && now - samples_[samples_.size() - 1].at < kSpacing) return;
    if (samples_.size() == kSamplesMax) samples_.pop_front();
    samples_.push_back({now, lag});
  }

  void Report(Instant now, v1::GroupStatus& status) const {
    for (size_t i = 0; i < samples_.size(); ++i) {
      v1::LagSample& sample = *status.add_lag_history();
      sample.set_age_ms(ToMilliseconds(now - samples_[i].at));
      sample.set_lag(samples_[i].lag);
    }
  }

 private:
  struct Sample {
    Instant at{};
    uint64_t lag = 0;
  };

  RingQueue<Sample> samples_;
};

}  // namespace belfry::groups
