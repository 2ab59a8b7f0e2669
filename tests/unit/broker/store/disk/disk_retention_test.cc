// SPDX-License-Identifier: Apache-2.0
//
// What retention leaves on the disk, and what a wrong clock does not take from it.
#include "tests/unit/broker/store/disk_case.h"

namespace belfry::store {
namespace {

using testing::SizeIs;

class DiskRetentionTest : public DiskCase {};

TEST_F(DiskRetentionTest, TheFloorOutlivesACrashAndNothingAboveItIsMissing) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_bytes = 200'000;
  const Topic topic = log().Create("a", settings);
  for (uint64_t i = 0; i < 300; ++i) {
    Publish(topic, "p", {{1 + 5 * i, 5}}, 1000);
    if (i % 30 == 29) harness_.Trim();
  }
  const core::Offset floor = topic->floor();
  EXPECT_GT(floor, 1000u);
  Crash();
  Reopen();
  const Topic again = log().Find("a");
  EXPECT_EQ(again->epoch(), topic->epoch());
  EXPECT_LE(again->floor(), floor);
  EXPECT_GT(again->floor(), 1000u);
  EXPECT_EQ(again->bytes() <= 210'000, true);
  EXPECT_THAT(harness_.ReadAll(again, again->floor()), SizeIs(1500 - again->floor()));
  EXPECT_EQ(log().stats().damaged_reads, 0u);
}

TEST_F(DiskRetentionTest, AFloorWithinABatchIsExactAfterItWasOpenedAgain) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 10;
  const Topic topic = log().Create("a", settings);
  Publish(topic, "p", {{1, 40}}, 2000);
  Publish(topic, "p", {{41, 8}}, 2000);
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 38u);
  harness_.Close();
  Reopen();
  const Topic again = log().Find("a");
  EXPECT_EQ(again->floor(), 38u);
  const core::ReadAnswer answer = harness_.Read({.topic = again, .from = 0, .bytes_max = 5000});
  EXPECT_EQ(answer.chunk->base(), 38u);
  EXPECT_EQ(PayloadsOf(*answer.chunk).front(), "payload 39");
}

TEST_F(DiskRetentionTest, MessagesThatOutliveTheirTopicsPastEpochsStayReadable) {
  const Topic first = harness_.Topic("a");
  Publish(first, "p", {{1, 5}});
  // Three losses of the tip, each with messages in between.
  for (uint64_t i = 1; i <= 3; ++i) {
    harness_.Close();
    std::filesystem::remove(directory() + "/tip");
    Reopen();
    Publish(log().Find("a"), "p", {{1 + 5 * i, 5}});
  }
  EXPECT_THAT(harness_.ReadAll(log().Find("a")), SizeIs(20));
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 12;
  log().Configure("a", settings, {});
  harness_.Trim();
  harness_.Close();
  Reopen();
  EXPECT_THAT(harness_.ReadAll(log().Find("a"), 8), SizeIs(12));
}

TEST_F(DiskRetentionTest, ProducersAreForgottenAWeekAfterTheirLastMessage) {
  const Topic topic = harness_.Topic("a");
  Publish(topic, "gone", {{1, 1}});
  Publish(topic, "gone", {{2, 1}});
  Publish(topic, "here", {{1, 1}});
  harness_.clock().Advance(std::chrono::hours(100));
  Publish(topic, "here", {{2, 1}});
  harness_.Trim();
  harness_.clock().Advance(std::chrono::hours(100));
  harness_.Trim();
  // What the writer remembers of them goes with the process.
  harness_.Close();
  Reopen();
  const Topic again = log().Find("a");
  EXPECT_EQ(Publish(again, "here", {{1, 2}}), "1..2=2");
  EXPECT_EQ(Publish(again, "gone", {{1, 2}}), "1..2=4");
}

class WrongClockTest : public DiskCase {
 protected:
  static constexpr Duration kAge = std::chrono::hours(1);

  void SetUp() override {
    core::TopicSettings settings = harness_.settings();
    settings.retain_age = kAge;
    for (const char* name : {"busy", "idle"}) log().Create(name, settings);
  }
  void Store() {
    Publish(log().Find("busy"), "", {{1, 1}});
    if (log().Find("idle")->head() == 0) Publish(log().Find("idle"), "", {{1, 1}});
  }
  // Every minute, and everything is there for as long as it is to be, and a little longer.
  void StoreFor(std::chrono::minutes time) {
    for (; time.count() > 0; --time) {
      Store();
      stored_.push_back(harness_.clock().SinceBoot());
      Check();
      harness_.clock().Advance(std::chrono::minutes(1));
    }
  }
  void Check() {
    harness_.Trim();
    const Duration now = harness_.clock().SinceBoot();
    const core::Offset floor = log().Find("busy")->floor();
    if (floor != 0) {
      EXPECT_GT(now - stored_[floor - 1], kAge) << "deleted too early";
    }
    if (floor != stored_.size()) {
      EXPECT_LE(now - stored_[floor], kAge + std::chrono::minutes(3));
    }
  }
  void Jump(Duration by) { harness_.clock().SetWall(by); }

  std::vector<Duration> stored_;
};

TEST_F(WrongClockTest, CorrectedAfterAFirstLifeThatWasShort) {
  Store();
  harness_.Close();
  Jump(std::chrono::hours(2));
  Reopen();
  harness_.Trim();
  EXPECT_EQ(log().Find("busy")->floor(), 0u);
}

TEST_F(WrongClockTest, AheadAndThenCorrected) {
  Jump(std::chrono::hours(2));
  StoreFor(std::chrono::minutes(5));
  Jump(-std::chrono::hours(2));
  StoreFor(std::chrono::minutes(80));
  EXPECT_EQ(log().Find("idle")->floor(), 1u);
}

TEST_F(WrongClockTest, BehindAndThenCorrected) {
  Jump(-std::chrono::hours(2));
  StoreFor(std::chrono::minutes(5));
  Jump(std::chrono::hours(2));
  StoreFor(std::chrono::minutes(80));
}

TEST_F(WrongClockTest, SeveralJumpsAndOneOfYears) {
  for (const int hours : {3, -100'000, 99'990, -5, 12}) {
    Jump(std::chrono::hours(hours));
    StoreFor(std::chrono::minutes(15));
  }
  StoreFor(std::chrono::minutes(70));
}

TEST_F(WrongClockTest, CorrectedWhileTheBrokerIsDown) {
  for (const int hours : {2, -2, -30, 30}) {
    StoreFor(std::chrono::minutes(20));
    harness_.Close();
    Jump(std::chrono::hours(hours));
    harness_.clock().Advance(std::chrono::minutes(5));
    Reopen();
    Check();
  }
  StoreFor(std::chrono::minutes(5));
}

TEST_F(WrongClockTest, TheTimeForWhichTheMachineWasOffDoesNotCount) {
  StoreFor(std::chrono::minutes(20));
  harness_.Close();
  harness_.clock().Reboot();
  harness_.clock().Advance(std::chrono::hours(10));
  Reopen();
  harness_.Trim();
  EXPECT_EQ(log().Find("busy")->floor(), 0u);
  harness_.clock().Advance(std::chrono::minutes(61));
  harness_.Trim();
  EXPECT_EQ(log().Find("busy")->floor(), 20u);
}

TEST_F(WrongClockTest, ABackupThatWasPutBackIsNotDeletedAtOnce) {
  StoreFor(std::chrono::minutes(20));
  harness_.Close();
  std::filesystem::remove(directory() + "/tip");
  harness_.clock().Advance(std::chrono::hours(10));
  Reopen();
  harness_.Trim();
  EXPECT_EQ(log().Find("busy")->floor(), 0u);
}

TEST_F(WrongClockTest, ProducersAreKnownForAWeek) {
  Jump(-std::chrono::hours(24 * 8));
  Publish(log().Find("busy"), "p", {{1, 1}});
  Jump(std::chrono::hours(24 * 8));
  harness_.Trim();
  harness_.Close();
  Reopen();
  EXPECT_EQ(Publish(log().Find("busy"), "p", {{1, 2}}), "1..2=0") << "the first one is known";
}

// One pass has an end: what always has something to trim must not use it up.
TEST_F(DiskRetentionTest, ManyBusyTopicsDoNotKeepWhatIsTooOld) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_age = std::chrono::hours(1);
  const Topic idle = log().Create("idle", settings);
  Publish(idle, "", {{1, 1}});
  harness_.Trim();
  settings.retain_age = {};
  settings.retain_messages = 1;
  std::vector<Topic> busy;
  for (int i = 0; i < 1100; ++i)
    busy.push_back(log().Create("busy." + std::to_string(i), settings));
  harness_.clock().Advance(std::chrono::hours(2));
  for (const Topic& topic : busy) harness_.Publish(topic, "", {{1, 2}});
  Publish(busy.back(), "", {{1, 2}});
  harness_.Trim();
  EXPECT_EQ(idle->floor(), 1u);
}

TEST_F(DiskRetentionTest, ThousandsOfTopicsExpireInOnePass) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_age = std::chrono::hours(1);
  std::vector<Topic> rooms;
  for (int i = 0; i < 4000; ++i) {
    rooms.push_back(log().Create("room." + std::to_string(i), settings));
    harness_.Publish(rooms.back(), "", {{1, 1}});
  }
  Publish(rooms.back(), "", {{1, 1}});
  harness_.clock().Advance(std::chrono::hours(2));
  harness_.Trim();
  EXPECT_TRUE(std::ranges::all_of(rooms, [](const Topic& room) { return room->empty(); }));
}

TEST_F(DiskRetentionTest, AppendsBeforeADeletionAreDeletedWithIt) {
  const Topic topic = harness_.Topic("a");
  Publish(topic, "p", {{1, 1}});
  for (uint64_t i = 2; i < 100; ++i) harness_.Publish(topic, "p", {{i, 1}});
  std::promise<void> gone;
  log().Delete("a", [&] { gone.set_value(); });
  gone.get_future().wait();
  Crash();
  Reopen();
  EXPECT_FALSE(log().Find("a"));
  const Topic fresh = harness_.Topic("a");
  EXPECT_EQ(Publish(fresh, "p", {{1, 2}}), "1..2=0");
  EXPECT_THAT(harness_.ReadAll(fresh), SizeIs(2));
}

}  // namespace
}  // namespace belfry::store
