// SPDX-License-Identifier: Apache-2.0
//
// Where a replay subscription, or a Fetch, begins. A subscription with a Start reads the history of
// the replay topics that its filter matches from there, and goes on with what is published then:
// each offset once, in order, across slow handlers, broken connections and restarts of the broker.
//
// Threads: Immutable value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "belfry/position.h"

namespace belfry {

// A start position.
class Start {
 public:
  // Which function has made a Start.
  enum class Kind {
    // Made by Now.
    kNow,
    // Made by Earliest.
    kEarliest,
    // Made by Last.
    kLast,
    // Made by AtOffset.
    kOffset,
    // Made by AtTime or Age.
    kTime,
    // Made by Resume.
    kResume,
    // Made by State.
    kState,
    // Made by LastMatching.
    kLastMatching,
  };
  // A time of day.
  using Time = std::chrono::system_clock::time_point;
  // A time by a clock that nobody sets.
  using Steady = std::chrono::steady_clock::time_point;

  // What is stored from now on.
  static Start Now() { return Start(Kind::kNow); }
  // All that is kept; topics that are created later from their beginning, too.
  static Start Earliest() { return Start(Kind::kEarliest); }
  // The value of each key, and then what is new: see values.h. An empty message removes its key. If
  // retention overtakes the subscription, all values come again, behind a Gap.
  static Start State() { return Start(Kind::kState).WithValues(); }
  // The last `count` messages of each topic.
  static Start Last(uint64_t count) { return Start(Kind::kLast, count); }
  // The last so many with one of the keys in the options; Last counts those of all keys.
  // For one topic, without wildcards.
  static Start LastMatching(uint64_t count) { return Start(Kind::kLastMatching, count); }
  // Needs a Literal filter. An offset below what is kept begins with what is kept, behind a Gap.
  static Start AtOffset(uint64_t offset) { return Start(Kind::kOffset, offset); }
  // What was stored at that time or later. If retention has removed some of it, a Gap says so.
  static Start AtTime(Time time) {
    Start start(Kind::kTime);
    start.time_ = time;
    return start;
  }
  // AtTime, that long before this call by the broker's clock.
  template <class Rep, class Period>
  static Start Age(std::chrono::duration<Rep, Period> age) {
    // A longer age, such as hours::max(), would overflow the clocks.
    constexpr std::chrono::hours kLongest(100 * 365 * 24);
    const auto before = std::chrono::duration<double>(age) > kLongest
                            ? Time::duration(kLongest)
                            : std::chrono::duration_cast<Time::duration>(age);
    Start start = AtTime(std::chrono::system_clock::now() - before);
    start.since_ = std::chrono::steady_clock::now() - before;
    return start;
  }
  // Where another subscription with the same filter stood: see Subscription::positions.
  static Start Resume(Positions positions) {
    Start start(Kind::kResume);
    start.positions_ = std::move(positions);
    return start;
  }

  // The same, and parts of a log that are damaged are passed over, behind a Gap with kDamaged.
  // Otherwise a subscription waits before them, and ClientOptions::on_notice gets kStoreDamaged.
  Start SkipDamaged() const {
    Start start = *this;
    start.skip_damaged_ = true;
    return start;
  }

  // A Resume of a subscription that began with State: topics that are not listed, or that retention
  // has overtaken, begin with their values.
  Start WithValues() const {
    Start start = *this;
    start.with_values_ = true;
    return start;
  }

  // Which function has made it.
  Kind kind() const { return kind_; }
  // Whether SkipDamaged was applied.
  bool skips_damaged() const { return skip_damaged_; }
  // Whether it is State, or WithValues was applied.
  bool with_values() const { return with_values_; }
  // The count of kLast and kLastMatching, or the offset of kOffset.
  uint64_t number() const { return number_; }
  // The time of kTime; of an Age by the clock of this machine.
  Time time() const { return time_; }
  // Of an Age: where it begins, by a clock that nobody sets.
  std::optional<Steady> since() const { return since_; }
  // The positions of kResume.
  const Positions& positions() const { return positions_; }

 private:
  explicit Start(Kind kind, uint64_t number = 0) : kind_(kind), number_(number) {}

  Kind kind_;
  bool skip_damaged_ = false;
  bool with_values_ = false;
  uint64_t number_;
  Time time_;
  std::optional<Steady> since_;
  Positions positions_;
};

// A stable name for logs and JSON, such as "earliest".
constexpr const char* ToString(Start::Kind kind) {
  switch (kind) {
    case Start::Kind::kNow:
      return "now";
    case Start::Kind::kEarliest:
      return "earliest";
    case Start::Kind::kLast:
      return "last";
    case Start::Kind::kOffset:
      return "offset";
    case Start::Kind::kTime:
      return "time";
    case Start::Kind::kResume:
      return "resume";
    case Start::Kind::kState:
      return "state";
    case Start::Kind::kLastMatching:
      return "last_matching";
  }
  return "unknown";
}

}  // namespace belfry
