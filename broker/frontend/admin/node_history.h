// SPDX-License-Identifier: Apache-2.0
//
// The node's figures for the last five minutes, so that the console's graphs are full as soon as it
// opens. It stores totals (6 KiB) and computes rates on request, so the message path pays nothing.
//
// Threads: Thread-safe. Observe is called about once a second, by one thread.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "belfry/v1/admin.pb.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::frontend::admin {

class NodeHistory {
 public:
  static constexpr Duration kSpan = std::chrono::minutes(5);
  static constexpr Duration kSpacing = std::chrono::seconds(2);

  // The first three fields count from the node's start.
  struct Totals {
    uint64_t messages_in = 0;
    uint64_t deliveries_out = 0;
    uint64_t dropped = 0;
    uint64_t memory_used = 0;
  };

  explicit NodeHistory(const Clock& clock) : clock_(clock), kept_{{{clock.Now(), {}}}} {}

  // Stores a sample, if the previous one is about kSpacing old or older.
  void Observe(const Totals& totals);
  // `started_at` is the node's start time.
  v1::NodeHistory Report(Instant started_at) const;

 private:
  struct Sample {
    Instant at;
    Totals totals;
  };
  // One extra sample is the baseline for the first rates.
  static constexpr size_t kKept = kSpan / kSpacing + 1;

  const Clock& clock_;
  mutable Mutex mutex_;
  std::array<Sample, kKept> kept_ BELFRY_GUARDED_BY(mutex_);  // a ring: the oldest at first_
  size_t first_ BELFRY_GUARDED_BY(mutex_) = 0;
  size_t count_ BELFRY_GUARDED_BY(mutex_) = 1;
};

}  // namespace belfry::frontend::admin
