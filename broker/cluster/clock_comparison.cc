// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/clock_comparison.h"

#include <algorithm>

namespace belfry::cluster {

std::optional<peer::v1::ControlFrame> ClockComparison::TakeQuestion(const Clock& clock) {
  // Use SinceBoot rather than Now, so that a suspension of the machine counts as round-trip time.
  const Duration now = clock.SinceBoot();
  if (asked_ != 0 && now - asked_at_ < (answered_ ? kPause : kPatience)) return std::nullopt;
  answered_ = false;
  asked_at_ = now;
  peer::v1::ControlFrame frame;
  frame.mutable_clock_question()->set_number(++asked_);
  return frame;
}

peer::v1::ControlFrame ClockComparison::Answer(const peer::v1::ClockQuestion& question,
                                               const Clock& clock) {
  peer::v1::ControlFrame frame;
  frame.mutable_clock_answer()->set_number(question.number());
  frame.mutable_clock_answer()->set_time_unix_us(clock.WallUnixMicros());
  return frame;
}

void ClockComparison::OnAnswer(const peer::v1::ClockAnswer& answer, const Clock& clock) {
  if (answered_ || answer.number() != asked_) return;
  answered_ = true;
  const Duration half = (clock.SinceBoot() - asked_at_) / 2;
  const Duration ahead =
      std::chrono::microseconds(answer.time_unix_us() - clock.WallUnixMicros()) + half;
  ahead_[answers_++ % kAnswers] = ahead > Duration(0) ? std::max(ahead - half, Duration(0))
                                                      : std::min(ahead + half, Duration(0));
}

Duration ClockComparison::ahead() const {
  if (answers_ < kAnswers) return {};
  return *std::min_element(ahead_.begin(), ahead_.end(), [](Duration a, Duration b) {
    return std::chrono::abs(a) < std::chrono::abs(b);
  });
}

}  // namespace belfry::cluster
