// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/retention_clock.h"

#include <gtest/gtest.h>

namespace belfry::store {
namespace {

using std::chrono::hours;
using std::chrono::minutes;

TEST(RetentionClock, BeginsWithTheWallClock) {
  ManualClock clock;
  const RetentionClock retention(clock, std::nullopt);
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(retention.NowMicros(), clock.WallUnixMicros());
    clock.Advance(minutes(1));
  }
}

TEST(RetentionClock, NoJumpMovesIt) {
  ManualClock clock;
  const int64_t begin = clock.WallUnixMicros();
  const RetentionClock retention(clock, std::nullopt);
  for (const Duration jump : {Duration(hours(24)), Duration(-hours(1)), Duration(hours(100000))}) {
    clock.SetWall(jump);
    clock.Advance(minutes(30));
  }
  EXPECT_EQ(retention.NowMicros(), begin + 90 * 60'000'000LL);
}

TEST(RetentionClock, TheTimeBetweenTwoProcessesCounts) {
  ManualClock clock;
  const int64_t begin = clock.WallUnixMicros();
  const RetentionClock::Kept kept = RetentionClock(clock, std::nullopt).Keep();
  clock.Advance(hours(2));
  clock.SetWall(hours(1000));
  EXPECT_EQ(RetentionClock(clock, kept).NowMicros(), begin + 2 * 3600'000'000LL);
}

TEST(RetentionClock, TheTimeThatNothingProvesDoesNotCount) {
  ManualClock clock;
  const int64_t begin = clock.WallUnixMicros();
  const RetentionClock::Kept kept = RetentionClock(clock, std::nullopt).Keep();
  clock.Advance(hours(2));
  clock.Reboot();
  const RetentionClock again(clock, kept);
  EXPECT_EQ(again.NowMicros(), begin);
  clock.Advance(minutes(1));
  EXPECT_EQ(again.NowMicros(), begin + 60'000'000);
  // An earlier release kept the time alone.
  EXPECT_EQ(RetentionClock(clock, RetentionClock::Kept{.now_us = begin}).NowMicros(), begin);
}

}  // namespace
}  // namespace belfry::store
