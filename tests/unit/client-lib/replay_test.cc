// SPDX-License-Identifier: Apache-2.0
//
// Replay subscriptions: what the broker is asked for, and what the handler gets, across sessions.
#include <gtest/gtest.h>

#include "tests/unit/client-lib/held_executor.h"
#include "tests/unit/client-lib/replay_harness.h"

namespace belfry::client {
namespace {

TEST(Replay, AStartGoesOutAsItIs) {
  ReplayHarness harness;
  harness.Connect();
  const auto asked = [&](Start start) {
    const Subscription made =
        harness.core->Subscribe(Literal("a"), nullptr, ReplayLog().options(std::move(start)));
    harness.transport().FinishWrites();
    return harness.LastSubscribe().start();
  };
  EXPECT_TRUE(asked(Start::Now()).now());
  EXPECT_TRUE(asked(Start::Earliest()).earliest());
  EXPECT_EQ(asked(Start::Last(5)).last_n(), 5u);
  EXPECT_EQ(asked(Start::AtOffset(0)).offset(), 0u);
  EXPECT_TRUE(asked(Start::AtOffset(0)).has_offset());
  const Start::Time time{std::chrono::microseconds(1'700'000'000'000'001)};
  EXPECT_EQ(asked(Start::AtTime(time)).time_unix_us(), 1'700'000'000'000'001);
  EXPECT_EQ(asked(Start::AtTime(time)).age_us(), 0u);
  // The broker goes by its own clock.
  const v1::Start age = asked(Start::Age(std::chrono::hours(1)));
  EXPECT_GE(age.age_us(), 3'600'000'000u);
  EXPECT_GT(age.time_unix_us(), 0);
  const v1::Start endless = asked(Start::Age(std::chrono::hours::max()));
  EXPECT_GE(endless.age_us(), 50ULL * 365 * 24 * 3'600'000'000);
  EXPECT_LT(endless.time_unix_us(), age.time_unix_us());
}

TEST(Replay, EarliestIsWhatItWasWhenItWasAccepted) {
  ReplayHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made =
      harness.core->Subscribe(Wildcard(">"), log.handler(), log.options(Start::Earliest()));
  harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW, kReplayLane, 42);
  // No topic has come yet. One that comes during the break may lose something in it, too.
  harness.Reconnect();
  const v1::Resume resume = harness.LastSubscribe().start().resume();
  EXPECT_TRUE(resume.others_from_earliest());
  ASSERT_EQ(resume.others_after_size(), 1);
  EXPECT_EQ(resume.others_after(0).sequence(), 42u);
}

TEST(Replay, ALiveSubscriptionSeesPositions) {
  ReplayHarness harness;
  ReplayLog log;
  harness.Connect();
  SubscribeOptions live = log.options(Start::Now());
  live.start.reset();
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), live);
  EXPECT_FALSE(harness.LastSubscribe().has_start());
  harness.ConfirmLast();
  harness.Replay("a", 3, 5, kEpoch, 0);
  EXPECT_EQ(log.Take(), (Lines{"confirmed", "a@3", "a@4"}));
}

TEST(Replay, EachReplaySubscriptionIsTheBrokersToo) {
  ReplayHarness harness;
  ReplayLog first;
  ReplayLog second;
  harness.Connect();
  const Subscription a =
      harness.core->Subscribe(Literal("a"), first.handler(), first.options(Start::Earliest()));
  const uint32_t first_id = harness.LastSubscribe().id();
  harness.transport().FinishWrites();
  const Subscription b =
      harness.core->Subscribe(Literal("a"), second.handler(), second.options(Start::Earliest()));
  const uint32_t second_id = harness.LastSubscribe().id();
  EXPECT_NE(first_id, second_id);
  harness.Result(first_id, v1::VERDICT_NEW, 4);
  harness.Result(second_id, v1::VERDICT_NEW, 5);
  harness.Attach("a", 0, v1::VERDICT_NEW, kEpoch, 4);
  harness.Replay("a", 0, 2, kEpoch, 4);
  EXPECT_EQ(first.Take(), (Lines{"confirmed", "verdict new", "attached a new 7:0", "a@0", "a@1"}));
  EXPECT_EQ(second.Take(), (Lines{"confirmed", "verdict new"}));
}

TEST(Replay, ANewSessionGoesOnBehindWhatCame) {
  ReplayHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made =
      harness.core->Subscribe(Wildcard(">"), log.handler(), log.options(Start::Now()));
  harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW, kReplayLane, 42);
  harness.Attach("a", 10);
  harness.Attach("b", 3);
  harness.Replay("a", 10, 12);
  harness.Reconnect();
  const v1::Subscribe again = harness.LastSubscribe();
  EXPECT_EQ(ReplayHarness::Asked(again), (Lines{"a 7:12", "b 7:3"}));
  EXPECT_FALSE(again.start().resume().others_from_earliest());
  ASSERT_EQ(again.start().resume().others_after_size(), 1);
  EXPECT_EQ(again.start().resume().others_after(0).sequence(), 42u);
  log.Take();
  harness.Result(again.id(), v1::VERDICT_RESUMED);
  harness.Attach("a", 12, v1::VERDICT_RESUMED);
  harness.Replay("a", 12, 13);
  EXPECT_EQ(log.Take(), (Lines{"verdict resumed", "attached a resumed 7:12", "a@12"}));
}

TEST(Replay, OthersAreReadFromTheBeginningUnlessItWasNow) {
  ReplayHarness harness;
  ReplayLog log;
  const Subscription made = harness.Reads(Wildcard(">"), log, Start::Last(1));
  harness.Attach("a", 9);
  harness.Reconnect();
  EXPECT_TRUE(harness.LastSubscribe().start().resume().others_from_earliest());
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), (Lines{"a 7:9"}));
}

TEST(Replay, TheLastOnesAreFoundOnceIfTheyWereAllThereWere) {
  for (const bool all : {false, true}) {
    ReplayHarness harness;
    ReplayLog log;
    harness.Connect();
    const Subscription made =
        harness.core->Subscribe(Literal("a"), log.handler(), log.options(Start::Last(1)));
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW, kReplayLane, 1, false, all);
    harness.Reconnect();
    const v1::Start again = harness.LastSubscribe().start();
    EXPECT_EQ(again.resume().others_from_earliest(), all) << "more may have come during the break";
    EXPECT_EQ(again.last_n(), all ? 0u : 1u) << "not all that is in the log";
    log.Take();
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW);
    EXPECT_EQ(log.Take(), all ? Lines{"verdict new"} : (Lines{"verdict new", "gap1"}));
  }
}

TEST(Replay, BeforeItIsAcceptedTheStartIsTheSame) {
  ReplayHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made =
      harness.core->Subscribe(Literal("a"), log.handler(), log.options(Start::AtOffset(5)));
  harness.Reconnect();
  EXPECT_EQ(harness.LastSubscribe().start().offset(), 5u);
}

TEST(Replay, AResumedSessionNeedsNothing) {
  ReplayHarness harness;
  ReplayLog log;
  const Subscription made = harness.Reads(Literal("a"), log);
  harness.Attach("a", 0);
  v1::ServerFrame welcome = ClientHarness::WelcomeFrame();
  welcome.mutable_welcome()->set_resumed(true);
  harness.Reconnect(welcome);
  EXPECT_FALSE(harness.transport().last().has_subscribe());
  harness.Replay("a", 0, 1);
  EXPECT_EQ(log.Take().back(), "a@0");
}

TEST(Replay, WhatWaitsIsHandedOverAndNotAskedForAgain) {
  HeldTasks held;
  ClientOptions options;
  options.executor = held.executor;
  ReplayHarness harness(options);
  ReplayLog log;
  const Subscription made = harness.Reads(Literal("a"), log);
  harness.Attach("a", 0);
  harness.Replay("a", 0, 3);
  EXPECT_EQ(made.positions().topics.at("a"), (Position{kEpoch, 0})) << "nothing is handled";
  harness.Reconnect();
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), Lines{"a 7:3"});
  held->RunAll();
  EXPECT_EQ(log.Take(),
            (Lines{"confirmed", "verdict new", "attached a new 7:0", "a@0", "a@1", "a@2"}));
  EXPECT_EQ(made.positions().topics.at("a"), (Position{kEpoch, 3}));
}

TEST(Replay, RepeatedOffsetsAreDroppedAndHolesAreTold) {
  ReplayHarness harness;
  ReplayLog log;
  const Subscription made = harness.Reads(Literal("a"), log);
  harness.Attach("a", 0);
  harness.Replay("a", 0, 2);
  log.Take();
  harness.Replay("a", 1, 3);
  EXPECT_EQ(log.Take(), Lines{"a@2"});
  harness.Replay("a", 5, 6);
  EXPECT_EQ(log.Take(), (Lines{"gap0 a 7:3-5", "a@5"}));
  harness.Replay("a", 0, 1, kEpoch + 1);
  EXPECT_EQ(log.Take(), (Lines{"gap5 a 7:6-0", "a@0"}));
}

TEST(Replay, RetentionAndResetAreToldAndGoneOnBehind) {
  ReplayHarness harness;
  ReplayLog log;
  const Subscription made = harness.Reads(Literal("a"), log);
  harness.Attach("a", 0);
  harness.Replay("a", 0, 1);
  log.Take();
  harness.ReplayGap(v1::GAP_CAUSE_RETENTION, "a", 1, 5);
  EXPECT_EQ(made.positions().topics.at("a"), (Position{kEpoch, 5}));
  harness.Replay("a", 5, 6);
  EXPECT_EQ(log.Take(), (Lines{"gap3 a 7:1-5", "a@5"}));
  harness.ReplayGap(v1::GAP_CAUSE_TOPIC_RESET, "a", 6, 0);
  harness.Attach("a", 0, v1::VERDICT_RESET, kEpoch + 1);
  EXPECT_EQ(made.positions().topics.at("a"), (Position{kEpoch + 1, 0}));
  harness.Replay("a", 0, 1, kEpoch + 1);
  EXPECT_EQ(log.Take(), (Lines{"gap5 a 7:6-0", "attached a reset 8:0", "a@0"}));
  harness.Reconnect();
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), Lines{"a 8:1"});
}

TEST(Replay, WhatStandsBehindAnAttachedTopicStaysBehindIt) {
  HeldTasks held;
  ClientOptions options;
  options.executor = held.executor;
  ReplayHarness harness(std::move(options));
  ReplayLog log;
  const Subscription made = harness.Reads(Literal("a"), log);
  // The log loses more of its beginning while nobody handles anything.
  harness.ReplayGap(v1::GAP_CAUSE_RETENTION, "a", 1, 5);
  harness.Attach("a", 5, v1::VERDICT_GAPPED);
  harness.ReplayGap(v1::GAP_CAUSE_RETENTION, "a", 5, 8);
  harness.Replay("a", 8, 9);
  held->RunAll();
  EXPECT_EQ(log.Take(), (Lines{"confirmed", "verdict new", "gap3 a 7:1-5", "attached a gapped 7:5",
                               "gap3 a 7:5-8", "a@8"}));
}

TEST(Replay, AFullQueueGivesTheLaneUpAndReadsTheRestLater) {
  HeldTasks held;
  ClientOptions client;
  client.executor = held.executor;
  ReplayHarness harness(client);
  ReplayLog log;
  harness.Connect();
  SubscribeOptions options = log.options(Start::Earliest());
  options.queue_messages_max = 4;
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), options);
  const uint32_t id = harness.LastSubscribe().id();
  harness.Result(id);
  held->RunAll();
  harness.Attach("a", 0);
  held->RunAll();
  log.Take();
  harness.Replay("a", 0, 9);
  ASSERT_TRUE(harness.transport().last().has_unsubscribe());
  EXPECT_EQ(harness.transport().last().unsubscribe().ids(0), id);
  harness.transport().FinishWrites();
  harness.Replay("a", 9, 12);  // under way, and passed over
  EXPECT_EQ(made.queued(), 4u);
  EXPECT_EQ(made.dropped(), 0u);
  held->RunAll();
  EXPECT_EQ(log.Take(), (Lines{"a@0", "a@1", "a@2", "a@3"}));
  const v1::Subscribe again = harness.LastSubscribe();
  EXPECT_NE(again.id(), id);
  EXPECT_EQ(ReplayHarness::Asked(again), Lines{"a 7:4"});
  harness.Result(again.id(), v1::VERDICT_RESUMED, 5);
  harness.Attach("a", 4, v1::VERDICT_RESUMED, kEpoch, 5);
  harness.Replay("a", 4, 8, kEpoch, 5);
  held->RunAll();
  EXPECT_EQ(log.Take(), (Lines{"a@4", "a@5", "a@6", "a@7"})) << "and no word of it";
}

TEST(Replay, ANewSessionWhileTheLaneIsGivenUp) {
  HeldTasks held;
  ClientOptions client;
  client.executor = held.executor;
  ReplayHarness harness(client);
  ReplayLog log;
  harness.Connect();
  SubscribeOptions options = log.options(Start::Earliest());
  options.queue_messages_max = 2;
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), options);
  harness.Result(harness.LastSubscribe().id());
  held->RunAll();
  harness.Replay("a", 0, 5);
  harness.Reconnect();
  EXPECT_FALSE(harness.transport().last().has_subscribe()) << "there is no room for anything";
  held->RunAll();
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), Lines{"a 7:2"});
  harness.Result(harness.LastSubscribe().id(), v1::VERDICT_RESUMED);
  harness.Replay("a", 2, 4);
  held->RunAll();
  EXPECT_EQ(log.Take(),
            (Lines{"confirmed", "verdict new", "a@0", "a@1", "verdict resumed", "a@2", "a@3"}));
}

TEST(Replay, EndedWhileTheLaneIsGivenUpItStaysEnded) {
  HeldTasks held;
  ClientOptions client;
  client.executor = held.executor;
  ReplayHarness harness(client);
  ReplayLog log;
  harness.Connect();
  SubscribeOptions options = log.options(Start::Earliest());
  options.queue_messages_max = 2;
  Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), options);
  harness.Result(harness.LastSubscribe().id());
  held->RunAll();
  harness.Replay("a", 0, 5);
  harness.transport().FinishWrites();
  made.Unsubscribe();
  held->RunAll();
  EXPECT_FALSE(harness.transport().last().has_subscribe());
  EXPECT_EQ(harness.core->stats().broker_subscriptions, 0u);
}

TEST(Replay, KeysThatChangeWhileTheLaneIsGivenUpCountWhenThereIsRoom) {
  HeldTasks held;
  ClientOptions client;
  client.executor = held.executor;
  ReplayHarness harness(client);
  ReplayLog log;
  harness.Connect();
  SubscribeOptions options = log.options(Start::Earliest());
  options.queue_messages_max = 2;
  options.keys = std::vector<std::string>{""};
  Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), options);
  harness.Result(harness.LastSubscribe().id());
  held->RunAll();
  harness.Replay("a", 0, 5);
  harness.transport().FinishWrites();
  EXPECT_TRUE(made.SetKeys({"b"}).ok());
  EXPECT_FALSE(harness.transport().last().has_subscribe()) << "there is no room for anything";
  held->RunAll();
  const v1::Subscribe again = harness.LastSubscribe();
  EXPECT_EQ(ReplayHarness::Asked(again), Lines{"a 7:2"});
  ASSERT_EQ(again.keys_size(), 1);
  EXPECT_EQ(again.keys(0), "b");
}

TEST(Replay, LiveTopicsOfAPatternComeInTheLiveLane) {
  ReplayHarness harness;
  ReplayLog log;
  ReplayLog live;
  const Subscription made = harness.Reads(Wildcard(">"), log);
  SubscribeOptions options = live.options(Start::Now());
  options.start.reset();
  const Subscription other = harness.core->Subscribe(Wildcard(">"), live.handler(), options);
  harness.ConfirmLast();
  log.Take();
  live.Take();
  harness.Deliver("news", "1");
  harness.Replay("a", 0, 1, kEpoch, 0);
  harness.Replay("a", 0, 1);
  EXPECT_EQ(log.Take(), (Lines{"news=1", "a@0"})) << "once, from its own lane";
  EXPECT_EQ(live.Take(), (Lines{"news=1", "a@0"}));
}

TEST(Replay, ABreakIsToldOnlyIfThereWereLiveMessages) {
  ReplayHarness harness;
  ReplayLog log;
  const Subscription made = harness.Reads(Wildcard(">"), log);
  harness.Reconnect();
  harness.Result(harness.LastSubscribe().id(), v1::VERDICT_RESUMED);
  log.Take();
  harness.SayGap(v1::GAP_CAUSE_RECONNECT);
  EXPECT_EQ(log.Take(), Lines{});
  harness.Deliver("news", "1");
  harness.Reconnect();
  harness.Result(harness.LastSubscribe().id(), v1::VERDICT_RESUMED);
  harness.SayGap(v1::GAP_CAUSE_RECONNECT);
  EXPECT_EQ(log.Take(), (Lines{"news=1", "verdict resumed", "gap1"}));
}

TEST(Replay, ABreakIsToldIfTheBrokerSaysThatLiveTopicsMatch) {
  for (const bool after_the_break : {false, true}) {
    ReplayHarness harness;
    ReplayLog log;
    harness.Connect();
    const Subscription made =
        harness.core->Subscribe(Wildcard(">"), log.handler(), log.options(Start::Now()));
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW, kReplayLane, 1, !after_the_break);
    harness.Reconnect();
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_RESUMED, kReplayLane, 1,
                   after_the_break);
    log.Take();
    harness.SayGap(v1::GAP_CAUSE_RECONNECT);
    EXPECT_EQ(log.Take(), Lines{"gap1"}) << after_the_break;
  }
}

TEST(Replay, ABreakThatIsToldBeforeTheResultWaitsForIt) {
  for (const bool live_too : {false, true}) {
    ReplayHarness harness;
    ReplayLog log;
    const Subscription made = harness.Reads(Wildcard(">"), log);
    harness.Reconnect();
    log.Take();
    harness.SayGap(v1::GAP_CAUSE_RECONNECT);
    EXPECT_EQ(log.Take(), Lines{});
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_RESUMED, kReplayLane, 1, live_too);
    EXPECT_EQ(log.Take(), live_too ? (Lines{"verdict resumed", "gap1"}) : Lines{"verdict resumed"});
  }
}

TEST(Replay, WrongStartsAreRefusedAtOnce) {
  ReplayHarness harness;
  harness.Connect();
  ReplayLog log;
  const Subscription offset =
      harness.core->Subscribe(Wildcard(">"), log.handler(), log.options(Start::AtOffset(1)));
  EXPECT_EQ(offset.error().code, Error::kBadStart);
  SubscribeOptions named = log.options(Start::Now());
  named.name = "n";
  const Subscription storeless = harness.core->Subscribe(Literal("a"), log.handler(), named);
  EXPECT_EQ(storeless.error().code, Error::kInvalidOption);
  EXPECT_NE(storeless.error().text.find("position_store"), std::string::npos);
  EXPECT_EQ(harness.core->stats().subscriptions, 0u);
}

TEST(Replay, ParallelHandlersKeepPositionsByTopic) {
  HeldTasks held;
  ClientOptions client;
  client.executor = held.executor;
  ReplayHarness harness(client);
  ReplayLog log;
  harness.Connect();
  SubscribeOptions options = log.options(Start::Earliest());
  options.concurrency = 3;
  const Subscription made = harness.core->Subscribe(Wildcard(">"), log.handler(), options);
  harness.Result(harness.LastSubscribe().id());
  held->RunAll();
  for (const char* topic : {"a", "b", "c", "d"}) {
    harness.Attach(topic, 0);
    harness.Replay(topic, 0, 2);
  }
  held->RunOne();
  const Positions some = made.positions();
  held->RunAll();
  const Positions all = made.positions();
  uint64_t handled = 0;
  for (const auto& [topic, next] : some.topics) handled += next.offset;
  EXPECT_GT(handled, 0u);
  EXPECT_LT(handled, 8u);
  for (const auto& [topic, next] : all.topics) EXPECT_EQ(next.offset, 2u) << topic;
}

TEST(Replay, AHandlerThatThrowsHasHadItsMessage) {
  ReplayHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made = harness.core->Subscribe(
      Literal("a"), [](const Message&) { throw 1; }, log.options(Start::Earliest()));
  harness.Result(harness.LastSubscribe().id());
  harness.Attach("a", 0);
  harness.Replay("a", 0, 2);
  EXPECT_EQ(made.positions().topics.at("a").offset, 2u);
}

}  // namespace
}  // namespace belfry::client
