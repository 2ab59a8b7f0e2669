// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/producer_sweep.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/store/rocks/store_format.h"
#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr int64_t kWeek = ProducerSweep::kKept.count();

class ProducerSweepTest : public testing::Test {
 protected:
  void SetUp() override {
    const std::string path = folder_.path() + "/db";
    ASSERT_TRUE(RocksStore::Create(path, 7, log_).ok());
    auto opened = RocksStore::Open(path, log_);
    ASSERT_TRUE(opened.ok());
    rocks_ = std::move(opened->store);
  }
  void Store(std::string_view producer, uint64_t number, int64_t time_unix_us) {
    const std::string key = ProducerKey(1, producer, number);
    const ProducerRow row{.number = number, .time_unix_us = time_unix_us};
    ASSERT_TRUE(rocks_->db().Put({}, rocks_->producers(), key, EncodeProducer(key, row)).ok());
  }
  void ForgetAll(const std::vector<std::string>& producers, int64_t now) {
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    Forget(*rocks_, batch, producers, now);
    ASSERT_TRUE(rocks_->db().Write({}, &batch).ok());
  }
  bool Stored(std::string_view producer, uint64_t number) {
    std::string row;
    return rocks_->db().Get({}, rocks_->producers(), ProducerKey(1, producer, number), &row).ok();
  }

  test::TempFolder folder_;
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kDebug, observability::LogFormat::kText,
                          lines_.Writer()};
  std::unique_ptr<RocksStore> rocks_;
};

TEST_F(ProducerSweepTest, FindsThoseOfWhichEveryRowIsOld) {
  Store("a", 1, 100);
  Store("b", 1, 100);
  Store("b", 2, 300);
  Store("c", 255, 100);
  ProducerSweep sweep(*rocks_);
  const std::vector<std::string> idle = sweep.Step(kWeek + 200);
  EXPECT_THAT(idle, ElementsAre(ProducerPrefix(1, "a"), ProducerPrefix(1, "c")));
  ForgetAll(idle, kWeek + 200);
  EXPECT_FALSE(Stored("a", 1));
  EXPECT_TRUE(Stored("b", 1));
  EXPECT_FALSE(Stored("c", 255));
  EXPECT_THAT(sweep.Step(kWeek + 200), IsEmpty());
}

TEST_F(ProducerSweepTest, OneThatComesBackBeforeItIsForgottenIsKept) {
  Store("a", 1, 100);
  ProducerSweep sweep(*rocks_);
  const std::vector<std::string> idle = sweep.Step(kWeek + 200);
  ASSERT_THAT(idle, ElementsAre(ProducerPrefix(1, "a")));
  Store("a", 2, kWeek + 200);
  ForgetAll(idle, kWeek + 200);
  EXPECT_TRUE(Stored("a", 2));
}

// Each step stands for ten minutes.
TEST_F(ProducerSweepTest, RowsStayBoundedWhileKeysArriveFasterThanTheUsualSweep) {
  constexpr int64_t kStepUs = kIdempotencyWindow.count() / 6;
  constexpr uint64_t kKeysPerStep = 2 * ProducerSweep::kRowsPerStep;
  Store("a producer that stays", 1, 0);
  ProducerSweep sweep(*rocks_);
  uint64_t stored = 0;
  uint64_t removed = 0;
  for (int64_t now = kStepUs; now <= 20 * kStepUs; now += kStepUs) {
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    for (uint64_t i = 0; i < kKeysPerStep; ++i) {
      const std::string key =
          IdempotencyRowKey(1, core::IdempotencyKey::NameOf("", std::to_string(++stored)));
      batch.Put(rocks_->producers(), key, EncodeIdempotency(key, {.time_unix_us = now}));
    }
    removed += Forget(*rocks_, batch, sweep.Step(now, stored), now);
    ASSERT_TRUE(rocks_->db().Write({}, &batch).ok());
    EXPECT_GE(stored - removed, std::min(stored, 7 * kKeysPerStep));
    EXPECT_LE(stored - removed, 9 * kKeysPerStep);
  }
  EXPECT_TRUE(Stored("a producer that stays", 1));
}

}  // namespace
}  // namespace belfry::store
