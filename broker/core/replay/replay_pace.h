// SPDX-License-Identifier: Apache-2.0
//
// Reading history gives way to live messages
// (docs/internals/adr/0008-history-gives-way-to-live-messages.md).
// A reader far behind takes all the processor time there is, here and in its client, and a live
// message that comes meanwhile waits for the scheduler. So while messages flow to readers that keep
// up, on any reactor of the node, a lane that reads on and on takes small chunks, and rests after
// each for some times as long as it took. It rests only as often as it comes closer to the head all
// the same.
//
// The driver runs a turn when next_wake() is due; EndTurn lets the lanes go on.
//
// Threads: Confined to its reactor; `live_at` is the node's, and Thread-safe.
#pragma once

#include <absl/container/btree_map.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace belfry::core {

class ReplayPace {
 public:
  explicit ReplayPace(std::atomic<Instant>& live_at) : live_at_(live_at) {}

  // A message goes to a reader that keeps up.
  void NoteLive(Instant now) { here_at_ = now; }
  // At the end of a turn: other reactors may know. Seldom, because all of them write there.
  void Share() {
    if (live_at_.load(std::memory_order_relaxed) + kLiveFor / 10 < here_at_) {
      live_at_.store(here_at_, std::memory_order_relaxed);
    }
  }
  bool live(Instant now) const {
    const Instant last = std::max(here_at_, live_at_.load(std::memory_order_relaxed));
    return last != Instant() && now - last < kLiveFor;
  }

  // After a chunk that took so long, from the beginning of its read to the next.
  static Duration RestAfter(Duration took) { return std::min(kRests * took, kRestMax); }
  void Rest(uint64_t lane, Instant until) { resting_.emplace(until, lane); }
  std::optional<Instant> next_wake() const {
    return resting_.empty() ? std::nullopt : std::optional(resting_.begin()->first);
  }
  // One whose rest is over; 0: none.
  uint64_t TakeRested(Instant now) {
    if (resting_.empty() || resting_.begin()->first > now) return 0;
    const uint64_t lane = resting_.begin()->second;
    resting_.erase(resting_.begin());
    return lane;
  }

  // Of one read while live messages flow.
  static constexpr size_t kChunkBytes = 32 << 10;

 private:
  static constexpr Duration kLiveFor = std::chrono::milliseconds(100);
  static constexpr int kRests = 4;
  static constexpr Duration kRestMax = std::chrono::milliseconds(20);

  std::atomic<Instant>& live_at_;
  Instant here_at_;
  absl::btree_multimap<Instant, uint64_t> resting_;
};

}  // namespace belfry::core
