// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/chunk.h"

#include <gtest/gtest.h>

#include "broker/store/log/landmark.h"
#include "broker/store/log/memory_log.h"

namespace belfry::store {
namespace {

class Nobody final : public core::CommitListener {
  void OnCommits(std::vector<core::Commit>) override {}
};

class ChunkTest : public testing::Test {
 protected:
  ChunkTest()
      : log_(nobody_, clock_, {.dispatcher = [](auto) {}, .readers = [](auto) {}}),
        topic_(log_.Create("a", {})) {}

  // A batch whose messages were published at these times; the payloads are as long.
  Ref<const core::RecordBatch> Batch(core::Offset base, const std::vector<int64_t>& times) {
    std::vector<Ref<core::Record>> records;
    for (const int64_t time : times) {
      const std::string payload(static_cast<size_t>(time), 'p');
      wire::PublishView publish;
      publish.topic = "a";
      publish.payload = payload;
      records.push_back(core::Record::Encode(publish, {.time_unix_us = time}));
    }
    return core::RecordBatch::Of(topic_, base, records, nullptr);
  }

  Nobody nobody_;
  ManualClock clock_;
  MemoryLog log_;
  Ref<const core::ReplayTopic> topic_;
};

TEST_F(ChunkTest, CutsToOffsetsAndBytesAndChargesTheBudget) {
  core::MemoryBudget budget(0, 1);
  const auto first = Batch(10, {20, 20, 20});
  const auto second = Batch(13, {20, 20});
  const size_t record = first->bytes().size() / 3;
  {
    ChunkBuilder chunk(topic_, 4 * record, &budget);
    EXPECT_TRUE(chunk.Add(10, 3, first->bytes(), 11, 100));
    EXPECT_FALSE(chunk.Add(13, 2, second->bytes(), 11, 15));
    const auto result = chunk.Finish();
    EXPECT_EQ(result->base(), 11u);
    EXPECT_EQ(result->count(), 4u);
    EXPECT_EQ(budget.charged(), result->memory_bytes());
  }
  EXPECT_EQ(budget.charged(), 0u);
  ChunkBuilder cut(topic_, 3 * record, nullptr);
  EXPECT_TRUE(cut.Add(10, 3, first->bytes(), 11, 100));
  EXPECT_FALSE(cut.Add(13, 2, second->bytes(), 11, 100));
  EXPECT_EQ(cut.end(), 14u);
}

TEST_F(ChunkTest, TheFirstRecordIsTakenWhateverItsSize) {
  const auto batch = Batch(0, {100, 100});
  ChunkBuilder chunk(topic_, 1, nullptr);
  EXPECT_FALSE(chunk.Add(0, 2, batch->bytes(), 0, 100));
  EXPECT_EQ(chunk.Finish()->count(), 1u);
}

TEST_F(ChunkTest, MalformedRecordsAreNoticed) {
  ChunkBuilder chunk(topic_, 1000, nullptr);
  EXPECT_FALSE(chunk.Add(0, 3, "\x12\x05zz", 1, 100));
  EXPECT_TRUE(chunk.malformed());
}

TEST_F(ChunkTest, ATimeIsFoundAmongMessages) {
  const auto batch = Batch(50, {10, 30, 20, 40});
  EXPECT_EQ(FirstPublishedAt(batch->bytes(), 50, 0, 10), 50u);
  EXPECT_EQ(FirstPublishedAt(batch->bytes(), 50, 0, 20), 51u);
  EXPECT_EQ(FirstPublishedAt(batch->bytes(), 50, 52, 20), 52u);
  EXPECT_EQ(FirstPublishedAt(batch->bytes(), 50, 0, 41), std::nullopt);
}

}  // namespace
}  // namespace belfry::store
