// SPDX-License-Identifier: Apache-2.0
//
// What a log on disk keeps over an end and a beginning, and whom it refuses.
#include "broker/store/disk/disk_log.h"

#include <rocksdb/db.h>
#include <sys/stat.h>

#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"
#include "tests/unit/broker/store/disk_case.h"

namespace belfry::store {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;

class DiskLogTest : public DiskCase {};

TEST_F(DiskLogTest, KeepsEverythingOverACleanEnd) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 7;
  settings.retain_age = std::chrono::hours(5);
  const Topic a = log().Create("a", settings);
  const Topic b = Make("b", core::Durability::kAsync);
  for (uint64_t i = 0; i < 10; ++i) Publish(a, "p", {{1 + 2 * i, 2}}, 50);
  Publish(b, "p", {{1, 3}});
  harness_.Trim();
  const core::StorePosition before = log().committed();
  const uint64_t bytes = a->bytes();
  harness_.Close();
  Reopen();

  const Topic a2 = log().Find("a");
  const Topic b2 = log().Find("b");
  ASSERT_TRUE(a2 && b2);
  EXPECT_EQ(a2->epoch(), a->epoch());
  EXPECT_EQ(b2->epoch(), b->epoch());
  EXPECT_EQ(a2->head(), 20u);
  EXPECT_EQ(a2->floor(), 13u);
  EXPECT_EQ(a2->bytes(), bytes);
  EXPECT_EQ(a2->last_commit(), a->last_commit());
  EXPECT_EQ(log().committed(), before);
  EXPECT_EQ(log().SettingsOf("a"), settings);
  EXPECT_EQ(log().stats().topics, 2u);
  EXPECT_THAT(harness_.ReadAll(a2, 13), SizeIs(7));
  EXPECT_THAT(harness_.ReadAll(b2), ElementsAre("payload 1", "payload 2", "payload 3"));
  EXPECT_EQ(Publish(a2, "p", {{19, 3}}), "19..21=18");
  EXPECT_GT(log().committed().sequence, before.sequence);
}

TEST_F(DiskLogTest, ARetryIsKnownAfterItWasOpenedAgain) {
  const Topic topic = harness_.Topic("a");
  uint64_t waiter = 0;
  for (uint64_t i = 0; i < 300; ++i) waiter = harness_.Publish(topic, "p", {{1 + 2 * i, 1}});
  harness_.listener().WaitFor(waiter);
  Publish(topic, "q", {{1, 2}, {5, 1}});
  harness_.Close();
  Reopen();
  const Topic again = log().Find("a");
  EXPECT_EQ(Publish(again, "q", {{2, 4}}), "2=301 3..4=303 5=302");
  // 44 of 300 were pushed out: the sequences up to 87.
  EXPECT_EQ(Publish(again, "p", {{87, 1}, {89, 1}, {599, 1}}), "87!SEQUENCE_TOO_OLD 89=44 599=299");
  EXPECT_EQ(Publish(again, "p", {{88, 1}}), "88=305");
  harness_.Close();
  Reopen();
  EXPECT_EQ(Publish(log().Find("a"), "p", {{88, 2}}), "88=305 89!SEQUENCE_TOO_OLD");
}

TEST_F(DiskLogTest, ATopicWithoutMessagesAndADeletedOneStayWhatTheyAre) {
  const Topic idle = harness_.Topic("idle");
  const Topic gone = harness_.Topic("gone");
  Publish(gone, "p", {{1, 5}}, 1000);
  std::promise<void> deleted;
  ASSERT_TRUE(log().Delete("gone", [&] { deleted.set_value(); }));
  deleted.get_future().wait();
  Crash();
  Reopen();
  EXPECT_FALSE(log().Find("gone"));
  ASSERT_TRUE(log().Find("idle"));
  EXPECT_EQ(log().Find("idle")->epoch(), idle->epoch());
  // A new topic does not take the place of the old one's rows.
  const Topic fresh = harness_.Topic("gone");
  EXPECT_EQ(Publish(fresh, "p", {{1, 1}}), "1=0");
  EXPECT_THAT(harness_.ReadAll(fresh), SizeIs(1));
}

// Each later read would have to look at it.
TEST_F(DiskLogTest, ASmallDeletedTopicLeavesNoRangeTombstone) {
  Publish(harness_.Topic("gone"), "p", {{1, 5}});
  std::promise<void> deleted;
  ASSERT_TRUE(log().Delete("gone", [&] { deleted.set_value(); }));
  deleted.get_future().wait();
  Crash();
  const auto opened = RocksStore::Open(directory() + "/db", harness_.surroundings().log);
  RocksStore& store = *opened->store;
  ASSERT_TRUE(store.db().Flush({}, store.batches()).ok());
  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(store.db().GetPropertiesOfAllTables(store.batches(), &tables).ok());
  ASSERT_THAT(tables, SizeIs(1));
  EXPECT_EQ(tables.begin()->second->num_range_deletions, 0U);
}

TEST_F(DiskLogTest, AnIdIsNotGivenAgain) {
  harness_.Topic("a");
  const Topic last = harness_.Topic("b");
  Publish(last, "p", {{1, 5}});
  std::promise<void> deleted;
  ASSERT_TRUE(log().Delete("b", [&] { deleted.set_value(); }));
  deleted.get_future().wait();
  harness_.Close();
  Reopen();
  EXPECT_GT(harness_.Topic("c")->id(), last->id());
}

TEST_F(DiskLogTest, OutcomesSayWhatWasAchieved) {
  const Topic sync = Make("sync", core::Durability::kSync);
  const Topic async = Make("async", core::Durability::kAsync);
  EXPECT_TRUE(harness_.listener().stored(harness_.Publish(sync, "p", {{1, 1}})));
  EXPECT_FALSE(harness_.listener().stored(harness_.Publish(async, "p", {{1, 1}})));
  const StoreStats stats = log().stats();
  EXPECT_EQ(stats.commits, 2u);
  EXPECT_EQ(stats.synced_groups, 1u);
}

TEST_F(DiskLogTest, ARepetitionOfWhatIsNotSyncedYetIsSyncedBeforeItIsToldAsStored) {
  const Topic topic = Make("a", core::Durability::kAsync);
  Publish(topic, "p", {{1, 1}});
  core::TopicSettings settings = harness_.settings();
  settings.durability = core::Durability::kSync;
  log().Configure("a", settings, {});
  EXPECT_TRUE(harness_.listener().stored(harness_.Publish(topic, "p", {{1, 1}})));
  EXPECT_GE(log().stats().synced_groups, 1u);
}

TEST_F(DiskLogTest, TheDirectoryIsItsOwnersAlone) {
  struct stat found;
  ASSERT_EQ(stat(directory().c_str(), &found), 0);
  EXPECT_EQ(found.st_mode & 0777, 0700u);
  for (const char* file : {"/tip", "/lock"}) {
    ASSERT_EQ(stat((directory() + file).c_str(), &found), 0);
    EXPECT_EQ(found.st_mode & 0777, 0600u) << file;
  }
}

TEST_F(DiskLogTest, ASecondProcessIsRefused) {
  LogSurroundings& around = harness_.surroundings();
  const auto second =
      DiskLog::Open({.directory = directory()}, around.listener, around.clock, around.log);
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(MessageOf(second.status()), HasSubstr("is in use by another process; stop that"));
  EXPECT_EQ(Publish(harness_.Topic("a"), "p", {{1, 1}}), "1=0");
}

TEST_F(DiskLogTest, ANewerFormatIsRefused) {
  Publish(harness_.Topic("a"), "p", {{1, 1}});
  harness_.Close();
  {
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* name : {"default", "batches", "topics", "producers", "state"}) {
      families.emplace_back(name, rocksdb::ColumnFamilyOptions());
    }
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(
        OpenDatabase(rocksdb::DBOptions(), directory() + "/db", families, &handles, &db).ok());
    ASSERT_TRUE(
        db->Put({}, handles[4], "format", EncodeFormat({.version = kFormatVersion + 1, .store = 7}))
            .ok());
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  }
  EXPECT_THAT(
      OpenError(),
      HasSubstr(
          "was written by a newer release (format 4, this release supports 3); run that release"));
}

}  // namespace
}  // namespace belfry::store
