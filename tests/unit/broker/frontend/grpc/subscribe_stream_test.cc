// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/subscribe_stream.h"

#include <gtest/gtest.h>

#include "broker/frontend/grpc/publish_call.h"
#include "tests/support/api_context.h"
#include "tests/support/fake_call.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::frontend::grpc {
namespace {

class PlainCallsTest : public testing::Test {
 protected:
  PlainCallsTest() : reactor_(0, node_.clock), call_(reactor_) {
  }

  std::vector<v1::SubscribeResponse> Received() {
    node_.Settle();
    return call_.Take<v1::SubscribeResponse>();
  }

  test::HandDrivenNode node_;
  reactor::Reactor reactor_;
  test::FakeCall call_;
  test::ApiContext api_{node_};
  ServiceContext context_{api_.context};
};

v1::SubscribeRequest RequestFor(const std::vector<std::string>& texts) {
  v1::SubscribeRequest request;
  for (const std::string& text : texts) {
    v1::Filter* filter = request.add_filters();
    filter->set_kind(v1::FILTER_KIND_WILDCARD);
    filter->set_text(text);
  }
  return request;
}

TEST_F(PlainCallsTest, EveryFilterIsAnsweredAndAMessageComesOnce) {
  SubscribeStream stream(context_, RequestFor({"a.*", "a.>", "bad>"}), call_);
  node_.broker().Publish(test::Message("a.b", "x"), core::Publisher::Trusted());
  const auto responses = Received();
  ASSERT_EQ(responses.size(), 4u);
  EXPECT_EQ(responses[0].subscribed().verdict(), v1::VERDICT_NEW);
  EXPECT_EQ(responses[1].subscribed().id(), 1u);
  EXPECT_EQ(responses[2].subscribed().verdict(), v1::VERDICT_REFUSED);
  EXPECT_EQ(responses[3].batch().messages_size(), 1);
  EXPECT_FALSE(call_.status());
  stream.OnClosed(Status());
  EXPECT_EQ(node_.interest.size(), 0u);
}

TEST_F(PlainCallsTest, HeartbeatsComeToWhoAsksForThem) {
  SubscribeStream old_client(context_, RequestFor({"a"}), call_);
  test::FakeCall call(reactor_);
  v1::SubscribeRequest request = RequestFor({"a"});
  request.set_heartbeat_ms(5000);
  SubscribeStream stream(context_, request, call);
  EXPECT_EQ(Received().size(), 1u);
  call.TakeMessages();
  // Many intervals: its own silence says nothing of the client.
  for (int second = 1; second <= 60; ++second) {
    node_.clock.Advance(std::chrono::seconds(1));
    node_.broker().Tick();
    const auto responses = call.Take<v1::SubscribeResponse>();
    ASSERT_EQ(responses.size(), second % 5 == 0 ? 1u : 0u) << second;
    for (const auto& response : responses) EXPECT_TRUE(response.has_heartbeat());
  }
  EXPECT_FALSE(call.status());
  EXPECT_TRUE(Received().empty());
  stream.OnClosed(Status());
  old_client.OnClosed(Status());
}

TEST_F(PlainCallsTest, AReconnectBeginsWithAGapOfUnknownSize) {
  v1::SubscribeRequest request = RequestFor({"a", "b"});
  request.set_reconnected(true);
  SubscribeStream stream(context_, request, call_);
  node_.broker().Publish(test::Message("a", "x"), core::Publisher::Trusted());
  const auto responses = Received();
  ASSERT_EQ(responses.size(), 4u);
  EXPECT_TRUE(responses[0].has_subscribed());
  EXPECT_TRUE(responses[1].has_subscribed());
  EXPECT_EQ(responses[2].gap().cause(), v1::GAP_CAUSE_RECONNECT);
  EXPECT_FALSE(responses[2].gap().count_known());
  EXPECT_TRUE(responses[3].has_batch());
  stream.OnClosed(Status());
}

TEST_F(PlainCallsTest, NoticesComeToWhoAsksForThem) {
  SubscribeStream old_client(context_, RequestFor({"a"}), call_);
  Received();
  old_client.SendNotice(ErrorCode::kOwnerAway, 4);
  EXPECT_TRUE(Received().empty());
  v1::SubscribeRequest request = RequestFor({"a"});
  request.set_notices(true);
  SubscribeStream stream(context_, request, call_);
  Received();
  stream.SendNotice(ErrorCode::kOwnerAway, 4);
  const auto responses = Received();
  ASSERT_EQ(responses.size(), 1u);
  EXPECT_EQ(responses[0].notice().error().code(), static_cast<uint32_t>(ErrorCode::kOwnerAway));
  EXPECT_EQ(responses[0].notice().lane(), 4u);
  stream.OnClosed(Status());
  old_client.OnClosed(Status());
}

TEST_F(PlainCallsTest, WithoutAFilterThatWorksTheCallEnds) {
  SubscribeStream stream(context_, RequestFor({"bad>"}), call_);
  EXPECT_EQ(Received().size(), 1u);
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(call_.status()->code(), StatusCode::kInvalidArgument);
  stream.OnClosed(Status());
}

TEST_F(PlainCallsTest, WithoutAnyFilterTheCallEnds) {
  SubscribeStream stream(context_, v1::SubscribeRequest(), call_);
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(call_.status()->code(), StatusCode::kInvalidArgument);
  stream.OnClosed(Status());
}

TEST_F(PlainCallsTest, AStoppingNodeEndsIt) {
  SubscribeStream stream(context_, RequestFor({"a"}), call_);
  Received();
  node_.broker().GoAway(ErrorCode::kShuttingDown, Duration(0));
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(call_.status()->code(), StatusCode::kUnavailable);
  stream.OnClosed(Status());
}

TEST_F(PlainCallsTest, PublishAnswersEachMessageInOrder) {
  PublishCall publish(context_, call_);
  v1::PublishRequest request;
  request.set_first_sequence(10);
  request.add_messages()->set_topic("a");
  request.add_messages()->set_topic("$no");
  publish.OnMessage(request.SerializeAsString());
  publish.OnHalfClose();
  const auto responses = call_.Take<v1::PublishResponse>();
  ASSERT_EQ(responses.size(), 1u);
  ASSERT_EQ(responses[0].outcomes_size(), 2);
  EXPECT_EQ(responses[0].outcomes(0).sequence(), 10u);
  EXPECT_EQ(responses[0].outcomes(0).outcome(), v1::OUTCOME_OK);
  EXPECT_EQ(responses[0].outcomes(1).outcome(), v1::OUTCOME_FAILED);
  EXPECT_TRUE(call_.status()->ok());
}

TEST_F(PlainCallsTest, AGroupInARequestTakesNothingIn) {
  PublishCall publish(context_, call_);
  v1::PublishRequest request;
  request.add_messages()->set_topic("a");
  // Field 9 as a group: generated code would pass over it.
  publish.OnMessage(request.SerializeAsString() + "\x4b\x4c");
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(node_.broker().counters().messages_in.value(), 0u);
}

TEST_F(PlainCallsTest, ACallMayNotHoldMillionsOfMessages) {
  PublishCall publish(context_, call_);
  v1::PublishRequest request;
  for (int i = 0; i < 10'001; ++i) request.add_messages();
  publish.OnMessage(request.SerializeAsString());
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(call_.status()->code(), StatusCode::kInvalidArgument);
}

TEST_F(PlainCallsTest, AMalformedPublishTakesNothingIn) {
  PublishCall publish(context_, call_);
  v1::PublishRequest request;
  request.add_messages()->set_topic("a");
  publish.OnMessage(request.SerializeAsString() + "\xff");
  ASSERT_TRUE(call_.status());
  EXPECT_EQ(call_.status()->code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(node_.broker().counters().messages_in.value(), 0u);
  publish.OnHalfClose();
  EXPECT_TRUE(call_.TakeMessages().empty());
}

}  // namespace
}  // namespace belfry::frontend::grpc
