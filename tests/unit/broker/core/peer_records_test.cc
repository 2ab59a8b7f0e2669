// SPDX-License-Identifier: Apache-2.0
//
// What comes from peers: their records, and the news that some were lost.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/node_news.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_sink.h"
#include "tests/unit/broker/core/replay_case.h"

namespace belfry::core {
namespace {

using test::BoundedInbox;
using test::HandDrivenNode;
using test::Message;
using test::RecordingSink;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr FilterView kLiteralT{FilterKind::kLiteral, "t"};
constexpr FilterView kEverything{FilterKind::kWildcard, ">"};
constexpr DestinationId kPeer = 2;

class PeerRecords : public testing::Test {
 protected:
  PeerRecords() : node_({.reactors = 2}) {
    node_.interest.JoinCluster([] {});
    for (size_t i = 0; i < 2; ++i) {
      sessions_.push_back(
          std::make_unique<Session>(node_.broker(i).session_host(), sinks_[i], SessionOptions{}));
    }
  }
  void Subscribe(size_t reactor, uint32_t id, FilterView filter,
                 OverflowPolicy policy = OverflowPolicy::kDropOldest) {
    sessions_[reactor]->Subscribe(id, filter, policy);
  }
  void Receive(std::string_view payload) {
    node_.broker(0).ReceiveFromPeer(Record::Encode(Message("t", payload), {}),
                                    node_.interest.version());
  }
  std::vector<std::string> Seen(size_t reactor) {
    node_.Settle();
    return sinks_[reactor].Take();
  }

  HandDrivenNode node_;
  RecordingSink sinks_[2];
  std::vector<std::unique_ptr<Session>> sessions_;
};

TEST_F(PeerRecords, ReachThisNodeAlone) {
  BoundedInbox peer(100);
  // While the brokers run.
  Subscribe(0, 1, kLiteralT);
  node_.broker(0).Connect(kPeer, peer);
  node_.interest.Set(kLiteralT, kPeer, {.routed = 1, .active = 1});
  Subscribe(1, 1, kEverything);
  Receive("from afar");
  EXPECT_THAT(Seen(0), ElementsAre("subscribed 1", "t=from afar"));
  EXPECT_THAT(Seen(1), ElementsAre("subscribed 1", "t=from afar"));
  EXPECT_EQ(peer.size(), 0u);

  const PublishOutcome outcome =
      node_.broker(0).Publish(Message("t", "from here"), Publisher::Trusted());
  EXPECT_EQ(outcome.subscribers, 3u);
  EXPECT_EQ(outcome.nodes, 2u);
  node_.Settle();
  EXPECT_EQ(peer.size(), 1u);
}

TEST_F(PeerRecords, AreNotForSubscriptionsThatThePeerDidNotKnow) {
  Subscribe(1, 1, kLiteralT);
  const uint64_t known = node_.interest.version();
  Subscribe(1, 2, kLiteralT, OverflowPolicy::kConflate);
  node_.broker(0).ReceiveFromPeer(Record::Encode(Message("t", "old"), {}), known);
  Receive("new");
  EXPECT_THAT(Seen(1), ElementsAre("subscribed 1", "subscribed 2 lane 2", "t=old", "t=new",
                                   "lane 2: t=new"));
}

TEST_F(PeerRecords, LossesStandBetweenThemInEachLaneThatMatches) {
  Subscribe(0, 1, kLiteralT);
  Subscribe(1, 1, kLiteralT);
  Subscribe(1, 2, kEverything);
  Subscribe(1, 3, kEverything, OverflowPolicy::kConflate);
  Subscribe(1, 4, {FilterKind::kLiteral, "u"}, OverflowPolicy::kDropNewest);
  Receive("1");
  Gap gap{GapCause::kPeerLink};
  gap.Add("t", 2);
  gap.Add("v", 3);
  node_.broker(0).LoseFromPeer(gap);
  Receive("4");
  EXPECT_THAT(Seen(0), ElementsAre("subscribed 1", "t=1", "gap t:2 total=2", "t=4"));
  EXPECT_THAT(Seen(1), ElementsAre("subscribed 1", "subscribed 2", "subscribed 3 lane 2",
                                   "subscribed 4 lane 1", "t=1", "lane 2: gap t:2 v:3 total=5",
                                   "lane 2: t=4", "gap t:2 v:3 total=5", "t=4"));
}

TEST_F(PeerRecords, AnUnknownLossConcernsEveryLiveLane) {
  Subscribe(0, 1, kLiteralT);
  Subscribe(1, 1, kLiteralT);
  Subscribe(1, 2, kEverything, OverflowPolicy::kDropNewest);
  node_.Settle();
  sessions_[0]->Unsubscribe(1);
  node_.broker(0).LoseFromPeer(Gap::OfUnknownCount(GapCause::kPeerLink));
  EXPECT_THAT(Seen(0), ElementsAre("subscribed 1", "removed 1"));
  EXPECT_THAT(Seen(1), ElementsAre("subscribed 1", "subscribed 2 lane 1", "gap total=?",
                                   "lane 1: gap total=?"));
}

TEST_F(PeerRecords, AnUnknownLossMayConcernYoungSubscriptionsAlone) {
  Subscribe(0, 1, kLiteralT);
  Subscribe(1, 1, kLiteralT);
  const uint64_t known = node_.interest.version();
  Subscribe(1, 2, kEverything, OverflowPolicy::kDropNewest);
  node_.broker(0).LoseFromPeer(Gap::OfUnknownCount(GapCause::kPeerLink), known);
  EXPECT_THAT(Seen(0), ElementsAre("subscribed 1"));
  EXPECT_THAT(Seen(1), ElementsAre("subscribed 1", "subscribed 2 lane 1", "lane 1: gap total=?"));
}

TEST_F(PeerRecords, ALossWaitsInTheSpillWithTheRecords) {
  HandDrivenNode node({.reactors = 2, .inbox_capacity = 1});
  RecordingSink sink;
  Session session(node.broker(1).session_host(), sink, {});
  session.Subscribe(1, kLiteralT, OverflowPolicy::kDropOldest);
  node.Settle();
  for (const std::string payload : {"1", "2"}) {
    node.broker(0).ReceiveFromPeer(Record::Encode(Message("t", payload), {}),
                                   node.interest.version());
    Gap gap{GapCause::kPeerLink};
    gap.Add("t", 1);
    node.broker(0).LoseFromPeer(gap);
  }
  node.broker(0).EndTurn();
  EXPECT_FALSE(node.broker(0).intake_open());
  node.Settle();
  EXPECT_THAT(sink.Take(),
              ElementsAre("subscribed 1", "t=1", "gap t:1 total=1", "t=2", "gap t:1 total=1"));
}

// ---- replay: a lane never loses what its log still has

class PeerHints : public ReplayCase {
 protected:
  // The log has it, and the hint was lost on the way.
  void PublishUnheard(std::string_view topic, std::string_view payload) {
    Publish(topic, payload);
    node_.LoseHints();
  }
};

TEST_F(PeerHints, AfterALossTheLogIsReadAgain) {
  Subscribe({FilterKind::kLiteral, "log.a"}, Start(ReplayStart::At::kNow));
  Publish("log.a", "1");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                  "lane 4: log.a=1@0"));
  PublishUnheard("log.a", "2");
  EXPECT_THAT(Seen(), IsEmpty());
  Gap gap{GapCause::kPeerLink};
  gap.Add("log.a", 1);
  node_.broker().LoseFromPeer(gap);
  EXPECT_THAT(Seen(), ElementsAre("lane 4: log.a=2@1"));
}

TEST_F(PeerHints, AfterAnUnknownLossTopicsOfWhichNothingWasHeardAreFound) {
  Subscribe({FilterKind::kWildcard, "log.>"}, Start(ReplayStart::At::kNow));
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4"));
  PublishUnheard("log.new", "1");
  EXPECT_THAT(Seen(), IsEmpty());
  node_.broker().LoseFromPeer(Gap::OfUnknownCount(GapCause::kPeerLink));
  EXPECT_THAT(Seen(), ElementsAre("lane 4: attached log.new@0 new", "lane 4: log.new=1@0"));
}

TEST_F(PeerHints, ALiveTopicThatMatchesIsToldInItsLiveLane) {
  Subscribe({FilterKind::kWildcard, ">"}, Start(ReplayStart::At::kNow));
  Gap gap{GapCause::kPeerLink};
  gap.Add("live", 3);
  node_.broker().LoseFromPeer(gap);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "gap live:3 total=3"));
}

TEST_F(PeerHints, AStartIsResolvedWhenPeersKnowTheInterest) {
  Publish("log.a", "1");
  EXPECT_THAT(Seen(), IsEmpty());
  SetKnownInterest(node_.node().node, 0);
  Subscribe({FilterKind::kLiteral, "log.a"}, Start(ReplayStart::At::kNow));
  Subscribe({FilterKind::kLiteral, "live"}, Start(ReplayStart::At::kNow), 2);
  Publish("log.a", "2");
  EXPECT_THAT(Seen(), IsEmpty());
  SetKnownInterest(node_.node().node, node_.node().interest.version());
  node_.node().Settle();
  Publish("log.a", "3");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1 lane 4", "refused 2 NO_REPLAY",
                                  "lane 4: attached log.a@2 new", "lane 4: log.a=3@2"));
}

}  // namespace
}  // namespace belfry::core
