// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions that wait until the node's peers know them.
#include "broker/core/node/known_interest.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "broker/core/node_news.h"
#include "broker/core/session/session.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_sink.h"

namespace belfry::core {
namespace {

using test::HandDrivenNode;
using test::Message;
using test::RecordingSink;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr FilterView kLiteralT{FilterKind::kLiteral, "t"};
constexpr FilterView kU{FilterKind::kLiteral, "u"};

class KnownInterestTest : public testing::Test {
 protected:
  KnownInterestTest() : node_({.reactors = 2}) { Open({}); }

  void Open(SessionOptions options) {
    session_.reset();
    ErrorCode refused = ErrorCode::kNone;
    session_ = node_.broker(1).Open(sink_, std::move(options), &refused);
  }
  void Subscribe(uint32_t id, FilterView filter) {
    session_->Subscribe(id, filter, OverflowPolicy::kDropOldest);
  }
  // Peers know all that is wanted now, and nothing younger.
  void PeersKnowAll() { SetKnownInterest(node_.node, node_.interest.version()); }
  void Publish(std::string_view topic, std::string_view payload) {
    ASSERT_TRUE(node_.broker(0).Publish(Message(topic, payload), Publisher::Trusted()).ok());
  }
  std::vector<std::string> Seen() {
    node_.Settle();
    return sink_.Take();
  }

  HandDrivenNode node_;
  RecordingSink sink_;
  std::unique_ptr<Session> session_;
};

TEST_F(KnownInterestTest, ASubscriptionIsToldAndServedOncePeersKnowIt) {
  PeersKnowAll();
  Subscribe(1, kLiteralT);
  Publish("t", "before");
  EXPECT_THAT(Seen(), IsEmpty());
  PeersKnowAll();
  Publish("t", "after");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "t=after"));
}

TEST_F(KnownInterestTest, OthersOfTheSessionGoOnMeanwhile) {
  Subscribe(1, kLiteralT);
  PeersKnowAll();
  Subscribe(2, kU);
  Publish("t", "x");
  session_->Unsubscribe(99);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "removed 99", "t=x"));
  Subscribe(3, kLiteralT);
  const uint64_t knows_two = node_.interest.version() - 1;
  SetKnownInterest(node_.node, knows_two);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 2"));
  PeersKnowAll();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 3"));
}

TEST_F(KnownInterestTest, WhenAPeerAppearsOnlyNewOnesWait) {
  Subscribe(1, kLiteralT);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1"));
  SetKnownInterest(node_.node, 0);
  Subscribe(2, kU);
  Publish("t", "x");
  EXPECT_THAT(Seen(), ElementsAre("t=x"));
  // And it is gone again.
  SetKnownInterest(node_.node, KnownInterest::kEverything);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 2"));
}

TEST_F(KnownInterestTest, WhatEndsWhileItWaitsIsNeverTold) {
  SetKnownInterest(node_.node, 0);
  Subscribe(1, kLiteralT);
  Subscribe(2, kU);
  Subscribe(3, kLiteralT);
  session_->Unsubscribe(2);
  session_->Unsubscribe(3);
  EXPECT_THAT(Seen(), ElementsAre("removed 2", "removed 3"));
  Subscribe(4, kU);
  PeersKnowAll();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "subscribed 4"));
  EXPECT_EQ(node_.interest.size(), 2u);

  SetKnownInterest(node_.node, 0);
  Subscribe(5, kLiteralT);
  session_.reset();
  EXPECT_EQ(node_.interest.size(), 0u);
  PeersKnowAll();
  EXPECT_THAT(Seen(), IsEmpty());
}

TEST_F(KnownInterestTest, AskedForAgainItIsToldOnce) {
  SetKnownInterest(node_.node, 0);
  Subscribe(1, kLiteralT);
  Subscribe(1, kLiteralT);
  Subscribe(1, kU);
  EXPECT_THAT(Seen(), ElementsAre("refused 1 SUBSCRIPTION_ID_IN_USE"));
  PeersKnowAll();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1"));
}

TEST_F(KnownInterestTest, ItWaitsOnWhileItsSessionIsParked) {
  Open({.client_id = "c", .resume_token = "0123456789abcdef"});
  const SessionId id = session_->id();
  SetKnownInterest(node_.node, 0);
  Subscribe(1, kLiteralT);
  Subscribe(2, kU);
  node_.Settle();
  node_.broker(1).Park(std::move(session_));
  EXPECT_EQ(node_.interest.Find("t").subscribers, 0u);
  SetKnownInterest(node_.node, node_.interest.version());
  node_.Settle();
  Publish("t", "while parked");
  node_.Settle();
  session_ = node_.broker(1).Claim(id, 0);
  session_->Attach(sink_, 0, node_.clock.Now());
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "subscribed 2", "t=while parked"));
}

TEST_F(KnownInterestTest, TheReconnectGapFollowsTheFirstResultOfItsLane) {
  Open({.reconnected = true});
  SetKnownInterest(node_.node, 0);
  Subscribe(1, kLiteralT);
  session_->Unsubscribe(99);
  EXPECT_THAT(Seen(), ElementsAre("removed 99"));
  PeersKnowAll();
  Subscribe(2, kU);
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "gap total=?"));
  PeersKnowAll();
  EXPECT_THAT(Seen(), ElementsAre("subscribed 2"));
}

TEST_F(KnownInterestTest, ManyThatBecomeKnownAtOnceJoinInSteps) {
  constexpr uint32_t kMany = 10'000;
  SetKnownInterest(node_.node, 0);
  for (uint32_t i = 0; i < kMany; ++i) Subscribe(i, kLiteralT);
  PeersKnowAll();
  node_.Turn(1);
  const size_t first = sink_.Take().size();
  EXPECT_GT(first, 0u);
  EXPECT_LT(first, kMany);
  EXPECT_EQ(first + Seen().size(), kMany);
}

}  // namespace
}  // namespace belfry::core
