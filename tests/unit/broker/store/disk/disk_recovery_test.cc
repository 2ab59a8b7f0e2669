// SPDX-License-Identifier: Apache-2.0
//
// After unclean ends and losses: whatever may have been lost is announced by a new epoch, and what
// is still there stays readable.
#include "broker/store/recovery/visible_file.h"
#include "tests/support/temp_folder.h"
#include "tests/unit/broker/store/disk_case.h"

namespace belfry::store {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

class DiskRecoveryTest : public DiskCase {
 protected:
  // Two topics with five messages each.
  void SetUp() override {
    sync_ = Make("sync", core::Durability::kSync);
    async_ = Make("async", core::Durability::kAsync);
    Publish(async_, "p", {{1, 5}});
    Publish(sync_, "p", {{1, 5}});
    SettleTip();
  }
  void ExpectEpochs(bool sync_kept, bool async_kept) {
    const Topic sync = log().Find("sync");
    const Topic async = log().Find("async");
    ASSERT_TRUE(sync && async);
    EXPECT_EQ(sync->epoch() == sync_->epoch(), sync_kept);
    EXPECT_EQ(async->epoch() == async_->epoch(), async_kept);
  }
  Topic sync_;
  Topic async_;
};

TEST_F(DiskRecoveryTest, AfterACrashSyncedTopicsGoOnAndAsyncOnesBeginAnEpoch) {
  Crash();
  Reopen();
  ExpectEpochs(true, false);
  EXPECT_EQ(Logged("topics with durability async start a new epoch"), 1u);
  // What was there is readable in the new epoch, and it goes on behind.
  const Topic async = log().Find("async");
  EXPECT_THAT(harness_.ReadAll(async), SizeIs(5));
  EXPECT_EQ(Publish(async, "p", {{5, 2}}), "5..6=4");
  EXPECT_THAT(harness_.ReadAll(async), SizeIs(6));
  harness_.Close();
  Reopen();
  EXPECT_EQ(log().Find("async")->epoch(), async->epoch());
  EXPECT_THAT(harness_.ReadAll(log().Find("async")), SizeIs(6));
}

TEST_F(DiskRecoveryTest, WhereAnEpochBeginsIsKnownHoweverMuchIsRemoved) {
  EXPECT_EQ(async_->begin(), 0u);
  Crash();
  Reopen();
  const Topic async = log().Find("async");
  EXPECT_EQ(async->begin(), 5u);
  core::TopicSettings settings = harness_.settings();
  settings.durability = core::Durability::kAsync;
  settings.retain_messages = 1;
  log().Configure("async", settings, {});
  EXPECT_EQ(Publish(async, "p", {{6, 1}}), "6=5");
  const uint64_t last = async->last_commit();
  EXPECT_EQ(Publish(async, "p", {{7, 1}}), "7=6");
  harness_.Trim();
  ASSERT_EQ(async->floor(), 6u);
  const core::Removed removed = async->removed();
  const uint64_t told = log().committed().sequence;
  harness_.Close();
  Reopen();
  const Topic again = log().Find("async");
  EXPECT_EQ(again->epoch(), async->epoch());
  EXPECT_EQ(again->begin(), 5u);
  EXPECT_EQ(again->removed().first.commit, removed.first.commit);
  EXPECT_EQ(again->removed().last.commit, last);
  EXPECT_EQ(again->removed().since, told);
}

TEST_F(DiskRecoveryTest, WhatIsSeenInTheRuntimeDirectoryProvesThatAsyncTopicsAreWhole) {
  const test::TempFolder runtime{test::kTmpfs};
  harness_.Close();
  harness_.surroundings().runtime_directory = runtime.path();
  Reopen();
  Publish(log().Find("async"), "p", {{6, 5}});
  Crash();
  Reopen();
  ExpectEpochs(true, true);
  EXPECT_EQ(log().Find("async")->head(), 10u);
}

TEST_F(DiskRecoveryTest, AsyncCommitsThatWereSeenAndAreGoneMakeAnEpoch) {
  const test::TempFolder runtime{test::kTmpfs};
  harness_.Close();
  harness_.surroundings().runtime_directory = runtime.path();
  Reopen();
  TakeCopy(copy());
  const core::StorePosition stands = log().committed();
  SwapIn(copy());
  // One more had been seen than what is there.
  ASSERT_TRUE(VisibleFile::Make(runtime.path(), stands.store,
                                {.sequence = stands.sequence + 1, .synced = stands.sequence}));
  Reopen();
  ExpectEpochs(true, false);
  EXPECT_GT(log().committed().sequence, stands.sequence);
}

TEST_F(DiskRecoveryTest, SequencesThatWereSeenAndNeverSyncedAreNotGivenAgain) {
  TakeCopy(copy());
  for (uint64_t i = 0; i < 10; ++i) Publish(async_, "p", {{6 + i, 1}});
  // A reader may have been told of it, and nothing that survives a power cut says so.
  const uint64_t seen = log().committed().sequence;
  SwapIn(copy());
  Reopen();
  ExpectEpochs(true, false);
  const Topic sync = log().Find("sync");
  Publish(sync, "p", {{6, 1}});
  EXPECT_GT(sync->last_commit(), seen);
  EXPECT_EQ(harness_.Locate(sync, {.kind = core::Landmark::Kind::kCommit, .value = seen}), 5u);
}

TEST_F(DiskRecoveryTest, AnOlderCopyIsFoundOutByWhatWasSeen) {
  const test::TempFolder runtime{test::kTmpfs};
  harness_.Close();
  harness_.surroundings().runtime_directory = runtime.path();
  Reopen();
  TakeCopy(copy());
  Publish(log().Find("sync"), "p", {{6, 5}});
  SwapIn(copy());
  Reopen();
  ExpectEpochs(false, false);
}

TEST_F(DiskRecoveryTest, AStoreBehindItsTipBeginsNewEpochs) {
  TakeCopy(copy());
  Publish(sync_, "p", {{6, 5}});
  SettleTip();
  const uint64_t sequence = log().committed().sequence;
  const std::string tip = Contents(directory() + "/tip");
  SwapIn(copy());
  Rewrite(directory() + "/tip", tip);
  Reopen();
  ExpectEpochs(false, false);
  EXPECT_EQ(Logged("acknowledged messages may be missing"), 1u);
  EXPECT_GE(log().committed().sequence, sequence);
  const Topic sync = log().Find("sync");
  EXPECT_EQ(sync->head(), 5u);
  EXPECT_THAT(harness_.ReadAll(sync), SizeIs(5));
  // Nothing of what was lost is taken for stored.
  EXPECT_EQ(Publish(sync, "p", {{5, 3}}), "5..7=4");
  // And that is all: the next time it is whole.
  Crash();
  Reopen();
  EXPECT_EQ(log().Find("sync")->epoch(), sync->epoch());
  EXPECT_THAT(harness_.ReadAll(log().Find("sync")), SizeIs(7));
}

TEST_F(DiskRecoveryTest, WithoutATipNothingIsProven) {
  for (const std::string& content : {std::string(), std::string(8192, 'x')}) {
    harness_.Close();
    std::filesystem::remove(directory() + "/tip");
    if (!content.empty()) Rewrite(directory() + "/tip", content);
    Reopen();
    ExpectEpochs(false, false);
    EXPECT_THAT(harness_.ReadAll(log().Find("sync")), SizeIs(5));
  }
}

TEST_F(DiskRecoveryTest, ALostLogFileIsNoticed) {
  Crash();
  const auto logs = Files(directory(), ".log");
  ASSERT_FALSE(logs.empty());
  for (const auto& file : logs) std::filesystem::remove(file);
  Reopen();
  // All of it was in the log, so the topics are gone altogether; made again they are other logs.
  EXPECT_FALSE(log().Find("sync"));
  EXPECT_NE(harness_.Topic("sync")->epoch(), sync_->epoch());
}

TEST_F(DiskRecoveryTest, ALostLogFileOfAStoreWithTablesMakesNewEpochs) {
  Crash();
  Reopen();  // What was in the log is in tables now.
  Publish(log().Find("sync"), "p", {{6, 5}});
  SettleTip();
  Crash();
  for (const auto& file : Files(directory(), ".log")) std::filesystem::remove(file);
  Reopen();
  ExpectEpochs(false, false);
  EXPECT_EQ(log().Find("sync")->head(), 5u);
  EXPECT_THAT(harness_.ReadAll(log().Find("sync")), SizeIs(5));
}

TEST_F(DiskRecoveryTest, ALostStoreIsAnotherStore) {
  const core::StorePosition before = log().committed();
  harness_.Close();
  std::filesystem::remove_all(directory() + "/db");
  Reopen();
  EXPECT_NE(log().committed().store, before.store);
  EXPECT_FALSE(log().Find("sync"));
  EXPECT_EQ(Logged("the store is missing, but its tip file exists"), 1u);
}

TEST_F(DiskRecoveryTest, AStoreThatWasNotFinishedIsMadeAnew) {
  harness_.Close();
  std::filesystem::rename(directory() + "/db", directory() + "/db.new");
  std::filesystem::remove(directory() + "/tip");
  Reopen();
  EXPECT_FALSE(std::filesystem::exists(directory() + "/db.new"));
  EXPECT_EQ(Publish(harness_.Topic("a"), "p", {{1, 1}}), "1=0");
}

// Every file's bytes, to see that nothing was changed.
std::map<std::string, std::string> Everything(const std::string& directory) {
  std::map<std::string, std::string> all;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file(entry.path(), std::ios::binary);
    std::ostringstream bytes;
    bytes << file.rdbuf();
    all[entry.path()] = bytes.str();
  }
  return all;
}

TEST_F(DiskRecoveryTest, DamageThatCannotBeLivedWithIsRefusedAndNothingIsChanged) {
  Crash();
  Reopen();
  harness_.Close();
  TakeCopy(copy());
  for (const char* part : {"MANIFEST", "CURRENT", ".sst"}) {
    for (const bool remove : {false, true}) {
      SCOPED_TRACE(std::string(part) + (remove ? " removed" : " cut"));
      SwapIn(copy());
      const auto files = Files(directory(), part);
      ASSERT_FALSE(files.empty());
      if (remove) {
        std::filesystem::remove(files.back());
      } else {
        Rewrite(files.back(), Contents(files.back()).substr(0, 10));
      }
      const auto before = Everything(directory());
      EXPECT_THAT(OpenError(),
                  HasSubstr("nothing was changed: restore the missing or damaged files"));
      const auto after = Everything(directory());
      EXPECT_EQ(after.size(), before.size());
      EXPECT_TRUE(after == before);
    }
  }
}

}  // namespace
}  // namespace belfry::store
