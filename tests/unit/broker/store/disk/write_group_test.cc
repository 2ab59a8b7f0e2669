// SPDX-License-Identifier: Apache-2.0
//
// What a group makes of appends while the settings of their topic change.
#include "broker/store/disk/write_group.h"

#include <gtest/gtest.h>

#include "broker/store/log/memory_log.h"
#include "common/wire/header_block.h"
#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

using core::Durability;
using core::ReplayTopic;

class WriteGroupTest : public testing::Test, private core::CommitListener {
 protected:
  void SetUp() override {
    const std::string path = folder_.path() + "/db";
    ASSERT_TRUE(RocksStore::Create(path, 7, log_).ok());
    auto opened = RocksStore::Open(path, log_);
    ASSERT_TRUE(opened.ok());
    rocks_ = std::move(opened->store);
  }
  Ref<DiskTopic> Make(Durability durability) {
    auto handle = Ref<const ReplayTopic>::Adopt(new ReplayTopic(owner_, "a", 9, 1));
    auto topic = Ref<DiskTopic>::Adopt(new DiskTopic(std::move(handle), durability, {}));
    return topics_.FindOrAdd("a", Settings(durability), [&] { return topic; }).first;
  }
  static core::TopicSettings Settings(Durability durability) {
    return {.replay = core::ReplayKind::kDisk, .durability = durability};
  }
  // Whether an append to it waits for a sync.
  bool TellsStored(const Ref<DiskTopic>& topic) {
    RecentValues recent(*rocks_, 0);
    WriteGroup group(
        {*rocks_, topics_, changed_, recent, producers_, clock_, times_, counters_, damaged_}, 0,
        1000);
    wire::PublishView publish;
    publish.topic = "a";
    core::Append append{.topic = topic->handle};
    append.sequences = {{1, 1}};
    append.records = {core::Record::Encode(publish, {})};
    group.Append(std::move(append));
    EXPECT_TRUE(rocks_->db().Write(RocksStore::Writing(false), &group.Finish()).ok());
    return group.tells_stored();
  }
  Durability DurabilityOnDisk(const Ref<DiskTopic>& topic) {
    std::string row;
    const std::string key = TopicKey(topic->id());
    EXPECT_TRUE(rocks_->db().Get({}, rocks_->topics(), key, &row).ok());
    const auto decoded = DecodeTopic(key, row);
    EXPECT_TRUE(decoded);
    return decoded->settings.durability;
  }

 private:
  void OnCommits(std::vector<core::Commit>) override {}

 protected:
  test::TempFolder folder_;
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kDebug, observability::LogFormat::kText,
                          lines_.Writer()};
  // Handles want a log; this one is never asked.
  MemoryLog owner_{*this, clock_, {.dispatcher = [](auto) {}, .readers = [](auto) {}}};
  std::unique_ptr<RocksStore> rocks_;
  DiskTopics topics_;
  ChangedTopics changed_;
  StorageTimes times_{clock_, {}, 0};
  DiskCounters counters_;
  ProducerCache producers_{1 << 20, [](uint64_t) { return true; }};
  observability::RepeatedWarning damaged_{log_, clock_};
};

// Were it otherwise, a reader could see what a power cut takes, and recovery would find a topic
// whose row says that it lost nothing.
TEST_F(WriteGroupTest, ATopicIsSyncedUntilItsRowSaysOtherwise) {
  const Ref<DiskTopic> topic = Make(Durability::kSync);
  EXPECT_TRUE(TellsStored(topic));
  topics_.Configure("a", Settings(Durability::kAsync));
  EXPECT_TRUE(TellsStored(topic));
  EXPECT_EQ(DurabilityOnDisk(topic), Durability::kSync);
  // Written for another reason, and not synced.
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  PutTopicRow(*rocks_, batch, *topic, Settings(Durability::kAsync));
  ASSERT_TRUE(rocks_->db().Write(RocksStore::Writing(false), &batch).ok());
  EXPECT_EQ(DurabilityOnDisk(topic), Durability::kSync);
  EXPECT_TRUE(TellsStored(topic));
  topic->durability = Durability::kAsync;
  EXPECT_FALSE(TellsStored(topic));
}

TEST_F(WriteGroupTest, AnAdditionFindsTheSumFromBeforeAChangeOfTheStoreInTheSameWrite) {
  const Ref<DiskTopic> topic = Make(Durability::kSync);
  topics_.Configure("a", {.replay = core::ReplayKind::kDisk, .keys = 10});
  RecentValues recent(*rocks_, 0);
  WriteGroup group(
      {*rocks_, topics_, changed_, recent, producers_, clock_, times_, counters_, damaged_}, 0,
      1000);
  wire::HeaderBlock headers;
  headers.Add("belfry-add", "1");
  for (int i = 0; i < 2; ++i) {
    group.Append({.topic = topic->handle,
                  .sequences = {{1, 1}},
                  .records = {core::Record::Encode(
                      {.topic = "a", .payload = {}, .key = "n", .headers = headers.view()}, {})}});
    group.Change([](rocksdb::WriteBatch&) {});
  }
  EXPECT_EQ(group.TakeCommits().back().settled.back().parts.at(0).sum, 2);
}

}  // namespace
}  // namespace belfry::store
