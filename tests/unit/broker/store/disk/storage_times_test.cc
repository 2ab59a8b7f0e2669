// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/storage_times.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace belfry::store {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

constexpr int64_t kSecond = 1'000'000;

class StorageTimesTest : public testing::Test {
 protected:
  struct Batch {
    uint64_t commit;
    int64_t stamped_us;
    int64_t stored_us;
  };

  // Stores a batch as a log does, with a timestamp that never decreases.
  void Store() {
    const int64_t wall = clock_.WallUnixMicros();
    stamped_ = std::max(stamped_, wall);
    times_.Note(++commit_, wall, stamped_);
    batches_.push_back({commit_, stamped_, times_.NowMicros()});
  }
  void StoreFor(Duration time) {
    for (Duration end = clock_.SinceBoot() + time; clock_.SinceBoot() < end;) {
      Store();
      clock_.Advance(seconds(10));
    }
  }
  // Returns the most by which a batch counts as younger than it is. None may count as older.
  int64_t Error() const {
    int64_t most = 0;
    for (const Batch& batch : batches_) {
      const int64_t error = times_.StoredAt(batch.commit, batch.stamped_us) - batch.stored_us;
      EXPECT_GE(error, 0) << "commit " << batch.commit;
      most = std::max(most, error);
    }
    return most;
  }

  ManualClock clock_;
  StorageTimes times_{clock_, {}, 0};
  uint64_t commit_ = 0;
  int64_t stamped_ = 0;
  std::vector<Batch> batches_;
};

TEST_F(StorageTimesTest, AreExactWhileTheWallClockOnlyGoesForward) {
  StoreFor(hours(1));
  clock_.SetWall(hours(2));
  StoreFor(hours(1));
  clock_.SetWall(hours(100000));
  StoreFor(hours(1));
  EXPECT_EQ(Error(), 0);
}

TEST_F(StorageTimesTest, AreExactToAMinuteAfterTheWallClockWasSetBack) {
  StoreFor(hours(1));
  clock_.SetWall(-hours(1));
  StoreFor(hours(3));
  EXPECT_LE(Error(), 70 * kSecond);
}

TEST_F(StorageTimesTest, StayInBoundsWhereTheWallClockWasYearsAhead) {
  clock_.SetWall(hours(100000));
  StoreFor(seconds(60));
  clock_.SetWall(-hours(100000));
  StoreFor(hours(24 * 7));
  EXPECT_LE(Error(), hours(12) / std::chrono::microseconds(1));
  EXPECT_LT(times_.Encode().size(), 8000u);
}

TEST_F(StorageTimesTest, TheLastBatchAgesWhileTheStoreIsIdle) {
  clock_.SetWall(hours(10));
  Store();
  clock_.SetWall(-hours(10));
  Store();
  for (int minute = 0; minute < 3; ++minute) {
    clock_.Advance(seconds(60));
    times_.Encode();
  }
  EXPECT_LE(Error(), 60 * kSecond);
}

TEST_F(StorageTimesTest, AreRestoredFromTheirEncodedRow) {
  StoreFor(hours(1));
  clock_.SetWall(-hours(1));
  StoreFor(hours(1));
  const std::string row = times_.Encode();
  const auto kept = StorageTimes::Decode(row);
  ASSERT_TRUE(kept);
  StorageTimes again(clock_, *kept, commit_);
  for (const Batch& batch : batches_) {
    EXPECT_EQ(again.StoredAt(batch.commit, batch.stamped_us),
              times_.StoredAt(batch.commit, batch.stamped_us));
  }
  // The last batch has a raised timestamp, and no batch follows it.
  clock_.Advance(seconds(100));
  again.Encode();
  clock_.Advance(hours(5));
  EXPECT_LE(again.StoredAt(commit_, stamped_), batches_.back().stored_us + 110 * kSecond);
  EXPECT_FALSE(StorageTimes::Decode(std::string_view(row).substr(1)));
  EXPECT_FALSE(StorageTimes::Decode(""));
}

TEST_F(StorageTimesTest, BatchesOfAnEarlierReleaseAreDatedByTheirTimestamps) {
  const StorageTimes times(
      clock_, {.clock = RetentionClock::Kept{.now_us = 1000 * kSecond}, .runs = {}}, 6);
  EXPECT_EQ(times.StoredAt(5, 900 * kSecond), 900 * kSecond);
  // The earlier release's wall clock was ahead.
  clock_.Advance(seconds(100));
  EXPECT_EQ(times.StoredAt(6, 9'000'000 * kSecond), 1000 * kSecond);
}

}  // namespace
}  // namespace belfry::store
