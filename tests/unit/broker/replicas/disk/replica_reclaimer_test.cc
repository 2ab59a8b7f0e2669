// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_reclaimer.h"

#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>

#include "broker/store/rocks/store_format.h"
#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

class ReclaimerTest : public testing::Test {
 protected:
  static constexpr uint64_t kBatchBytes = 64 << 10;

  ReclaimerTest() {
    EXPECT_EQ(store::RocksStore::Create(folder_.Path("db"), 7, log_), Status());
    store_ = store::RocksStore::Open(folder_.Path("db"), log_).value().store;
  }
  void PutTopic(uint64_t id, core::Offset floor) {
    const std::string key = store::TopicKey(id);
    const store::TopicRow row = {
        .name = "a", .epoch = 1, .settings = {.replay = ReplayKind::kDisk}, .floor = floor};
    ASSERT_TRUE(store_->db().Put({}, store_->topics(), key, store::EncodeTopic(key, row)).ok());
  }
  // Each batch gets a table of its own.
  void PutBatch(uint64_t id, core::Offset base) {
    std::string bytes(kBatchBytes, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random_());
    ASSERT_TRUE(store_->db().Put({}, store_->batches(), store::BatchKey(id, base), bytes).ok());
    ASSERT_TRUE(store_->Flush().ok());
    store_->MergeOldest();
  }
  bool Has(uint64_t id, core::Offset base) {
    std::string bytes;
    return store_->db().Get({}, store_->batches(), store::BatchKey(id, base), &bytes).ok();
  }
  void Reclaim(bool is_full, uint64_t free_bytes = 1 << 30) {
    ReplicaReclaimer(*store_, applying_).Step({clock_.Now(), is_full, free_bytes, kBatchBytes / 2});
  }

  const test::TempFolder folder_;
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText,
                          lines_.Writer()};
  std::unique_ptr<store::RocksStore> store_;
  Mutex applying_;
  std::mt19937 random_{1};
};

TEST_F(ReclaimerTest, DropsMissingTopicsAndWholeBatchesBelowFloors) {
  PutTopic(2, /*floor=*/15);
  PutTopic(4, /*floor=*/0);
  for (uint64_t id = 1; id <= 5; ++id) {
    for (const core::Offset base : {0, 10}) PutBatch(id, base);
  }
  Reclaim(/*is_full=*/false);
  for (uint64_t id = 1; id <= 5; ++id) {
    EXPECT_EQ(Has(id, 0), id == 4) << id;
    EXPECT_EQ(Has(id, 10), id == 2 || id == 4) << id;
  }
}

TEST_F(ReclaimerTest, DropsNothingUntilTheDeletionCanBeFlushed) {
  PutBatch(1, 0);
  PutTopic(2, /*floor=*/0);
  Reclaim(/*is_full=*/true, /*free_bytes=*/0);
  EXPECT_TRUE(Has(1, 0));
  Reclaim(/*is_full=*/true);
  EXPECT_FALSE(Has(1, 0));
  uint64_t unflushed = 1;
  store_->db().GetAggregatedIntProperty(rocksdb::DB::Properties::kNumEntriesActiveMemTable,
                                        &unflushed);
  EXPECT_EQ(unflushed, 0U);
}

}  // namespace
}  // namespace belfry::replicas
