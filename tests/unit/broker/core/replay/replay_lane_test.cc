// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/replay_lane.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "broker/core/node_news.h"
#include "tests/unit/broker/core/replay_case.h"

namespace belfry::core {
namespace {

using test::Message;
using test::RecordingSink;
using test::ReplayNode;
using testing::ElementsAre;
using testing::IsEmpty;
using At = ReplayStart::At;

constexpr FilterView kA = {FilterKind::kLiteral, "log.a"};
constexpr FilterView kAll = {FilterKind::kWildcard, "log.>"};

using ReplayLaneTest = ReplayCase;

TEST_F(ReplayLaneTest, FromEarliestComesWhatIsThereThenWhatComes) {
  PublishMany("log.a", 0, 3);
  Subscribe(kA, Start(At::kEarliest));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=0@0", "lane 4: log.a=1@1", "lane 4: log.a=2@2"));
  EXPECT_EQ(sink_.chunks(), 1u);
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=3@3"));
  // It came without the log.
  EXPECT_EQ(sink_.chunks(), 1u);
}

TEST_F(ReplayLaneTest, NowIsWhatIsCommittedAfterIt) {
  PublishMany("log.a", 0, 2);
  // Committed, but still on its way to the reactor.
  Publish("log.a", "2");
  Subscribe(kA, Start(At::kNow));
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@3 new",
                                  "lane 4: log.a=3@3"));
}

TEST_F(ReplayLaneTest, NowOfAWildcardBeginsWithTheFirstCommitAfterIt) {
  PublishMany("log.a", 0, 2);
  Subscribe(kAll, Start(At::kNow));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4"));
  Publish("log.a", "2");
  Publish("log.b", "0");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@2 new", "lane 4: log.a=2@2",
                                  "lane 4: attached log.b@0 new", "lane 4: log.b=0@0"));
}

TEST_F(ReplayLaneTest, LooksForNothingBeforeItBegins) {
  PublishMany("log.a", 0, 2);
  Node& node = node_.node().node;
  SetKnownInterest(node, 0);
  Subscribe(kA, Start(At::kEarliest));
  // A node that keeps logs is back; its peers still have to hear of the subscription.
  TellLogsBack(node, "");
  EXPECT_THAT(Seen(), IsEmpty());
  SetKnownInterest(node, KnownInterest::kEverything);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=0@0", "lane 4: log.a=1@1"));
}

TEST_F(ReplayLaneTest, LastOfEachTopic) {
  PublishMany("log.a", 0, 5);
  PublishMany("log.b", 0, 1);
  Subscribe(kAll, Start(At::kLastN, 2));
  EXPECT_THAT(Seen(),
              testing::UnorderedElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@3 new",
                                            "lane 4: log.a=3@3", "lane 4: log.a=4@4",
                                            "lane 4: attached log.b@0 new", "lane 4: log.b=0@0"));
}

TEST_F(ReplayLaneTest, OfTheLastOnesItTellsWhatRetentionHasTaken) {
  node_.catalog().settings().retain_messages = 2;
  PublishMany("log.a", 0, 5);
  Subscribe(kA, Start(At::kLastN, 4));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@1 new",
                                  "lane 4: gap log.a:2@1-3 total=2", "lane 4: log.a=3@3",
                                  "lane 4: log.a=4@4"));
  Connect();
  Subscribe(kA, Start(At::kLastN, 2));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@3 new",
                                  "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, ATopicOfWhichAStartLeavesAPartOutIsKnownAtOnce) {
  PublishMany("log.a", 0, 3);
  node_.node().clock.Advance(std::chrono::seconds(1));
  const auto now = static_cast<uint64_t>(node_.node().clock.WallUnixMicros());
  PublishMany("log.b", 0, 1);
  // Otherwise a client that comes back could not say that it does not want the rest of log.a.
  Subscribe(kAll, Start(At::kTime, now));
  EXPECT_THAT(Seen(),
              testing::UnorderedElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@3 new",
                                            "lane 4: attached log.b@0 new", "lane 4: log.b=0@0"));
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=3@3"));
}

TEST_F(ReplayLaneTest, OfATopicThatComesLaterNothingIsLeftOut) {
  Subscribe(kAll, Start(At::kLastN, 1));
  Seen();
  // Several are committed before the first of them is heard of.
  for (int i = 0; i < 3; ++i) Publish("log.a", std::to_string(i));
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=0@0",
                                  "lane 4: log.a=1@1", "lane 4: log.a=2@2"));
}

TEST_F(ReplayLaneTest, AnOffsetNeedsALiteralAndMustBeThere) {
  PublishMany("log.a", 0, 3);
  Subscribe(kA, Start(At::kOffset, 2), 1);
  Subscribe(kA, Start(At::kOffset, 3), 2);
  Subscribe(kA, Start(At::kOffset, 4), 3);
  Subscribe(kAll, Start(At::kOffset, 0), 4);
  const std::vector<std::string> seen = Seen();
  EXPECT_THAT(seen, testing::IsSupersetOf({"lane 4: log.a=2@2", "lane 5: attached log.a@3 new",
                                           "refused 3 BAD_POSITION", "refused 4 BAD_START"}));
  EXPECT_EQ(session_->subscriptions(), 2u);
}

TEST_F(ReplayLaneTest, AStartOfATopicWithoutReplayIsRefused) {
  Subscribe({FilterKind::kLiteral, "live"}, Start(At::kEarliest), 1);
  node_.catalog().set_offline(true);
  Subscribe(kA, Start(At::kEarliest), 2);
  Subscribe(kAll, Start(At::kNow), 3);
  EXPECT_THAT(Seen(), ElementsAre("refused 1 NO_REPLAY", "refused 2 STORE_OFFLINE",
                                  "refused 3 STORE_OFFLINE"));
  EXPECT_EQ(session_->subscriptions(), 0u);
}

TEST_F(ReplayLaneTest, LiveTopicsOfAReplayFilterComeInTheLiveLane) {
  Subscribe({FilterKind::kWildcard, ">"}, Start(At::kNow));
  session_->Subscribe(2, {FilterKind::kLiteral, "live"}, OverflowPolicy::kDropOldest);
  node_.broker().Publish(Message("live", "x"), Publisher::Trusted());
  Publish("log.a", "0");
  EXPECT_THAT(Seen(),
              testing::UnorderedElementsAre("subscribed 1 lane 4", "subscribed 2", "live=x",
                                            "lane 4: attached log.a@0 new", "lane 4: log.a=0@0"));
}

TEST_F(ReplayLaneTest, AResumeGoesOnExactly) {
  PublishMany("log.a", 0, 5);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 3}}};
  Subscribe(kA, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4 resumed", "lane 4: attached log.a@3 resumed",
                                  "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, AResumeBelowTheFloorTellsTheGap) {
  node_.catalog().settings().retain_messages = 2;
  PublishMany("log.a", 0, 5);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 1}}};
  Subscribe(kA, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4 gapped", "lane 4: gap log.a:2@1-3 total=2",
                                  "lane 4: attached log.a@3 gapped", "lane 4: log.a=3@3",
                                  "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, AResumeOfAnotherEpochIsAReset) {
  PublishMany("log.a", 0, 2);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {12345, 7}}};
  Subscribe(kA, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4 reset", "lane 4: gap log.a:0@7-0 total=?",
                                  "lane 4: attached log.a@0 reset", "lane 4: log.a=0@0",
                                  "lane 4: log.a=1@1"));
}

TEST_F(ReplayLaneTest, AResumeFromTheFutureIsRefused) {
  PublishMany("log.a", 0, 2);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 3}}};
  Subscribe(kAll, start);
  EXPECT_THAT(Seen(), ElementsAre("refused 1 BAD_POSITION"));
  Publish("log.a", "2");
  EXPECT_THAT(Seen(), IsEmpty());
}

TEST_F(ReplayLaneTest, WhatIsRefusedStaysRefused) {
  PublishMany("log.a", 0, 2);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 9}}};
  Subscribe(kAll, start);
  // It is found wanting before the list of topics is there, and the list comes in the same turn.
  Publish("log.a", "2");
  node_.Dispatch();
  EXPECT_THAT(Seen(), ElementsAre("refused 1 BAD_POSITION"));
  EXPECT_EQ(session_->subscriptions(), 0u);
}

TEST_F(ReplayLaneTest, TheNumberOfARefusedSubscriptionIsFreeAtOnce) {
  PublishMany("log.a", 0, 2);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 9}}};
  Subscribe(kAll, start);
  Publish("log.a", "2");
  node_.Dispatch();
  node_.reads.RunOne();
  node_.node().Turn(0);
  Subscribe(kA, Start(At::kOffset, 2));
  EXPECT_THAT(Seen(), ElementsAre("refused 1 BAD_POSITION", "subscribed 1 lane 5",
                                  "lane 5: attached log.a@2 new", "lane 5: log.a=2@2"));
}

TEST_F(ReplayLaneTest, OfATopicWithoutALogOnlyTheFirstOffsetIsThere) {
  Subscribe(kA, Start(At::kOffset, 0), 1);
  Subscribe(kA, Start(At::kOffset, 1), 2);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "refused 2 BAD_POSITION"));
  Publish("log.a", "0");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=0@0"));
}

TEST_F(ReplayLaneTest, AResumeTakesUpTopicsThatCameMeanwhile) {
  PublishMany("log.a", 0, 1);
  PublishMany("log.b", 0, 1);
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 1}}};
  start.others_after = {node_.log().committed()};
  PublishMany("log.b", 1, 1);
  PublishMany("log.c", 0, 1);
  Subscribe(kAll, start);
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(
                          "subscribed 1 lane 4 resumed", "lane 4: attached log.a@1 resumed",
                          "lane 4: attached log.b@1 new", "lane 4: log.b=1@1",
                          "lane 4: attached log.c@0 new", "lane 4: log.c=0@0"));
}

TEST_F(ReplayLaneTest, TheStartIsTheTruthWhileItIsResolved) {
  PublishMany("log.a", 0, 3);
  Subscribe(kAll, Start(At::kEarliest));
  // These arrive before anybody has looked what there is.
  Publish("log.a", "3");
  Publish("log.b", "0");
  node_.Dispatch();
  EXPECT_THAT(Seen(),
              testing::UnorderedElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                            "lane 4: log.a=0@0", "lane 4: log.a=1@1",
                                            "lane 4: log.a=2@2", "lane 4: log.a=3@3",
                                            "lane 4: attached log.b@0 new", "lane 4: log.b=0@0"));
}

TEST_F(ReplayLaneTest, ALongListIsTakenInOverManyTurns) {
  constexpr int kTopics = 1000;
  for (int i = 0; i < kTopics; ++i) Publish("log." + std::to_string(i), "0");
  node_.Settle();
  Subscribe(kAll, Start(At::kEarliest));
  ASSERT_TRUE(node_.reads.RunOne());
  node_.node().Turn(0);
  EXPECT_THAT(sink_.Take(), IsEmpty());
  // Meanwhile some of them get more.
  for (int i = 0; i < kTopics; i += 100) Publish("log." + std::to_string(i), "1");
  node_.Dispatch();
  const std::vector<std::string> seen = Seen();
  // The result, and of each topic its news and its messages.
  ASSERT_EQ(seen.size(), 1u + 2 * kTopics + kTopics / 100);
  EXPECT_EQ(seen.front(), "subscribed 1 lane 4");
  EXPECT_THAT(seen, testing::IsSupersetOf({"lane 4: log.0=0@0", "lane 4: log.0=1@1",
                                           "lane 4: log.999=0@0", "lane 4: log.900=1@1"}));
}

TEST_F(ReplayLaneTest, HintsThatComeDuringAReadAreNotReadAgain) {
  PublishMany("log.a", 0, 3);
  Subscribe(kA, Start(At::kEarliest));
  node_.node().Settle();  // the read is under way
  ASSERT_EQ(node_.reads.size(), 1u);
  Publish("log.a", "3");
  node_.Dispatch();
  Publish("log.a", "4");
  node_.Dispatch();
  const std::vector<std::string> seen = Seen();
  EXPECT_THAT(seen, ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                "lane 4: log.a=0@0", "lane 4: log.a=1@1", "lane 4: log.a=2@2",
                                "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
  EXPECT_EQ(sink_.chunks(), 1u);
}

TEST_F(ReplayLaneTest, ASlowReaderReturnsToTheLogAndLosesNothing) {
  Subscribe(kA, Start(At::kNow));
  Seen();
  sink_.set_writable(false);
  const std::string payload(64 << 10, 'x');
  for (int i = 0; i < 100; ++i) {
    Publish("log.a", payload);
    node_.Settle();
  }
  EXPECT_LT(session_->queued_bytes(), size_t{3} << 20);
  sink_.set_writable(true);
  session_->Touch();
  const std::vector<std::string> seen = Seen();
  ASSERT_EQ(seen.size(), 101u);  // with the attachment
  for (size_t i = 0; i < 100; ++i) {
    EXPECT_EQ(seen[i + 1].substr(seen[i + 1].rfind('@')), "@" + std::to_string(i));
  }
  EXPECT_GT(sink_.chunks(), 0u);
}

TEST_F(ReplayLaneTest, WhatMemoryTakesIsReadAgain) {
  Subscribe(kA, Start(At::kNow));
  Seen();
  sink_.set_writable(false);
  PublishMany("log.a", 0, 5);
  session_->ShedHalf();
  EXPECT_EQ(session_->queued_messages(), 0u);
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(),
              ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=0@0", "lane 4: log.a=1@1",
                          "lane 4: log.a=2@2", "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
  EXPECT_EQ(sink_.chunks(), 1u);
}

TEST_F(ReplayLaneTest, ACheckpointDoesNotPassWhatMemoryTakes) {
  Subscribe(kAll, {.at = At::kNow, .checkpoints = true});
  Seen();
  const auto take_checkpoint = [this] {
    node_.node().broker().Tick();
    return Seen();
  };
  sink_.set_writable(false);
  PublishMany("log.a", 0, 2);
  session_->HurryCheckpoints();
  take_checkpoint();
  session_->ShedHalf();
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=0@0",
                                  "lane 4: log.a=1@1"));
  EXPECT_THAT(take_checkpoint(), ElementsAre("lane 4: checkpoint"));
}

TEST_F(ReplayLaneTest, TheQueueOfALaneThatEndsCountsNoMore) {
  Subscribe(kA, Start(At::kNow));
  Seen();
  sink_.set_writable(false);
  PublishMany("log.a", 0, 5);
  node_.Settle();
  EXPECT_EQ(session_->queued_messages(), 5u);
  session_->Unsubscribe(1);
  sink_.set_writable(true);
  session_->Touch();
  Seen();
  EXPECT_EQ(session_->queued_messages(), 0u);
  EXPECT_EQ(session_->queued_bytes(), 0u);
}

TEST_F(ReplayLaneTest, AQueueGivenUpIsReadAgainThoughNothingElseComes) {
  Subscribe(kA, Start(At::kNow));
  PublishMany("log.a", 0, 1);
  Seen();
  sink_.set_writable(false);
  PublishMany("log.a", 1, 2);
  // Not even the news of a topic is left in it.
  session_->ShedHalf();
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=1@1", "lane 4: log.a=2@2"));
}

TEST_F(ReplayLaneTest, MemoryTakesWhatTheLogStillHasAndLeavesTheRest) {
  Subscribe(kA, Start(At::kNow));
  Seen();
  sink_.set_writable(false);
  PublishMany("log.a", 0, 2);
  node_.log().Delete("log.a", {});
  node_.catalog().RaiseVersion();
  PublishMany("log.a", 2, 3);
  session_->ShedHalf();
  EXPECT_EQ(session_->queued_messages(), 2u);
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(),
              ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=0@0", "lane 4: log.a=1@1",
                          "lane 4: gap log.a:0@2-0 total=?", "lane 4: attached log.a@0 reset",
                          "lane 4: log.a=2@0", "lane 4: log.a=3@1", "lane 4: log.a=4@2"));
  EXPECT_EQ(session_->queued_bytes(), 0u);
}

TEST_F(ReplayLaneTest, WhatRetentionTakesUnderAReaderIsAGap) {
  node_.catalog().settings().retain_messages = 3;
  PublishMany("log.a", 0, 3);
  Subscribe(kA, Start(At::kEarliest));
  node_.node().Settle();
  ASSERT_EQ(node_.reads.size(), 1u);
  // Before the read is answered, two of its messages go.
  Publish("log.a", "3");
  Publish("log.a", "4");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: gap log.a:2@0-2 total=2", "lane 4: log.a=2@2",
                                  "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
}

// ---- what retention removes of a topic before the reader has come to it

TEST_F(ReplayLaneTest, OfATopicThatComesLaterEveryOffsetIsAccountedFor) {
  node_.catalog().settings().retain_messages = 2;
  for (const At at : {At::kEarliest, At::kNow, At::kLastN, At::kTime}) {
    SCOPED_TRACE(static_cast<int>(at));
    Connect();
    Subscribe(kAll, Start(at, at == At::kLastN ? 1 : 0));
    Seen();
    const std::string topic = "log.new" + std::to_string(static_cast<int>(at));
    for (int i = 0; i < 4; ++i) Publish(topic, std::to_string(i));
    node_.LoseHints();
    Publish(topic, "4");
    const std::string lane = "lane 4: ";
    EXPECT_THAT(Seen(), ElementsAre(lane + "attached " + topic + "@0 new",
                                    lane + "gap " + topic + ":3@0-3 total=3", lane + topic + "=3@3",
                                    lane + topic + "=4@4"));
  }
}

TEST_F(ReplayLaneTest, WhatWasRemovedBeforeTheSubscriptionIsNoLoss) {
  node_.catalog().settings().retain_messages = 2;
  PublishMany("log.a", 0, 5);
  Subscribe(kAll, Start(At::kEarliest));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@3 new",
                                  "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, AResumeTellsWhatItMissedOfTopicsThatCameMeanwhile) {
  node_.catalog().settings().retain_messages = 2;
  ReplayStart start = Start(At::kResume);
  start.others_after = {node_.log().committed()};
  PublishMany("log.a", 0, 5);
  for (const bool earliest : {true, false}) {
    Connect();
    start.others_from_earliest = earliest;
    Subscribe(kAll, start);
    EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                    "lane 4: gap log.a:3@0-3 total=3", "lane 4: log.a=3@3",
                                    "lane 4: log.a=4@4"));
  }
}

TEST_F(ReplayLaneTest, ATopicOfWhichNothingIsLeftIsToldToo) {
  node_.catalog().settings().retain_age = std::chrono::seconds(1);
  ReplayStart start = Start(At::kResume);
  start.others_from_earliest = true;
  start.others_after = {node_.log().committed()};
  PublishMany("log.a", 0, 3);
  node_.node().clock.Advance(std::chrono::seconds(2));
  node_.log().Trim({});
  Subscribe(kAll, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: gap log.a:3@0-3 total=3"));
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=3@3"));
}

TEST_F(ReplayLaneTest, AResumeTellsWhatItMayHaveLeftUnread) {
  node_.catalog().settings().retain_messages = 2;
  PublishMany("log.a", 0, 3);
  ReplayStart start = Start(At::kResume);
  start.others_from_earliest = true;
  start.others_after = {node_.log().committed()};
  // Nothing was removed since.
  Subscribe(kAll, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@1 new",
                                  "lane 4: log.a=1@1", "lane 4: log.a=2@2"));
  PublishMany("log.a", 3, 1);
  Connect();
  Subscribe(kAll, start);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: gap log.a:0@2-2 total=?",
                                  "lane 4: attached log.a@2 new", "lane 4: log.a=2@2",
                                  "lane 4: log.a=3@3"));
}

TEST_F(ReplayLaneTest, AnEmptyTopicThatGoesOnHasLostNothing) {
  node_.catalog().settings().retain_age = std::chrono::seconds(1);
  const auto remove_all = [&] {
    node_.node().clock.Advance(std::chrono::seconds(2));
    node_.log().Trim({});
  };
  PublishMany("log.a", 0, 3);
  Subscribe(kAll, Start(At::kNow));
  Seen();
  remove_all();
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@3 new", "lane 4: log.a=3@3"));
  remove_all();
  Connect();
  Subscribe(kAll, Start(At::kEarliest));
  Seen();
  Publish("log.a", "4");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@4 new", "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, ANewLogOfATopicIsOwedFromItsFirstOffset) {
  node_.catalog().settings().retain_messages = 2;
  PublishMany("log.a", 0, 2);
  Subscribe(kAll, Start(At::kEarliest));
  Seen();
  ReplayStart start = Start(At::kResume);
  start.topics = {{"log.a", {EpochOf("log.a"), 2}}};
  node_.log().Delete("log.a", {});
  node_.catalog().RaiseVersion();
  for (int i = 0; i < 2; ++i) Publish("log.a", std::to_string(i));
  node_.LoseHints();
  Publish("log.a", "2");
  const std::vector<std::string> told = {
      "lane 4: gap log.a:0@2-0 total=?", "lane 4: attached log.a@0 reset",
      "lane 4: gap log.a:1@0-1 total=1", "lane 4: log.a=1@1", "lane 4: log.a=2@2"};
  EXPECT_EQ(Seen(), told);
  Connect();
  Subscribe(kAll, start);
  std::vector<std::string> seen = Seen();
  EXPECT_EQ(seen.front(), "subscribed 1 lane 4 reset");
  seen.erase(seen.begin());
  EXPECT_EQ(seen, told);
}

TEST_F(ReplayLaneTest, AStartByTimeTellsWhatRetentionTookOfThatTime) {
  node_.catalog().settings().retain_messages = 2;
  const auto now = [&] { return static_cast<uint64_t>(node_.node().clock.WallUnixMicros()); };
  const uint64_t first = now();
  std::vector<uint64_t> times;
  for (int i = 0; i < 5; ++i) {
    times.push_back(now());
    PublishMany("log.a", i, 1);
    node_.node().clock.Advance(std::chrono::seconds(1));
  }
  const auto seen_from = [&](uint64_t time) {
    Connect();
    Subscribe(kA, Start(At::kTime, time));
    std::vector<std::string> seen = Seen();
    seen.erase(seen.begin());
    return seen;
  };
  // All of them belong to it.
  EXPECT_THAT(seen_from(first),
              ElementsAre("lane 4: attached log.a@0 new", "lane 4: gap log.a:3@0-3 total=3",
                          "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
  // Some do.
  EXPECT_THAT(seen_from(times[1]),
              ElementsAre("lane 4: gap log.a:0@3-3 total=?", "lane 4: attached log.a@3 new",
                          "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
  // None does.
  EXPECT_THAT(seen_from(times[2] + 1), ElementsAre("lane 4: attached log.a@3 new",
                                                   "lane 4: log.a=3@3", "lane 4: log.a=4@4"));
  EXPECT_THAT(seen_from(times[4]),
              ElementsAre("lane 4: attached log.a@4 new", "lane 4: log.a=4@4"));
}

TEST_F(ReplayLaneTest, AClientThatLeavesEarlyKnowsWhereItsTimeBegan) {
  node_.catalog().settings().retain_messages = 2;
  const auto first = static_cast<uint64_t>(node_.node().clock.WallUnixMicros());
  PublishMany("log.a", 0, 5);
  Subscribe(kAll, Start(At::kTime, first));
  for (int answer = 0; answer < 2; ++answer) {  // the list, and where that time begins
    ASSERT_TRUE(node_.reads.RunOne());
    node_.node().Settle();
  }
  // Nothing was read yet. From here it resumes at 0, and is told of the loss.
  EXPECT_THAT(sink_.Take(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new"));
}

TEST_F(ReplayLaneTest, AReplacedLogIsAResetForThoseWhoReadIt) {
  PublishMany("log.a", 0, 2);
  Subscribe(kA, Start(At::kEarliest));
  Seen();
  node_.log().Delete("log.a", {});
  node_.catalog().RaiseVersion();
  Publish("log.a", "anew");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: gap log.a:0@2-0 total=?",
                                  "lane 4: attached log.a@0 reset", "lane 4: log.a=anew@0"));
}

TEST_F(ReplayLaneTest, ALogThatIsDeletedBeforeItIsReadIsTold) {
  for (const bool replaced : {false, true}) {
    Connect();
    PublishMany("log.a", 0, 3);
    Subscribe(kAll, Start(At::kEarliest));
    node_.node().Settle();
    // The list of logs; then the first read waits.
    ASSERT_TRUE(node_.reads.RunOne());
    node_.node().Settle();
    ASSERT_EQ(node_.reads.size(), 1u);
    node_.log().Delete("log.a", {});
    node_.catalog().RaiseVersion();
    std::vector<std::string> told = {"subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                     "lane 4: gap log.a:0@0-0 total=?"};
    if (!replaced) {
      EXPECT_EQ(Seen(), told);
      told.clear();
    }
    Publish("log.a", "anew");
    told.insert(told.end(), {"lane 4: attached log.a@0 reset", "lane 4: log.a=anew@0"});
    EXPECT_EQ(Seen(), told);
    node_.log().Delete("log.a", {});
    node_.catalog().RaiseVersion();
  }
}

TEST_F(ReplayLaneTest, AParkedSessionGoesOnExactly) {
  ErrorCode refused = ErrorCode::kNone;
  RecordingSink first;
  auto session = node_.broker().Open(
      first, {.client_id = "c", .incarnation = 1, .resume_token = "0123456789abcdef"}, &refused);
  session->SubscribeReplay(1, kA, OverflowPolicy::kDropOldest, Start(At::kEarliest));
  PublishMany("log.a", 0, 2);
  const SessionId id = session->id();
  node_.broker().Park(std::move(session));
  PublishMany("log.a", 2, 2);
  RecordingSink second;
  // It had the result, the attachment, and the first frame of messages.
  session = node_.broker().Claim(id, 3);
  ASSERT_NE(session, nullptr);
  session->Attach(second, 3, node_.broker().now());
  node_.Settle();
  EXPECT_THAT(second.Take(), ElementsAre("lane 4: log.a=2@2", "lane 4: log.a=3@3"));
}

TEST_F(ReplayLaneTest, AnUnsubscribedLaneIsSilent) {
  PublishMany("log.a", 0, 3);
  Subscribe(kA, Start(At::kEarliest));
  node_.node().Settle();
  session_->Unsubscribe(1);
  EXPECT_THAT(Seen(),
              ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new", "removed 1"));
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), IsEmpty());
  EXPECT_EQ(node_.node().interest.size(), 0u);
}

TEST_F(ReplayLaneTest, OperatorsSeeWhoIsBehind) {
  Subscribe(kA, Start(At::kEarliest));
  Seen();
  sink_.set_writable(false);
  const std::string payload(64 << 10, 'x');
  for (int i = 0; i < 40; ++i) {
    Publish("log.a", payload);
    node_.Settle();
  }
  const Broker::Readers readers = node_.broker().ReadersOf("log.a");
  EXPECT_EQ(readers.count, 1u);
  EXPECT_GT(readers.behind, 10u);
  EXPECT_EQ(readers.client_id, "s");
  EXPECT_EQ(node_.broker().ReadersOf("log.b").count, 0u);
  std::vector<std::string> behind;
  session_->ForEachBehind(5, [&](const Ref<const ReplayTopic>& topic, uint64_t messages) {
    EXPECT_EQ(messages, readers.behind);
    behind.push_back(topic->name());
  });
  EXPECT_THAT(behind, ElementsAre("log.a"));
}

TEST_F(ReplayLaneTest, TheSameSubscriptionAgainIsHarmless) {
  Subscribe(kA, Start(At::kEarliest));
  Seen();
  Subscribe(kA, Start(At::kEarliest));
  session_->Subscribe(1, kA, OverflowPolicy::kDropOldest);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "refused 1 SUBSCRIPTION_ID_IN_USE"));
}

TEST_F(ReplayLaneTest, OfSelectedKeysComesWhatIsThereAndWhatComes) {
  for (const char* key : {"a", "b", "", "a"}) PublishKey("log.a", key, key);
  node_.Settle();
  Subscribe(kA, Start(At::kEarliest), 1, {.more = {"a", ""}});
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=a@0", "lane 4: log.a=@2", "lane 4: log.a=a@3"));
  for (const char* key : {"b", "a"}) PublishKey("log.a", key, key);
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=a@5"));
}

TEST_F(ReplayLaneTest, KeysChangeFromWhereTheSubscriptionIs) {
  Subscribe(kA, Start(At::kNow), 1, {.more = {"a"}});
  for (const char* key : {"a", "b"}) PublishKey("log.a", key, "1");
  EXPECT_THAT(Seen(), testing::Contains("lane 4: log.a=1@0"));
  Subscribe(kA, Start(At::kNow), 1, {.more = {"b"}, .fewer = {"a"}});
  for (const char* key : {"a", "b"}) PublishKey("log.a", key, "2");
  EXPECT_THAT(Seen(),
              ElementsAre("subscribed 1 lane 4", "lane 4: passed log.a@2", "lane 4: log.a=2@3"));
  // No key is left, which is not the same as all.
  Subscribe(kA, Start(At::kNow), 1, {.fewer = {"b"}});
  for (const char* key : {"a", "b"}) PublishKey("log.a", key, "3");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: passed log.a@4"));
}

TEST_F(ReplayLaneTest, KeysNeedASingleTopicAndHaveALimit) {
  Subscribe(kAll, Start(At::kNow), 1, {.more = {"a"}});
  EXPECT_THAT(Seen(), ElementsAre("refused 1 BAD_START"));
  Subscribe(kA, Start(At::kNow), 2, {.more = {"a"}});
  KeySelection many;
  for (size_t i = 0; i <= node_.broker().limits().subscriptions_max; ++i) {
    many.more.push_back(std::to_string(i));
  }
  Subscribe(kA, Start(At::kNow), 2, many);
  EXPECT_THAT(Seen(), testing::Contains("refused 2 TOO_MANY_SUBSCRIPTIONS"));
  EXPECT_EQ(session_->subscriptions(), 0u);
}

TEST_F(ReplayLaneTest, AClientLearnsHowFarMessagesWithOtherKeysGo) {
  for (int i = 0; i < 1500; ++i) PublishKey("log.a", "b", "");
  node_.Settle();
  Subscribe(kA, Start(At::kEarliest), 1, {.more = {"a"}});
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: passed log.a@1500"));
  for (int i = 0; i < 999; ++i) PublishKey("log.a", "b", "");
  EXPECT_THAT(Seen(), IsEmpty());
  PublishKey("log.a", "b", "");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: passed log.a@2500"));
}

TEST_F(ReplayLaneTest, MemoryTakesSelectedMessagesAndTheyAreReadAgain) {
  Subscribe(kA, Start(At::kNow), 1, {.more = {"a"}});
  Seen();
  sink_.set_writable(false);
  PublishKey("log.a", "a", "1");
  for (int i = 0; i < 1000; ++i) PublishKey("log.a", "b", "");
  PublishKey("log.a", "a", "2");
  node_.Settle();
  EXPECT_EQ(session_->queued_messages(), 2u);
  session_->ShedHalf();
  EXPECT_EQ(session_->queued_messages(), 0u);
  sink_.set_writable(true);
  session_->Touch();
  // Had the client heard of the other keys first, it would take the first message for a repeated
  // one.
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@0 new", "lane 4: log.a=1@0",
                                  "lane 4: log.a=2@1001"));
}

TEST_F(ReplayLaneTest, AStateIsTheLatestOfEachKeyThenWhatIsNew) {
  node_.catalog().settings().keys = 1000;
  for (const char* text : {"a1", "b1", "a2", "c1", "b2", "c"}) {
    PublishKey("log.a", {text, 1}, text + (text[1] == '\0' ? 1 : 0));
  }
  node_.Settle();
  Subscribe(kA, Start(At::kState));
  // The key c was removed.
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=a2@2", "lane 4: log.a=b2@4",
                                  "lane 4: values sent log.a@6"));
  for (const char* text : {"a3", "a4"}) PublishKey("log.a", "a", text);
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=a3@6", "lane 4: log.a=a4@7"));
}

TEST_F(ReplayLaneTest, WhatIsPublishedWhileTheStateIsReadComesOnce) {
  node_.catalog().settings().keys = 1000;
  for (int i = 0; i < 5000; ++i) PublishKey("log.a", std::to_string(i % 10), std::to_string(i));
  node_.Settle();
  Subscribe(kAll, Start(At::kState));
  PublishKey("log.a", "3", "new");
  PublishKey("log.b", "3", "other");
  std::vector<std::string> seen = Seen();
  std::erase_if(seen,
                [](const std::string& event) { return event.find('=') == std::string::npos; });
  ASSERT_EQ(seen.size(), 11u);
  EXPECT_THAT(seen, testing::IsSupersetOf({"lane 4: log.a=4990@4990", "lane 4: log.a=new@5000",
                                           "lane 4: log.b=other@0"}));
}

TEST_F(ReplayLaneTest, AMirrorSeesAShortVisitToANewTopic) {
  node_.catalog().settings().keys = 1000;
  Subscribe(kAll, Start(At::kState));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4"));
  PublishKey("log.a", "ann", "here");
  PublishKey("log.a", "ann", "");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@0 new", "lane 4: values sent log.a@0",
                                  "lane 4: log.a=here@0", "lane 4: log.a=@1"));
}

TEST_F(ReplayLaneTest, AMirrorSkipsEmptyTopics) {
  node_.catalog().settings().keys = 1000;
  node_.catalog().settings().retain_age = std::chrono::seconds(1);
  for (const char* const payload : {"here", ""}) PublishKey("log.a", "ann", payload);
  node_.Settle();
  node_.node().clock.Advance(std::chrono::seconds(2));
  node_.log().Trim({});
  Subscribe(kAll, Start(At::kState));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4"));
  TellLogsBack(node_.node().node, "");
  EXPECT_THAT(Seen(), IsEmpty());
  PublishKey("log.a", "bob", "here");
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.a@2 new", "lane 4: values sent log.a@2",
                                  "lane 4: log.a=here@2"));
}

TEST_F(ReplayLaneTest, WhatComesAfterTheResultIsNoPartOfTheState) {
  node_.catalog().settings().keys = 1000;
  for (const char* text : {"1", "2"}) PublishKey("log.a", "a", text);
  node_.Settle();
  sink_.set_writable(false);
  Subscribe(kA, Start(At::kState));
  node_.Settle();
  for (const char* text : {"3", "4"}) PublishKey("log.a", "a", text);
  node_.Settle();
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=2@1", "lane 4: values sent log.a@2",
                                  "lane 4: log.a=3@2", "lane 4: log.a=4@3"));
}

TEST_F(ReplayLaneTest, ReadersOfKeysDoNotHearHowManyMessagesAreLost) {
  node_.catalog().settings().retain_messages = 2;
  PublishKey("log.a", "a", "0");
  node_.Settle();
  const Epoch epoch = EpochOf("log.a");
  PublishMany("log.a", 1, 9);
  Subscribe(kA, {.at = At::kResume, .topics = {{"log.a", {epoch, 1}}}}, 1, {.more = {"a"}});
  EXPECT_THAT(Seen(), testing::Contains("lane 4: gap log.a:0@1-8 total=?"));
}

TEST_F(ReplayLaneTest, AStateOfSomeKeys) {
  node_.catalog().settings().keys = 1000;
  for (int i = 0; i < 100; ++i) PublishKey("log.a", std::to_string(i % 10), std::to_string(i));
  node_.Settle();
  Subscribe(kA, Start(At::kState), 1, {.more = {"3", "x"}});
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=93@93", "lane 4: values sent log.a@100"));
}

TEST_F(ReplayLaneTest, ValuesAreThereWhenTheirMessagesAreGone) {
  node_.catalog().settings() = {.replay = ReplayKind::kMemory, .keys = 10, .retain_messages = 1};
  for (const char* text : {"a1", "b1", "a2"}) PublishKey("log.a", {text, 1}, text);
  node_.Settle();
  Subscribe(kAll, Start(At::kState));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=b1@1", "lane 4: log.a=a2@2",
                                  "lane 4: values sent log.a@3"));
}

TEST_F(ReplayLaneTest, AReaderThatRetentionOvertakesGetsAllValuesAgain) {
  node_.catalog().settings() = {.replay = ReplayKind::kMemory, .keys = 10, .retain_messages = 2};
  PublishKey("log.a", "a", "a1");
  node_.Settle();
  Subscribe(kA, Start(At::kState));
  Seen();
  sink_.set_writable(false);
  for (const char* text : {"b1", "b2", "b3", "c1"}) PublishKey("log.a", {text, 1}, text);
  node_.LoseHints();
  PublishKey("log.a", "b", "b4");
  node_.Settle();
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(),
              ElementsAre("lane 4: gap log.a:3@1-4 total=3", "lane 4: attached log.a@0 gapped",
                          "lane 4: log.a=a1@0", "lane 4: log.a=c1@4", "lane 4: log.a=b4@5",
                          "lane 4: values sent log.a@6"));
  // So does one that comes back too late, and for topics that it has not met.
  Connect();
  ReplayStart back = Start(At::kResume);
  back.values = true;
  back.others_from_earliest = true;
  back.topics = {{"log.a", {EpochOf("log.a"), 2}}};
  PublishKey("log.b", "x", "x1");
  PublishKey("log.b", "x", "x2");
  PublishKey("log.b", "y", "y1");
  node_.Settle();
  Subscribe(kAll, back);
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(
                          "subscribed 1 lane 4 gapped", "lane 4: gap log.a:2@2-4 total=2",
                          "lane 4: attached log.a@0 gapped", "lane 4: log.a=a1@0",
                          "lane 4: log.a=c1@4", "lane 4: log.a=b4@5", "lane 4: values sent log.a@6",
                          "lane 4: attached log.b@0 new", "lane 4: log.b=x2@1",
                          "lane 4: log.b=y1@2", "lane 4: values sent log.b@3"));
}

TEST_F(ReplayLaneTest, AReaderThatWasAmongTheValuesGetsTheRestOfThem) {
  node_.catalog().settings() = {.replay = ReplayKind::kMemory, .keys = 10, .retain_messages = 1};
  for (const char* text : {"a1", "b1", "c1", "d1"}) PublishKey("log.a", {text, 1}, text);
  node_.Settle();
  ReplayStart back = Start(At::kResume);
  back.values = true;
  back.topics = {{"log.a", {EpochOf("log.a"), 1}, 4}};
  Subscribe(kA, back, 1);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4 resumed", "lane 4: attached log.a@1 resumed",
                                  "lane 4: log.a=b1@1", "lane 4: log.a=c1@2", "lane 4: log.a=d1@3",
                                  "lane 4: values sent log.a@4"));
  // What was removed since may have gone from the log.
  for (const char* text : {"a", "e1"}) PublishKey("log.a", {text, 1}, text[1] == 0 ? "" : text);
  node_.Settle();
  Seen();
  Subscribe(kA, back, 2);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 2 lane 5 gapped", "lane 5: gap log.a:4@1-5 total=4",
                                  "lane 5: attached log.a@0 gapped", "lane 5: log.a=b1@1",
                                  "lane 5: log.a=c1@2", "lane 5: log.a=d1@3", "lane 5: log.a=e1@5",
                                  "lane 5: values sent log.a@6"));
}

TEST_F(ReplayLaneTest, AReaderOfValuesHearsThatALogIsGone) {
  node_.catalog().settings().keys = 10;
  PublishKey("log.a", "a", "a1");
  node_.Settle();
  ReplayStart back = Start(At::kResume);
  back.values = true;
  back.others_from_earliest = true;
  back.topics = {{"log.a", {EpochOf("log.a"), 1}}, {"log.b", {7, 3}}};
  Subscribe(kAll, back);
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(testing::StartsWith("subscribed 1 lane 4"),
                                                    "lane 4: attached log.a@1 resumed",
                                                    testing::StartsWith("lane 4: gap log.b"),
                                                    "lane 4: attached log.b@0 reset"));
}

TEST_F(ReplayLaneTest, ALogThatIsDeletedAmongItsValuesIsLostFromWhereTheReaderIs) {
  node_.catalog().settings().keys = 10;
  // One read has room for one of them.
  for (const char* key : {"a", "b"}) PublishKey("log.a", key, std::string(200'000, 'x'));
  node_.Settle();
  Subscribe(kA, Start(At::kState));
  node_.node().Settle();
  ASSERT_TRUE(node_.reads.RunOne());
  node_.log().Delete("log.a", {});
  EXPECT_THAT(Seen().back(), testing::StartsWith("lane 4: gap log.a:0@1-"));
}

TEST_F(ReplayLaneTest, ATopicWithoutKeysHasNoState) {
  PublishMany("log.a", 0, 2);
  Subscribe(kA, Start(At::kState), 1);
  Subscribe(kAll, Start(At::kState), 2);
  EXPECT_THAT(Seen(), ElementsAre("refused 1 NO_KEYS", "subscribed 2 lane 5",
                                  "lane 5: attached log.a@0 new", "lane 5: values sent log.a@2"));
  Publish("log.a", "2");
  EXPECT_THAT(Seen(), ElementsAre("lane 5: log.a=2@2"));
  // One that is new has only new messages.
  PublishMany("log.b", 0, 2);
  EXPECT_THAT(Seen(), ElementsAre("lane 5: attached log.b@0 new", "lane 5: log.b=0@0",
                                  "lane 5: log.b=1@1", "lane 5: values sent log.b@2"));
}

TEST_F(ReplayLaneTest, ATopicWithoutKeysGoesOnAfterTheBreakOfAState) {
  PublishMany("log.a", 0, 2);
  ReplayStart back = Start(At::kResume);
  back.values = true;
  back.others_from_earliest = true;
  back.others_after = node_.catalog().committed();
  PublishMany("log.a", 2, 2);
  PublishMany("log.b", 0, 2);
  Subscribe(kAll, back);
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(
                          "subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                          "lane 4: log.a=2@2", "lane 4: log.a=3@3", "lane 4: values sent log.a@4",
                          "lane 4: attached log.b@0 new", "lane 4: log.b=0@0", "lane 4: log.b=1@1",
                          "lane 4: values sent log.b@2"));
}

TEST_F(ReplayLaneTest, RetentionThatOvertakesAStateRemovesNothingMoreWithoutKeys) {
  node_.catalog().settings() = {.replay = ReplayKind::kMemory, .retain_messages = 2};
  PublishMany("log.a", 0, 2);
  Subscribe(kAll, Start(At::kState));
  Seen();
  for (int i = 2; i < 7; ++i) Publish("log.a", std::to_string(i));
  node_.LoseHints();
  Publish("log.a", "7");
  EXPECT_THAT(Seen(), testing::IsSupersetOf({"lane 4: gap log.a:4@2-6 total=4", "lane 4: log.a=6@6",
                                             "lane 4: log.a=7@7"}));
}

TEST_F(ReplayLaneTest, MemoryTakesAStateAndItIsReadAgain) {
  node_.catalog().settings().keys = 1000;
  for (int i = 0; i < 100; ++i) PublishKey("log.a", std::to_string(i % 10), std::to_string(i));
  node_.Settle();
  sink_.set_writable(false);
  Subscribe(kA, Start(At::kState));
  EXPECT_THAT(Seen(), IsEmpty());
  EXPECT_EQ(session_->queued_messages(), 10u);
  session_->ShedHalf();
  EXPECT_EQ(session_->queued_messages(), 0u);
  sink_.set_writable(true);
  session_->Touch();
  const std::vector<std::string> seen = Seen();
  EXPECT_EQ(seen.size(), 13u);
  EXPECT_EQ(seen.at(11), "lane 4: log.a=99@99");
}

TEST_F(ReplayLaneTest, MemoryTakesAStateAndItsEndIsToldAllTheSame) {
  node_.catalog().settings().keys = 1000;
  for (const char* text : {"1", ""}) PublishKey("log.a", "a", text);
  PublishKey("log.b", "b", "1");
  node_.Settle();
  sink_.set_writable(false);
  Subscribe(kAll, Start(At::kState));
  EXPECT_THAT(Seen(), IsEmpty());
  session_->ShedHalf();
  sink_.set_writable(true);
  session_->Touch();
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(
                          "subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                          "lane 4: values sent log.a@2", "lane 4: attached log.b@0 new",
                          "lane 4: log.b=1@0", "lane 4: values sent log.b@1"));
}

TEST_F(ReplayLaneTest, AValueThatChangesWhileTheStateIsReadBelongsToIt) {
  node_.catalog().settings().keys = 1000;
  for (const char* text : {"a1", "b1"}) PublishKey("log.a", {text, 1}, text);
  node_.Settle();
  Subscribe(kA, Start(At::kState));
  PublishKey("log.a", "a", "a2");
  node_.Dispatch();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=b1@1", "lane 4: log.a=a2@2",
                                  "lane 4: values sent log.a@3"));
}

TEST(ReplayMemoryTest, AQueueThatCannotBeGivenUpDoesNotHoldTheBrokerUp) {
  ReplayNode node({.memory_limit = 200'000});
  RecordingSink sink;
  Session session(node.broker().session_host(), sink, {.client_id = "s"});
  const auto publish = [&](std::string_view payload) {
    node.broker().Publish(Message("log.a", payload), Publisher::Trusted());
    node.broker().SendAppends(0, "");
    node.Settle();
  };
  session.SubscribeReplay(1, kA, OverflowPolicy::kDropOldest, {.at = At::kNow});
  node.Settle();
  sink.set_writable(false);
  publish(std::string(40'000, 'x'));
  node.log().Delete("log.a", {});
  node.catalog().RaiseVersion();
  publish("anew");
  node.node().node.memory.ObserveOther(170'000);
  node.Settle();
  EXPECT_EQ(session.queued_messages(), 1u);
  node.node().node.memory.ObserveOther(0);
  sink.set_writable(true);
  session.Touch();
  node.Settle();
  EXPECT_THAT(sink.Take(), testing::Contains("lane 4: log.a=anew@0"));
}

}  // namespace
}  // namespace belfry::core
