// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/mesh.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/cluster/mesh_fixture.h"

namespace belfry::cluster {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::HandDrivenCluster;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Client = HandDrivenCluster::Client;

// ---- routes

TEST_F(MeshTest, AMessageReachesSubscribersOfOtherNodesAndNobodyElse) {
  town_.reactors = 2;
  town_.StartTogether({"a", "b", "c"});
  const auto ben = Subscriber("b", Literal("t"), 1);

  const core::PublishOutcome outcome = node("a").Publish("t", "1", 1);
  town_.Settle();
  EXPECT_EQ(outcome.subscribers, 1u);
  EXPECT_EQ(outcome.nodes, 1u);
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=1"));
  EXPECT_EQ(StatusOf("a", "b").sent, 1u);
  EXPECT_EQ(StatusOf("a", "b").interest, 1u);
  EXPECT_EQ(StatusOf("b", "a").received, 1u);
  EXPECT_EQ(StatusOf("a", "c").sent, 0u);
  // And it is not forwarded again.
  EXPECT_EQ(StatusOf("b", "c").sent, 0u);
}

TEST_F(MeshTest, ANodeWithoutInterestGetsNoByteOfRecords) {
  town_.StartTogether({"a", "b"});
  for (int i = 0; i < 100; ++i) node("a").Publish("t", "to nobody");
  town_.Run(seconds(1));
  EXPECT_EQ(town_.network.records_bytes_sent(HandDrivenCluster::AddressOf("a")), 0u);
}

TEST_F(MeshTest, SubscribersAreCountedEverywhere) {
  town_.StartTogether({"a", "b", "c"});
  const auto one = Subscriber("b", Literal("t"));
  const auto two = Subscriber("b", Literal("t"));
  const auto three = Subscriber("c", Wildcard("*"));
  // Counts alone are told now and then.
  town_.Run(milliseconds(200));
  const core::PublishOutcome outcome = node("a").Publish("t", "1");
  EXPECT_EQ(outcome.subscribers, 3u);
  EXPECT_EQ(outcome.nodes, 2u);
}

TEST_F(MeshTest, AUnsubscribedFilterIsNotRoutedAnyMore) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  ben->session.Unsubscribe(1);
  town_.Settle();
  EXPECT_EQ(node("a").Publish("t", "1").subscribers, 0u);
  EXPECT_EQ(StatusOf("a", "b").interest, 0u);
}

// ---- Subscribed

TEST_F(MeshTest, ASubscriptionIsConfirmedWhenEveryPeerKnowsIt) {
  town_.StartTogether({"a", "b", "c"});
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  town_.Cut("b", "c");
  town_.Settle();
  EXPECT_THAT(ben.sink.Take(), IsEmpty());
  town_.Mend("b", "c");
  town_.Settle();
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1"));
}

TEST_F(MeshTest, ASubscriptionWaitsForADeadPeerOnlyUntilThatIsKnown) {
  town_.StartTogether({"a", "b"});
  town_.Cut("a", "b");
  town_.Cut("b", "a");
  town_.Run(seconds(1));
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  town_.Run(milliseconds(1'500));
  EXPECT_THAT(ben.sink.Take(), IsEmpty());
  // The link is found dead in between, and that does not begin the wait anew.
  town_.Run(milliseconds(1'600));
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1"));
}

TEST_F(MeshTest, ASubscriptionDoesNotWaitForAProcessThatIsGone) {
  town_.StartTogether({"a", "b", "c"});
  town_.Kill("a");
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  town_.Run(milliseconds(500));
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1"));
}

TEST_F(MeshTest, WhatWasPublishedBeforeASubscriptionWasKnownIsNotForIt) {
  town_.StartTogether({"a", "b"});
  const auto ann = Subscriber("b", Literal("t"));
  node("a").Publish("t", "under way");
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  // The acknowledgement overtakes the record.
  for (int i = 0; i < 10; ++i) {
    node("a").Turn();
    node("b").Turn();
    town_.network.Deliver(PeerStream::kControl);
  }
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1"));
  node("a").Publish("t", "after");
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), ElementsAre("t=under way", "t=after"));
  EXPECT_THAT(ben.sink.Take(), ElementsAre("t=after"));
}

// A peer whose control stream is stuck answers PING all the while.
TEST_F(MeshTest, APeerThatDoesNotAcknowledgeIsCutOff) {
  town_.StartTogether({"a", "b"});
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  for (Duration passed{0}; passed < seconds(4); passed += milliseconds(50)) {
    for (const char* id : {"a", "b"}) {
      node(id).core.clock.Advance(milliseconds(50));
      node(id).mesh->Tick();
      node(id).Turn();
    }
    town_.network.Deliver(PeerStream::kRecords);
  }
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1"));
  // It has not heard of the subscription.
  EXPECT_EQ(node("a").Publish("t", "lost").subscribers, 0u);
  // Now it has, late, and connects anew.
  town_.Run(seconds(1));
  EXPECT_EQ(node("a").Publish("t", "1").subscribers, 1u);
  town_.Settle();
  EXPECT_THAT(ben.sink.Take(), ElementsAre(kUnknownGap, "t=1"));
}

TEST_F(MeshTest, APeerThatLearnsOfSomeSubscriptionsLateSendsNoRecordAheadOfTheirGap) {
  town_.StartTogether({"a", "b"});
  Client ben(node("b").core.broker());
  ben.Subscribe(1, Literal("t"));
  node("b").Turn();
  // Node a takes the subscription in, and freezes before it has acknowledged that.
  town_.network.Deliver(PeerStream::kControl);
  for (Duration passed{0}; passed < seconds(4); passed += milliseconds(50)) {
    node("b").core.clock.Advance(milliseconds(50));
    node("b").mesh->Tick();
    node("b").Turn();
  }
  ben.Subscribe(2, Literal("u"));
  node("b").Turn();
  EXPECT_THAT(ben.sink.Take(), ElementsAre("subscribed 1", "subscribed 2"));
  node("a").Publish("t", "1");
  // On the next connection, the record overtakes the acknowledgement.
  for (int step = 0; step < 20; ++step) {
    town_.Tick();
    for (const char* id : {"a", "b"}) node(id).Turn();
    town_.network.Deliver(PeerStream::kRecords);
    node("b").Turn();
    town_.network.Deliver();
  }
  EXPECT_THAT(ben.sink.Take(), ElementsAre(kUnknownGap, "t=1", kUnknownGap));
}

// ---- breaks

TEST_F(MeshTest, AShortBreakLosesNothingAndDoublesNothing) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  node("a").Publish("t", "1");
  town_.Settle();
  // This one is under way when the connection breaks, and the next is sent when there is none.
  node("a").Publish("t", "2");
  node("a").Turn();
  town_.Break("a", "b");
  node("a").Publish("t", "3");
  town_.Run(seconds(1));
  node("a").Publish("t", "4");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=1", "t=2", "t=3", "t=4"));
}

TEST_F(MeshTest, WhatHadComeWithoutItsAcknowledgementIsNotDoubled) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  node("a").Publish("t", "1");
  node("a").Turn();
  town_.network.Deliver();
  EXPECT_THAT(ben->sink.Take(), IsEmpty());
  node("b").Turn();
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=1"));
  EXPECT_EQ(StatusOf("a", "b").unacknowledged, 1u);
  town_.Break("a", "b");
  town_.Run(seconds(1));
  EXPECT_EQ(StatusOf("a", "b").unacknowledged, 0u);
  EXPECT_THAT(ben->sink.Take(), IsEmpty());
}

// Each end has its own opinion of whether the connection stands.
TEST_F(MeshTest, AOneWayCutHealsExactly) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  for (const auto& [from, to] : {std::pair("a", "b"), std::pair("b", "a")}) {
    town_.Cut(from, to);
    for (int i = 0; i < 5; ++i) {
      node("a").Publish("t", std::to_string(i));
      town_.Run(seconds(1));
    }
    town_.Mend(from, to);
    town_.Run(seconds(8));
    EXPECT_THAT(ben->sink.Take(), ElementsAre("t=0", "t=1", "t=2", "t=3", "t=4"));
  }
}

TEST_F(MeshTest, WhatAFullLinkLosesIsToldExactlyToThoseItConcerns) {
  town_.options.queue_bytes = 2000;
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  const auto cat = Subscriber("b", Literal("other"));
  town_.Break("a", "b");
  for (int i = 0; i < 100; ++i) node("a").Publish("t", std::to_string(i));
  node("a").Turn();
  const uint64_t lost = StatusOf("a", "b").lost;
  EXPECT_GT(lost, 50u);
  EXPECT_LE(StatusOf("a", "b").queued_bytes, 2000u);
  town_.Run(seconds(1));
  const std::vector<std::string> events = ben->sink.Take();
  ASSERT_EQ(events.size(), 1 + 100 - lost);
  EXPECT_EQ(events.front(), "gap t:" + std::to_string(lost) + " total=" + std::to_string(lost));
  EXPECT_EQ(events.back(), "t=99");
  EXPECT_THAT(cat->sink.Take(), IsEmpty());
}

// It was confirmed without the peer, which did not route for it meanwhile.
TEST_F(MeshTest, ASubscriptionMadeDuringALongBreakIsToldOfIt) {
  town_.StartTogether({"a", "b"});
  const auto old = Subscriber("b", Literal("t"));
  town_.Cut("a", "b");
  town_.Cut("b", "a");
  town_.Run(seconds(8));
  const auto young = Subscriber("b", Literal("t"));
  node("a").Publish("t", "1");
  town_.Run(seconds(5));
  town_.Mend("a", "b");
  town_.Mend("b", "a");
  town_.Run(seconds(8));
  node("a").Publish("t", "2");
  town_.Settle();
  EXPECT_THAT(old->sink.Take(), ElementsAre("t=1", "t=2"));
  EXPECT_THAT(young->sink.Take(), ElementsAre(kUnknownGap, "t=2"));
}

TEST_F(MeshTest, ALongAbsenceIsToldOnceAndAgainAtTheReturn) {
  town_.StartTogether({"a", "b"});
  const auto old = Subscriber("b", Literal("t"));
  town_.Cut("a", "b");
  town_.Cut("b", "a");
  town_.Run(seconds(10));
  EXPECT_THAT(old->sink.Take(), IsEmpty());
  town_.Run(seconds(30));
  EXPECT_THAT(old->sink.Take(), ElementsAre(kUnknownGap));
  const auto young = Subscriber("b", Literal("t"));
  town_.Run(seconds(60));
  EXPECT_EQ(StatusOf("a", "b").interest, 0u);
  town_.Mend("a", "b");
  town_.Mend("b", "a");
  town_.Run(seconds(8));
  node("a").Publish("t", "1");
  town_.Settle();
  EXPECT_THAT(old->sink.Take(), ElementsAre(kUnknownGap, "t=1"));
  EXPECT_THAT(young->sink.Take(), ElementsAre(kUnknownGap, "t=1"));
  // The next absence is another one.
  town_.Kill("a");
  town_.Run(seconds(40));
  EXPECT_THAT(old->sink.Take(), ElementsAre(kUnknownGap));
}

TEST_F(MeshTest, ANodeThatDiesDuringALongCutCostsASecondGapWhenItEnds) {
  town_.StartTogether({"a", "b"});
  const auto subscriber = Subscriber("b", Literal("t"));
  town_.Cut("a", "b");
  town_.Cut("b", "a");
  town_.Run(seconds(40));
  EXPECT_THAT(subscriber->sink.Take(), ElementsAre(kUnknownGap));
  node("a").Publish("t", "lost");
  town_.Kill("a");
  town_.Mend("a", "b");
  town_.Mend("b", "a");
  town_.Run(seconds(40));
  EXPECT_THAT(subscriber->sink.Take(), ElementsAre(kUnknownGap));
}

TEST_F(MeshTest, AKilledNodeCostsAGapOnlyIfItMayHavePublished) {
  town_.starts_quiet = true;
  town_.StartTogether({"a", "b", "c", "d", "e"});
  const auto subscriber = Subscriber("a", Literal("t"));
  const auto after_kill = [&](const std::string& id) {
    town_.KillProcess(id);
    town_.Mend(id, "a");
    town_.Run(seconds(40));
    return subscriber->sink.Take();
  };
  EXPECT_THAT(after_kill("e"), IsEmpty());
  // The message has not left the node.
  node("d").Publish("t", "lost");
  EXPECT_THAT(after_kill("d"), ElementsAre(kUnknownGap));
  // Nor has the news of it.
  town_.Cut("c", "a");
  node("c").Publish("t", "lost");
  EXPECT_THAT(after_kill("c"), ElementsAre(kUnknownGap));
}

// ---- nodes that stop

// What it had not passed on is gone: nothing else can come of it.
TEST_F(MeshTest, ADeadProcessIsAGapAtOnce) {
  town_.StartTogether({"a", "b", "c"});
  const auto ben = Subscriber("b", Literal("t"));
  node("a").Publish("t", "lost");
  town_.Kill("a");
  town_.Run(seconds(1));
  node("c").Publish("t", "later");
  town_.Start("a");
  town_.Run(seconds(8));
  node("a").Publish("t", "back");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre(kUnknownGap, "t=later", "t=back"));
}

// Its address answers again before anybody has found it gone.
TEST_F(MeshTest, AProcessThatIsBackAtOnceIsAGapBeforeOthersGoOn) {
  town_.StartTogether({"a", "b", "c"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.Kill("a");
  town_.Start("a");
  town_.RunUntil([&] { return StatusOf("b", "a").receiving == LinkState::kSyncing; });
  node("c").Publish("t", "later");
  town_.Run(seconds(8));
  EXPECT_THAT(ben->sink.Take(), ElementsAre(kUnknownGap, "t=later"));
}

TEST_F(MeshTest, ANodeThatDiesAndIsBackIsToldOnce) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.Kill("a");
  town_.Run(seconds(1));
  town_.Start("a");
  // And once more, before it knows what others want.
  town_.RunUntil([&] { return StatusOf("b", "a").receiving == LinkState::kSyncing; });
  town_.Kill("a");
  town_.Start("a");
  town_.Run(seconds(8));
  node("a").Publish("t", "1");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre(kUnknownGap, "t=1"));
}

TEST_F(MeshTest, APlannedStopLosesNothingAndTellsNothing) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  for (int i = 0; i < 3; ++i) node("a").Publish("t", std::to_string(i));
  node("a").Turn();
  node("a").mesh->Stop();
  EXPECT_FALSE(node("a").mesh->stopped());
  town_.Run(milliseconds(100));
  EXPECT_TRUE(node("a").mesh->stopped());
  EXPECT_EQ(StatusOf("b", "a").receiving, LinkState::kLeft);
  EXPECT_EQ(StatusOf("b", "a").sending, LinkState::kLeft);
  town_.Kill("a");

  // Nobody waits for it.
  const auto cat = Subscriber("b", Literal("t"));
  town_.Run(seconds(60));
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=0", "t=1", "t=2"));

  town_.Start("a");
  town_.Run(seconds(8));
  EXPECT_TRUE(node("a").mesh->ready());
  node("a").Publish("t", "3");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=3"));
  EXPECT_THAT(cat->sink.Take(), ElementsAre("t=3"));
}

TEST_F(MeshTest, AStopGoesBackToWhomItOwesRecords) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  node("a").Publish("t", "1");
  node("a").Turn();
  town_.Break("a", "b");
  node("a").mesh->Stop();
  town_.Run(seconds(2));
  EXPECT_TRUE(node("a").mesh->stopped());
  town_.Kill("a");
  town_.Run(seconds(60));
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=1"));
}

// ---- nodes that start

TEST_F(MeshTest, ANodeIsReadyWhenItKnowsEverybody) {
  town_.seeds.clear();
  EXPECT_FALSE(town_.Start("a").mesh->ready());
  node("a").mesh->Tick();
  EXPECT_TRUE(node("a").mesh->ready());
  town_.seeds = {HandDrivenCluster::AddressOf("a")};
  town_.Start("b");
  node("b").mesh->Tick();
  EXPECT_FALSE(node("b").mesh->ready());
  EXPECT_NE(node("b").mesh->waiting_for(), "");
  town_.Run(seconds(1));
  EXPECT_TRUE(node("b").mesh->ready());
  EXPECT_EQ(node("b").mesh->waiting_for(), "");
}

// It takes in messages before it knows what others want: what they miss is told.
TEST_F(MeshTest, ANodeThatOpensTooEarlyOwnsUpToIt) {
  town_.seeds = {HandDrivenCluster::AddressOf("b")};
  town_.StartTogether({"b"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.Cut("a", "b");
  town_.Start("a");
  town_.Run(seconds(11));
  EXPECT_TRUE(node("a").mesh->ready());
  node("a").Publish("t", "1");
  town_.Mend("a", "b");
  town_.Run(seconds(8));
  node("a").Publish("t", "2");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre(kUnknownGap, "t=2"));
}

// The caller gives up, and calls again; the node that is called has both connections for a while.
TEST_F(MeshTest, AnAnswerThatComesLateDoesNoHarm) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.Break("a", "b");
  town_.Cut("b", "a");
  node("a").Publish("t", "1");
  for (int i = 0; i < 4; ++i) {
    town_.Run(milliseconds(2500));
    town_.Mend("b", "a");
    town_.network.Deliver();
    town_.Cut("b", "a");
  }
  town_.Mend("b", "a");
  town_.Run(seconds(8));
  node("a").Publish("t", "2");
  town_.Settle();
  EXPECT_THAT(ben->sink.Take(), ElementsAre("t=1", "t=2"));
}

TEST_F(MeshTest, MoreNodesThanFitMayComeAndGo) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  for (char id = 'c'; id < 'n'; ++id) {
    town_.Start({id});
    town_.Run(seconds(6));
    node({id}).Publish("t", {&id, 1});
    town_.Settle();
    EXPECT_THAT(ben->sink.Take(), Contains("t=" + std::string(1, id)));
    town_.Kill({id});
    town_.Run(seconds(1));
  }
  EXPECT_EQ(node("b").mesh->Peers().size(), 8u);
  // Each of them is told of in the end.
  town_.Run(seconds(40));
  EXPECT_THAT(ben->sink.Take(), Contains(kUnknownGap));
}

// ---- messages that never arrive

// Small frames pass, so each connection comes about, and breaks at the same message.
TEST_F(MeshTest, AMessageThatNeverArrivesHoldsUpOthersForAWhileAlone) {
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.network.LoseLarge(HandDrivenCluster::AddressOf("a"), 1'000);
  node("a").Publish("t", std::string(2'000, 'x'));
  town_.Run(seconds(5));
  node("a").Publish("t", "behind");
  town_.Run(seconds(20));
  EXPECT_THAT(ben->sink.Take(), IsEmpty());
  town_.Run(seconds(20));
  EXPECT_THAT(ben->sink.Take(), ElementsAre("gap t:1 total=1", "t=behind"));
  EXPECT_EQ(StatusOf("a", "b").lost, 1u);
}

// ---- slow peers

TEST_F(MeshTest, ASlowPeerKeepsNobodyWaiting) {
  town_.options.queue_bytes = 100'000;
  town_.options.window_bytes = 50'000;
  town_.StartTogether({"a", "b", "c"});
  const auto ben = Subscriber("b", Literal("t"));
  const auto cat = Subscriber("c", Literal("t"));
  town_.Cut("a", "c");
  const std::string payload(1000, 'x');
  for (int i = 0; i < 1000; ++i) {
    EXPECT_TRUE(node("a").core.broker().intake_open());
    node("a").Publish("t", payload);
    if (i % 20 == 0) town_.Settle();
  }
  town_.Settle();
  EXPECT_EQ(ben->sink.Take().size(), 1000u);
  EXPECT_LE(StatusOf("a", "c").queued_bytes, 100'000u);
  EXPECT_LE(StatusOf("a", "c").unacknowledged, 60u);
  town_.Mend("a", "c");
  town_.Settle();
  const std::vector<std::string> events = cat->sink.Take();
  EXPECT_EQ(StatusOf("a", "c").lost + events.size() - 1, 1000u);
  const std::string lost = std::to_string(StatusOf("a", "c").lost);
  EXPECT_THAT(events, Contains("gap t:" + lost + " total=" + lost));
}

TEST_F(MeshTest, LinksGiveUpTheirPartOfWhatANodeHasTooMuch) {
  town_.memory_limit = 10 << 20;
  town_.StartTogether({"a", "b"});
  const auto ben = Subscriber("b", Literal("t"));
  town_.Break("a", "b");
  const std::string payload(100'000, 'x');
  for (int i = 0; i < 200; ++i) {
    node("a").Publish("t", payload);
    node("a").core.node.memory.ObserveOther(0);
    node("a").Turn();
  }
  EXPECT_LT(StatusOf("a", "b").queued_bytes, 9u << 20);
  EXPECT_GT(StatusOf("a", "b").queued_bytes, 2u << 20);
  town_.Run(seconds(1));
  const std::string lost = std::to_string(StatusOf("a", "b").lost);
  EXPECT_EQ(ben->sink.Take().front(), "gap t:" + lost + " total=" + lost);
}

}  // namespace
}  // namespace belfry::cluster
