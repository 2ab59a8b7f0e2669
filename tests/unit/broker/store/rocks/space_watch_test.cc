// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/space_watch.h"

#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <thread>

#include "tests/support/log_lines.h"
#include "tests/unit/broker/store/tmpfs_mount.h"

namespace belfry::store {
namespace {

constexpr uint64_t kMiB = 1 << 20;

class SpaceWatchTest : public testing::Test {
 protected:
  void Fill(uint64_t bytes) {
    std::ofstream file(disk_.path() + "/filler", std::ios::app);
    file << std::string(bytes, 'x');
  }
  bool HasBallast() { return std::filesystem::exists(disk_.path() + "/ballast"); }

  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kDebug, observability::LogFormat::kText,
                          lines_.Writer()};
  TmpfsMount disk_{"32m"};
  SpaceWatch watch_{disk_.path(), 8 * kMiB, 4 * kMiB, log_};
  void WaitUntil(const std::function<bool()>& holds) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!holds() && std::chrono::steady_clock::now() < deadline) {
      watch_.Look();
      std::this_thread::yield();
    }
    EXPECT_TRUE(holds());
  }
};

TEST_F(SpaceWatchTest, IsFullBelowTheWatermarkAndRecoversByItself) {
  ASSERT_TRUE(disk_.mounted());
  EXPECT_FALSE(watch_.full());
  EXPECT_TRUE(HasBallast());
  EXPECT_EQ(watch_.watermark(), 8 * kMiB);
  Fill(22 * kMiB);  // 6 are left.
  WaitUntil([&] { return watch_.full(); });
  EXPECT_TRUE(HasBallast());
  EXPECT_EQ(lines_.Count("the store's disk is full"), 1u);
  Fill(5 * kMiB);  // 1 is left: less than a quarter of the watermark.
  WaitUntil([&] { return !HasBallast(); });
  EXPECT_TRUE(watch_.full());
  std::filesystem::remove(disk_.path() + "/filler");
  WaitUntil([&] { return !watch_.full() && HasBallast(); });
  EXPECT_EQ(lines_.Count("disk space recovered"), 1u);
}

TEST_F(SpaceWatchTest, AGroupThatWouldPushThroughTheWatermarkIsSeenBefore) {
  ASSERT_TRUE(disk_.mounted());
  // 28 are free; a quarter of the 20 above the watermark is written, so that it looks.
  watch_.Look(19 * kMiB);
  EXPECT_FALSE(watch_.full());
  watch_.Look(21 * kMiB);
  EXPECT_TRUE(watch_.full());
}

TEST_F(SpaceWatchTest, OnceFullItStaysSoUntilThereIsSomeRoom) {
  ASSERT_TRUE(disk_.mounted());
  Fill(20 * kMiB - kMiB / 4);
  watch_.Look(6 * kMiB);
  EXPECT_TRUE(watch_.full());
  // A quarter of a MiB is free above the watermark, and this would fit in.
  watch_.Look(kMiB / 8);
  EXPECT_TRUE(watch_.full());
  EXPECT_EQ(lines_.Count("disk space recovered"), 0u);
}

TEST_F(SpaceWatchTest, ADiskThatIsFullFromTheStartIsTold) {
  ASSERT_TRUE(disk_.mounted());
  const SpaceWatch watch(disk_.path(), 64 * kMiB, 0, log_);
  EXPECT_TRUE(watch.full());
  EXPECT_EQ(lines_.Count("the store's disk is full"), 1u);
}

TEST_F(SpaceWatchTest, WhatStandsInMemoryCountsAsWritten) {
  ASSERT_TRUE(disk_.mounted());
  uint64_t owed = 19 * kMiB;
  SpaceWatch watch(disk_.path(), 8 * kMiB, 4 * kMiB, log_, [&owed] { return owed; });
  // 28 are free.
  EXPECT_FALSE(watch.full());
  owed = 21 * kMiB;
  watch.Look(10 * kMiB);
  EXPECT_TRUE(watch.full());
}

TEST_F(SpaceWatchTest, MergesFindTheirRoomBeneathTheWatermarkOrItIsKeptFree) {
  ASSERT_TRUE(disk_.mounted());
  const auto merges = MergeRoom::Make();
  SpaceWatch watch(disk_.path(), 8 * kMiB, 0, log_, {}, merges.get());
  std::ofstream(disk_.path() + "/table") << std::string(6 * kMiB, 'x');
  rocksdb::CompactionJobInfo job;
  job.job_id = 1;
  job.input_files = {disk_.path() + "/table"};
  merges->OnCompactionBegin(nullptr, job);
  EXPECT_EQ(merges->owed(), 6 * kMiB);
  watch.Look(12 * kMiB);
  EXPECT_EQ(watch.watermark(), 8 * kMiB);
  // Three quarters of the watermark are for merges.
  job.job_id = 2;
  merges->OnCompactionBegin(nullptr, job);
  watch.Look(12 * kMiB);
  EXPECT_EQ(watch.watermark(), 14 * kMiB);
  rocksdb::TableFileCreationInfo table;
  table.job_id = 2;
  table.file_size = 5 * kMiB;
  merges->OnTableFileCreated(table);
  watch.Look(12 * kMiB);
  EXPECT_EQ(watch.watermark(), 9 * kMiB);
  merges->OnCompactionCompleted(nullptr, job);
  EXPECT_EQ(merges->owed(), 6 * kMiB);
}

}  // namespace
}  // namespace belfry::store
