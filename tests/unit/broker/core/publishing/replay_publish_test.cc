// SPDX-License-Identifier: Apache-2.0
//
// Publishes that wait for a log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/broker/core/replay_case.h"

namespace belfry::core {
namespace {

using test::Message;
using test::RecordingSink;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr FilterView kPublishedLog = {FilterKind::kLiteral, "log.a"};

using ReplayPublishTest = ReplayCase;

TEST_F(ReplayPublishTest, APublishSettlesWhenItIsCommitted) {
  publisher_.Publish(Message("log.a", "x"), ++sequence_);
  publisher_.EndPublishBatch();
  node_.node().Settle();
  EXPECT_THAT(publisher_sink_.Take(), IsEmpty());
  node_.Settle();
  EXPECT_THAT(publisher_sink_.Take(), ElementsAre("ok_through 1"));
}

TEST_F(ReplayPublishTest, ALivePublishBehindOneThatWaitsIsToldAlone) {
  wire::PublishView live = Message("live", "x");
  live.ack = 1;
  publisher_.Publish(Message("log.a", "x"), ++sequence_);
  publisher_.Publish(live, ++sequence_);
  publisher_.EndPublishBatch();
  node_.node().Settle();
  EXPECT_THAT(publisher_sink_.Take(), ElementsAre("ok_through 0", "outcome 2 OK subscribers=0"));
  node_.Settle();
  EXPECT_THAT(publisher_sink_.Take(), ElementsAre("ok_through 2"));
}

TEST_F(ReplayPublishTest, AnOutcomeTellsThePosition) {
  Publish("log.a", "0");
  wire::PublishView asked = Message("log.a", "1");
  asked.want_outcome = true;
  PublishOutcome told;
  class Sink final : public AppendWaiter {
   public:
    void OnSettled(const SettledAppend& settled) override {
      outcome = OutcomeOf(settled, settled.parts.front(), 0);
    }
    PublishOutcome outcome;
  } waiter;
  const uint64_t number = node_.broker().AddWaiter(waiter);
  EXPECT_TRUE(node_.broker().Publish(asked, Publisher::Trusted(), 7).pending);
  node_.broker().SendAppends(number, "");
  node_.Settle();
  EXPECT_EQ(waiter.outcome.sequence, 7u);
  EXPECT_EQ(waiter.outcome.position, (Position{EpochOf("log.a"), 1}));
  // Nothing of it would survive.
  EXPECT_FALSE(waiter.outcome.stored);
}

TEST_F(ReplayPublishTest, ALiveSubscriptionGetsPositions) {
  session_->Subscribe(1, kPublishedLog, OverflowPolicy::kDropOldest);
  Publish("log.a", "x");
  EXPECT_THAT(Seen(), ElementsAre("subscribed 1", "log.a=x@0"));
}

TEST_F(ReplayPublishTest, ARetryInANewSessionKeepsItsOffset) {
  Publish("log.a", "x");
  node_.Settle();
  publisher_sink_.Take();
  RecordingSink sink;
  Session again(node_.broker().session_host(), sink, {.client_id = "again"});
  ASSERT_TRUE(again.TakeProducer("0123456789abcdef"));
  wire::PublishView retry = Message("log.a", "x");
  retry.ack = 2;
  again.Publish(retry, 1);
  again.EndPublishBatch();
  node_.Settle();
  EXPECT_THAT(sink.Take(), ElementsAre("ok_through 1"));
  EXPECT_EQ(node_.log().Find("log.a")->head(), 1u);
}

}  // namespace
}  // namespace belfry::core
