// SPDX-License-Identifier: Apache-2.0
//
// When a node answers for topics that another place may have had. That the logs come as they were,
// tests/unit/broker/store/disk/moving_log_test.cc.
#include "broker/replicas/moves/arriving_logs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/replicas/moves/one_node_places.h"

namespace belfry::replicas {
namespace {

using test::WaitFor;
using Served = ArrivingLogs::Served;

TopicSettings OnDisk(uint64_t replicas) {
  return {.replay = ReplayKind::kDisk, .replicas = replicas};
}

class ArrivingLogsTest : public OneNodePlaces {
 protected:
  ArrivingLogsTest() {
    EXPECT_TRUE(topics_.Start({{">", OnDisk(1)}}, /*disk_exists=*/true).ok());
    const auto log = own_.log().Create(topic_, OnDisk(1));
    own_.PublishAndWait(log, "p", {{1, 3}});
  }

  void Set(uint64_t replicas) {
    std::promise<Status> set;
    topics_.SetConfiguration({{">", OnDisk(replicas)}},
                             [&](const Status& status) { set.set_value(status); });
    EXPECT_EQ(set.get_future().get(), Status());
    arriving_.OnNewSettings();
  }
  peer::v1::LookLeaving QuestionFor(uint32_t place, uint32_t from) {
    peer::v1::LookLeaving question;
    question.set_group(place);
    question.set_from(from);
    question.set_rules(WantedBy(*topics_.rules()).places.at(place));
    return question;
  }
};

TEST_F(ArrivingLogsTest, AGroupAnswersWhenItHasWhatASettingGivesIt) {
  Start();
  ASSERT_TRUE(Becomes(Served::kAll));
  EXPECT_FALSE(LedLog(kGroup)->Find(topic_));
  agreed_ = false;
  Set(3);
  EXPECT_EQ(arriving_.served(kGroup), Served::kNot);
  EXPECT_TRUE(own_.log().Find(topic_)) << "other nodes still publish to it";
  agreed_ = true;
  ASSERT_TRUE(Becomes(Served::kAll));
  EXPECT_TRUE(arriving_.HasAll(kGroup, topics_.rules()));
  ASSERT_TRUE(LedLog(kGroup)->Find(topic_));
  EXPECT_EQ(LedLog(kGroup)->Find(topic_)->head(), 3u);
  EXPECT_FALSE(own_.log().Find(topic_));
}

// Otherwise the copy could not be replaced until the other node answers.
TEST_F(ArrivingLogsTest, ADeposedLeaderLetsGoOfItsLogWithoutAnAnswer) {
  Start();
  ASSERT_TRUE(Becomes(Served::kAll));
  frozen_ = true;
  Set(3);
  ASSERT_TRUE(WaitFor([&] { return unanswered_ != 0; }));
  const std::weak_ptr<store::TopicStore> log = LedLog(kGroup);
  arriving_.Depose(kGroup);
  // The copy itself still holds it.
  EXPECT_TRUE(WaitFor([&] { return log.use_count() == 1; }));
}

TEST_F(ArrivingLogsTest, OnceSettledItNeedsNobody) {
  Start();
  Set(3);
  ASSERT_TRUE(Becomes(Served::kAll));
  there_ = false;
  arriving_.Depose(kGroup);
  EXPECT_EQ(arriving_.served(kGroup), Served::kNot);
  arriving_.Lead(kGroup);
  EXPECT_EQ(arriving_.served(kGroup), Served::kAll);
}

TEST_F(ArrivingLogsTest, WithoutTheOldNodeItGoesOnWithWhatItHas) {
  Start();
  ASSERT_TRUE(Becomes(Served::kAll));
  there_ = false;
  Set(3);
  ASSERT_TRUE(WaitFor([&] {
    around_.clock.Advance(std::chrono::seconds(1));
    return arriving_.served(kGroup) == Served::kPartly;
  }));
  EXPECT_NE(arriving_.problem().find("node b"), std::string::npos);
  EXPECT_FALSE(arriving_.HasAll(kGroup, topics_.rules())) << "no new log may begin";
  there_ = true;
  ASSERT_TRUE(Becomes(Served::kAll));
  EXPECT_TRUE(LedLog(kGroup)->Find(topic_));
  EXPECT_TRUE(WaitFor([&] { return arriving_.problem().empty(); }));
}

TEST_F(ArrivingLogsTest, WhatIsLargeComesBeforeTheSetting) {
  const auto log = own_.log().Find(topic_);
  for (uint64_t sequence = 4; sequence < 40; ++sequence) {
    own_.PublishAndWait(log, "p", {{sequence, 1}}, 50'000);
  }
  store::TopicRules next;
  next.SetConfiguration({{">", OnDisk(3)}});
  const auto rules = std::make_shared<const store::TopicRules>(next);
  leaving_.Prepare(rules);
  EXPECT_EQ(arriving_.Prepare(rules), Status()) << "it leads nothing yet";
  Start();
  ASSERT_TRUE(Becomes(Served::kAll));
  ASSERT_TRUE(WaitFor([&] { return arriving_.Prepare(rules).ok(); }));
  // The change was given up.
  around_.clock.Advance(std::chrono::seconds(3));
  EXPECT_TRUE(WaitFor([&] { return LedLog(kGroup)->Arriving().empty(); }));
  ASSERT_TRUE(WaitFor([&] { return arriving_.Prepare(rules).ok(); }));
  const auto arriving = LedLog(kGroup)->Arriving();
  ASSERT_EQ(arriving.size(), 1u);
  EXPECT_GT(arriving.front().next, 30u);
  EXPECT_EQ(arriving_.served(kGroup), Served::kAll);
  EXPECT_EQ(own_.PublishAndWait(log, "p", {{40, 1}}).parts.front().error, ErrorCode::kNone);
  Set(3);
  ASSERT_TRUE(WaitFor([&] { return LedLog(kGroup)->Find(topic_).get() != nullptr; }));
  EXPECT_EQ(LedLog(kGroup)->Find(topic_)->head(), 40u);
}

TEST_F(ArrivingLogsTest, WithOneCopyAgainTheyComeBack) {
  Start();
  Set(3);
  ASSERT_TRUE(Becomes(Served::kAll));
  const auto has_all = [this] { return arriving_.HasAll(kHome, topics_.rules()); };
  arriving_.Lead(kHome);
  ASSERT_TRUE(WaitFor(has_all));
  agreed_ = false;
  Set(1);
  EXPECT_FALSE(has_all()) << "no new log may begin";
  EXPECT_FALSE(arriving_.HasAllHomeLogs());
  EXPECT_TRUE(LedLog(kGroup)->Find(topic_)) << "other nodes still publish to it";
  agreed_ = true;
  ASSERT_TRUE(WaitFor(has_all));
  ASSERT_TRUE(own_.log().Find(topic_));
  EXPECT_EQ(own_.log().Find(topic_)->head(), 3u);
  EXPECT_FALSE(LedLog(kGroup)->Find(topic_));
  // And there.
  Set(3);
  ASSERT_TRUE(Becomes(Served::kAll));
  EXPECT_EQ(LedLog(kGroup)->Find(topic_)->head(), 3u);
}

TEST_F(ArrivingLogsTest, AGroupThatMayTakeItselfForCompleteGivesNothingAway) {
  Start();
  Set(3);
  ASSERT_TRUE(Becomes(Served::kAll));
  // Its leader has not seen the new settings yet.
  ASSERT_EQ(LedLog(kGroup)->Keep(SettledName(kGroup), 5), Status());
  EXPECT_TRUE(leaving_.Answer(QuestionFor(kHome, kGroup)).wait());
}

TEST_F(ArrivingLogsTest, APartOfAnotherLogIsNoBeginning) {
  Set(3);
  peer::v1::LookLeaving question = QuestionFor(kGroup, 0);
  peer::v1::LeavingLog& begun = *question.add_begun();
  begun.set_topic(topic_);
  begun.set_epoch(own_.log().Find(topic_)->epoch() + 1);
  begun.set_next(2);
  store::LogHarness other(store::DiskKind());
  const auto whole =
      other.log().Import(leaving_.Answer(question).rows(), [](auto) { return OnDisk(1); });
  ASSERT_EQ(whole.status(), Status());
  EXPECT_EQ(whole->size(), 1u);
}

}  // namespace
}  // namespace belfry::replicas
