// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_reader.h"

#include <gtest/gtest.h>
#include <malloc.h>
#include <rocksdb/perf_context.h>

#include <functional>
#include <memory>
#include <string>

#include "broker/store/log/memory_log.h"
#include "broker/store/rocks/store_format.h"
#include "tests/contract/log_harness.h"
#include "tests/support/run_at_once.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

class ReplicaReaderTest : public testing::Test {
 protected:
  static constexpr uint64_t kTopics = 4000;
  static constexpr core::Epoch kEpoch = 1;

  void SetUp() override {
    ASSERT_TRUE(store::RocksStore::Create(folder_.Path("db"), 7, around_.log).ok());
    auto opened = store::RocksStore::Open(folder_.Path("db"), around_.log);
    ASSERT_TRUE(opened.ok());
    rocks_ = std::move(opened->store);
    reader_ = std::make_unique<ReplicaReader>(*rocks_, face_, nullptr, around_.clock, around_.log);
  }

  // Stores a topic with one message. Its name is its id.
  void Add(uint64_t id) {
    const std::string name = std::to_string(id);
    wire::PublishView publish;
    publish.topic = name;
    const Ref<core::Record> record = core::Record::Encode(publish, {});
    const std::string key = store::TopicKey(id);
    const std::string end_key = store::EndKey(id);
    const store::TopicRow row{
        .name = name, .epoch = kEpoch, .settings = {.replay = core::ReplayKind::kDisk}};
    rocksdb::WriteBatch batch;
    batch.Put(rocks_->topics(), key, store::EncodeTopic(key, row));
    batch.Put(rocks_->topics(), end_key, store::EncodeEnd(end_key, {.head = 1, .commit = id}));
    batch.Put(rocks_->batches(), store::BatchKey(id, 0),
              store::EncodeBatch({.topic = id, .epoch = kEpoch, .count = 1, .commit = id},
                                 std::span(&record, 1)));
    ASSERT_TRUE(rocks_->db().Write({}, &batch).ok());
  }
  bool Reads(uint64_t id) {
    const auto topic = Ref<const core::ReplayTopic>::Adopt(
        new core::ReplayTopic(face_, std::to_string(id), kEpoch, /*id=*/0));
    return reader_->Read({.topic = topic}).has_value();
  }

  const test::TempFolder folder_;
  store::LogSurroundings around_;
  store::MemoryLog face_{
      around_.listener, around_.clock, {.dispatcher = test::RunAtOnce, .readers = test::RunAtOnce}};
  std::unique_ptr<store::RocksStore> rocks_;
  std::unique_ptr<ReplicaReader> reader_;
};

TEST_F(ReplicaReaderTest, ATopicThatWasReadLeavesNothingBehind) {
  for (uint64_t id = 1; id <= kTopics; ++id) Add(id);
  ASSERT_TRUE(Reads(1));
  const size_t before = mallinfo2().uordblks;
  for (uint64_t id = 1; id <= kTopics; ++id) ASSERT_TRUE(Reads(id));
  EXPECT_LT(mallinfo2().uordblks, before + 50 * kTopics);
}

TEST_F(ReplicaReaderTest, FindsANewTopicWithoutReadingTheRowsOfAllOthers) {
  rocksdb::get_perf_context()->Reset();
  for (uint64_t id = 1; id <= kTopics; ++id) {
    Add(id);
    ASSERT_TRUE(Reads(id));
  }
  const uint64_t rows = rocksdb::get_perf_context()->next_on_memtable_count;
  EXPECT_GT(rows, 0u);
  EXPECT_LT(rows, 100 * kTopics);
}

TEST_F(ReplicaReaderTest, FindsATopicThatWasStoredAfterOnesWithHigherIds) {
  for (uint64_t id = 2; id <= kTopics; ++id) Add(id);
  ASSERT_TRUE(Reads(kTopics));
  Add(1);
  int misses = 0;
  while (misses < 100 && !Reads(1)) ++misses;
  EXPECT_LT(misses, 100);
}

}  // namespace
}  // namespace belfry::replicas
