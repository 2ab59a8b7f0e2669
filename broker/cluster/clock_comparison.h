// SPDX-License-Identifier: Apache-2.0
//
// Measures how far a peer's clock is ahead of this node's, as NTP does. The peer reads its clock at
// some point during the round trip, so the skew is known to within half the round trip.
//
//     this node   10:00:00.0 ── what time is it? ──▶             10:00:00.2
//     the other               ◀── 12:00:00.1 ──      ahead by 2 h, ± 0.1 s
//
// Each sample is reduced by that uncertainty, and the smallest of the last few samples is reported.
// A slow link or a busy node therefore never looks like skew.
//
// Threads: Confined to its mesh.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "belfry/peer/v1/peer.pb.h"
#include "common/clock.h"

namespace belfry::cluster {

class ClockComparison {
 public:
  // The time from one question to the next: kPause if it was answered, otherwise kPatience.
  static constexpr Duration kPause = std::chrono::seconds(2);
  static constexpr Duration kPatience = std::chrono::seconds(20);
  static constexpr size_t kAnswers = 3;

  // Returns the next question, or nullopt if none is due.
  std::optional<peer::v1::ControlFrame> TakeQuestion(const Clock& clock);
  static peer::v1::ControlFrame Answer(const peer::v1::ClockQuestion& question, const Clock& clock);
  void OnAnswer(const peer::v1::ClockAnswer& answer, const Clock& clock);

  // Returns a lower bound of the skew, negative if the peer is behind. Zero means that the clocks
  // agree, or that there are too few samples.
  Duration ahead() const;

 private:
  uint64_t asked_ = 0;
  bool answered_ = true;
  Duration asked_at_{};
  // A ring of the latest samples, and the total number of samples.
  std::array<Duration, kAnswers> ahead_{};
  size_t answers_ = 0;
};

}  // namespace belfry::cluster
