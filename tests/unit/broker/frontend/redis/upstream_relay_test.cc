// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_relay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/support/api_context.h"
#include "tests/support/fake_upstream.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/log_lines.h"
#include "tests/support/recording_sink.h"
#include "tests/support/redis_talk.h"
#include "tests/support/replay_node.h"

namespace belfry::frontend::redis {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr char kAnswer[] = "*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n";

std::string Message(const std::string& channel, const std::string& payload) {
  const auto bulk = [](const std::string& text) {
    return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  };
  return "*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n" + bulk(channel) + bulk(payload);
}

class Relay : public testing::Test {
 protected:
  bool Hears(const std::string& bytes) { return upstream_->user.OnUpstreamBytes(bytes); }
  std::string Problems() const {
    std::vector<std::string> reasons;
    server_.AddProblems(reasons);
    std::string all;
    for (const std::string& reason : reasons) all += reason + "\n";
    return all;
  }

  test::HandDrivenNode node_;
  observability::LogLines lines_;
  observability::Log log_{node_.clock, observability::LogLevel::kInfo,
                          observability::LogFormat::kText, lines_.Writer()};
  UpstreamServer server_{{.address = "127.0.0.1:6400"}, log_, node_.clock};
  test::ApiContext api_{node_};
  RedisContext context_{api_.context};
  test::FakeUpstream* upstream_ = nullptr;
  UpstreamRelay relay_{node_.broker(),
                       server_,
                       {.message_bytes_max = 1 << 20},
                       [this](const UpstreamState& state, Duration pause, Upstream::User& user) {
                         return std::make_unique<test::FakeUpstream>(state, pause, user,
                                                                     &upstream_);
                       }};
};

TEST_F(Relay, WhatTheUpstreamPublishesIsHeardHere) {
  test::RedisTalk client(context_, node_.broker());
  client.Say("subscribe town\r\n");
  EXPECT_EQ(upstream_, nullptr);
  relay_.SetActive(true);
  EXPECT_EQ(upstream_->Take(), "*2|$10|PSUBSCRIBE|$1|*|");
  const std::string bytes = kAnswer + Message("town", "one") + Message("port", "x");
  for (const char c : bytes) ASSERT_TRUE(Hears({c}));
  ASSERT_TRUE(Hears(Message("town", "two") + Message("town", "three")));
  node_.Settle();
  EXPECT_EQ(client.Take(),
            "*3|$7|message|$4|town|$3|one|*3|$7|message|$4|town|$3|two|"
            "*3|$7|message|$4|town|$5|three|");
  EXPECT_EQ(server_.heard(), 4u);
  EXPECT_TRUE(server_.relays());
}

TEST_F(Relay, TellsWhenItHasPublishedWhatTheUpstreamHad) {
  int told = 0;
  const auto wait = [&] { relay_.AwaitMessages([&] { ++told; }); };
  wait();
  EXPECT_EQ(told, 1) << "it does not relay";
  relay_.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer));
  upstream_->Take();
  wait();
  EXPECT_EQ(upstream_->Take(), "*1|$4|PING|");
  wait();
  const std::string pong = "*2\r\n$4\r\npong\r\n$0\r\n\r\n";
  ASSERT_TRUE(Hears(Message("town", "one") + pong));
  EXPECT_EQ(told, 2);
  EXPECT_EQ(upstream_->Take(), "*1|$4|PING|") << "for who came later";
  ASSERT_TRUE(Hears(pong));
  EXPECT_EQ(told, 3);
  wait();
  relay_.SetActive(true);
  relay_.SetActive(true);
  EXPECT_EQ(told, 4) << "nobody waits for an upstream that is silent";
  wait();
  upstream_->user.OnUpstreamLost({UpstreamLoss::Kind::kBroken, "it closed the connection"});
  EXPECT_EQ(told, 5);
}

TEST_F(Relay, ReplacesASilentConnectionUnlessTheUpstreamAnswersNobody) {
  const auto sent_in_twenty_seconds = [this] {
    upstream_->Take();
    for (int tick = 0; tick < 20; ++tick) relay_.SetActive(true);
    return upstream_->Take();
  };
  relay_.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer));
  EXPECT_EQ(sent_in_twenty_seconds(), "*2|$10|PSUBSCRIBE|$1|*|");
  ASSERT_TRUE(Hears(kAnswer));
  server_.NoteLoss({UpstreamLoss::Kind::kAway, "it hangs"});
  EXPECT_EQ(sent_in_twenty_seconds(), "");
}

TEST_F(Relay, ABusyUpstreamAnswersTheIdlePing) {
  relay_.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer));
  for (int tick = 0; tick < 5; ++tick) relay_.SetActive(true);
  int told = 0;
  relay_.AwaitMessages([&] { ++told; });
  ASSERT_TRUE(Hears("-BUSY a script runs\r\n"));
  EXPECT_EQ(told, 0);
  ASSERT_TRUE(Hears("+PONG\r\n"));
  EXPECT_EQ(told, 1);
}

TEST_F(Relay, ANodeThatIsRefusedMakesWayForAWhile) {
  relay_.SetActive(true);
  ASSERT_TRUE(Hears("-NOPERM no channels\r\n"));
  relay_.SetActive(false);
  EXPECT_TRUE(server_.IsAway());
  node_.clock.Advance(std::chrono::minutes(1));
  EXPECT_FALSE(server_.IsAway());
}

TEST_F(Relay, ABreakShowsUntilItIsOver) {
  relay_.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer));
  EXPECT_EQ(Problems(), "");
  upstream_->user.OnUpstreamLost({UpstreamLoss::Kind::kBroken, "it closed the connection"});
  EXPECT_EQ(Problems(), "messages from redis.upstream are not relayed: it closed the connection\n");
  EXPECT_FALSE(server_.relays());
  EXPECT_GT(upstream_->pause, Duration(0));
  ASSERT_TRUE(Hears(kAnswer));
  EXPECT_EQ(Problems(), "");
  EXPECT_EQ(lines_.Count("are not relayed"), 1u);
  EXPECT_EQ(lines_.Count("client-output-buffer-limit"), 1u) << "the same server";
}

TEST_F(Relay, AUserWhoMayNotSubscribeThereIsNamed) {
  relay_.SetActive(true);
  ASSERT_TRUE(Hears("-NOPERM no access\r\n"));
  EXPECT_EQ(Problems(),
            "messages from redis.upstream are not relayed: PSUBSCRIBE: NOPERM no access; its user "
            "needs all channels: ACL SETUSER NAME allchannels\n");
}

TEST_F(Relay, AMessageThatIsTooLongIsCountedAndTheNextOneComes) {
  test::RedisTalk client(context_, node_.broker());
  client.Say("subscribe town\r\n");
  relay_.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer + Message(std::string(600, 'x'), "one") + Message("town", "two")));
  node_.Settle();
  EXPECT_EQ(client.Take(), "*3|$7|message|$4|town|$3|two|");
  EXPECT_EQ(server_.unheard(), 1u);
}

TEST_F(Relay, AMessageLargerThanTheNodeTakesIsSkippedAndTheNextOneComes) {
  test::RedisTalk client(context_, node_.broker());
  client.Say("subscribe town\r\n");
  relay_.SetActive(true);
  const std::string bytes =
      kAnswer + Message("town", std::string(2 << 20, 'x')) + Message("town", "two");
  constexpr size_t kPiece = 100'000;
  for (size_t at = 0; at < bytes.size(); at += kPiece) {
    ASSERT_TRUE(Hears(bytes.substr(at, kPiece)));
  }
  ASSERT_TRUE(Hears(Message("town", std::string(2 << 20, 'x')) + Message("town", "three")));
  node_.Settle();
  EXPECT_EQ(client.Take(), "*3|$7|message|$4|town|$3|two|*3|$7|message|$4|town|$5|three|");
  EXPECT_EQ(server_.unheard(), 2u);
  EXPECT_TRUE(server_.relays());
}

TEST_F(Relay, AMessageThatALogRejectsIsAGapForLiveSubscribers) {
  test::ReplayNode node;
  UpstreamRelay relay(node.broker(), server_, {},
                      [this](const UpstreamState& state, Duration pause, Upstream::User& user) {
                        return std::make_unique<test::FakeUpstream>(state, pause, user, &upstream_);
                      });
  relay.SetActive(true);
  ASSERT_TRUE(Hears(kAnswer));
  test::RecordingSink sink;
  const auto session = node.broker().OpenInternal(sink, {});
  session->Subscribe(1, {FilterKind::kLiteral, "log.a"}, core::OverflowPolicy::kDropOldest);
  // Nothing commits meanwhile, so the log's queue fills up.
  const std::string payload(1 << 20, 'x');
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Hears(Message("log.other", payload)));
  ASSERT_TRUE(Hears(Message("log.a", payload + payload)));
  node.Settle();
  EXPECT_THAT(sink.Take(), ElementsAre("subscribed 1", "gap log.a:1 total=1"));
}

// A relay that subscribes on demand, and a subscriber that records its messages and gaps.
class RelayGaps : public testing::Test {
 protected:
  void SetUp() override {
    relay_.SetActive(true);
    Hear(std::string(kAnswer) + kPong);
    Subscribe("town");
    Hear(kPong);
    ASSERT_THAT(Events(), ElementsAre("subscribed 1"));
    upstream_->Take();
  }
  void Hear(const std::string& bytes) { ASSERT_TRUE(upstream_->user.OnUpstreamBytes(bytes)); }
  void Subscribe(std::string_view topic) {
    session_->Subscribe(++last_id_, {FilterKind::kLiteral, topic},
                        core::OverflowPolicy::kDropOldest);
    node_.Settle();
  }
  std::vector<std::string> Events() {
    node_.Settle();
    return sink_.Take();
  }

  static constexpr char kPong[] = "*2\r\n$4\r\npong\r\n$0\r\n\r\n";
  static constexpr char kGap[] = "gap total=?";
  test::HandDrivenNode node_;
  observability::LogLines lines_;
  observability::Log log_{node_.clock, observability::LogLevel::kInfo,
                          observability::LogFormat::kText, lines_.Writer()};
  UpstreamServer server_{{.address = "127.0.0.1:6400"}, log_, node_.clock};
  test::FakeUpstream* upstream_ = nullptr;
  UpstreamRelay relay_{
      node_.broker(),
      server_,
      {.stored = [] { return std::vector<Filter>(); }, .other_relay_works = [] { return true; }},
      [this](const UpstreamState& state, Duration pause, Upstream::User& user) {
        return std::make_unique<test::FakeUpstream>(state, pause, user, &upstream_);
      }};
  test::RecordingSink sink_;
  const std::unique_ptr<core::Session> session_ = node_.broker().OpenInternal(sink_, {});
  uint32_t last_id_ = 0;
};

std::string TownMessage(char payload) {
  return std::string("*3\r\n$7\r\nmessage\r\n$4\r\ntown\r\n$1\r\n") + payload + "\r\n";
}

std::string PongAfterRefusals(char count) {
  return std::string("*2\r\n$4\r\npong\r\n$1\r\n") + count + "\r\n";
}

TEST_F(RelayGaps, ABreakIsAGapBeforeTheNextMessage) {
  Hear(TownMessage('1'));
  upstream_->user.OnUpstreamLost({UpstreamLoss::Kind::kBroken, "it closed the connection"});
  Hear(kAnswer + Message("town", "3"));
  EXPECT_THAT(Events(), ElementsAre("town=1", kGap, "town=3"));
}

// Redis sends such a message to the connection that a client names in CLIENT TRACKING REDIRECT.
TEST_F(RelayGaps, AMessageWhosePayloadIsNoStringIsRejectedAndTheNextOneComes) {
  Hear("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n");
  Hear(TownMessage('1'));
  Hear("*3\r\n$7\r\nmessage\r\n$4\r\ntown\r\n$-1\r\n" + TownMessage('3'));
  EXPECT_THAT(Events(), ElementsAre("town=1", "gap town:1 total=1", "town=3"));
  EXPECT_EQ(server_.unheard(), 2u);
}

TEST_F(RelayGaps, AMalformedLengthAffectsOnlyItsOwnMessage) {
  Hear("*3\r\n$7\r\nmessage\r\n$4\r\ntown\r\n$1\r0\r\n0123456789\r\n" + TownMessage('2'));
  EXPECT_THAT(Events(), ElementsAre("gap town:1 total=1", "town=2"));
}

TEST_F(RelayGaps, AChannelNameOverTheLimitIsAGapIfAFilterMatches) {
  session_->Subscribe(2, {FilterKind::kGlob, "x*"}, core::OverflowPolicy::kDropOldest);
  node_.Settle();
  Hear(kPong);
  ASSERT_THAT(Events(), ElementsAre("subscribed 2"));
  const std::string name(600, 'x');
  for (const size_t payload_bytes : {1, 9 << 20}) {
    Hear(Message(name, std::string(payload_bytes, '1')));
    EXPECT_THAT(Events(), ElementsAre("gap " + name + ":1 total=1"));
  }
  Hear(Message(std::string(100'000, 'x'), "1"));
  EXPECT_THAT(Events(), ElementsAre(kGap));
  Hear(Message(std::string(100'000, 'y'), "1"));
  EXPECT_THAT(Events(), IsEmpty());
  // The limit of a frame is reached within the name.
  Hear(Message(std::string(10 << 20, 'x'), "1").substr(0, 9 << 20));
  EXPECT_THAT(Events(), ElementsAre(kGap));
}

TEST_F(RelayGaps, AnEmptyPayloadIsRelayed) {
  Hear("*3\r\n$7\r\nmessage\r\n$4\r\ntown\r\n$0\r\n\r\n");
  EXPECT_THAT(Events(), ElementsAre("town="));
}

TEST_F(RelayGaps, ARelayThatLeavesReadsItsBacklogFirst) {
  relay_.SetActive(false);
  ASSERT_NE(upstream_, nullptr);
  EXPECT_EQ(upstream_->Take(), "*1|$4|PING|");
  for (const char payload : {'1', '2', '3'}) {
    node_.clock.Advance(std::chrono::seconds(1));
    node_.Settle();
    ASSERT_FALSE(relay_.FinishLeaving());
    Hear(TownMessage(payload));
  }
  Hear(kPong);
  EXPECT_THAT(Events(), ElementsAre("town=1", "town=2", "town=3"));
  EXPECT_EQ(upstream_, nullptr);
}

TEST_F(RelayGaps, ARelayThatLeavesASilentConnectionReportsAGap) {
  relay_.SetActive(false);
  node_.clock.Advance(std::chrono::seconds(3));
  node_.Settle();
  EXPECT_TRUE(relay_.FinishLeaving());
  EXPECT_THAT(Events(), Contains(kGap));
}

TEST_F(RelayGaps, ARelayThatLeavesABrokenConnectionReportsAGap) {
  relay_.SetActive(false);
  ASSERT_NE(upstream_, nullptr);
  upstream_->user.OnUpstreamLost({UpstreamLoss::Kind::kBroken, "it closed the connection"});
  EXPECT_THAT(Events(), ElementsAre(kGap));
  EXPECT_EQ(upstream_, nullptr);
}

TEST_F(RelayGaps, ASubscriptionThatAStalledUpstreamLackedIsAGap) {
  Subscribe("port");
  relay_.SetActive(true);
  relay_.SetActive(true);
  EXPECT_THAT(Events(), ElementsAre("subscribed 2"));
  Hear(kPong);
  EXPECT_THAT(Events(), ElementsAre(kGap));
}

TEST_F(RelayGaps, TheLastGapOfAStallComesAfterTheUpstreamHasAllSubscriptions) {
  Subscribe("port");
  relay_.SetActive(true);
  relay_.SetActive(true);
  Subscribe("hill");
  EXPECT_THAT(Events(), testing::UnorderedElementsAre("subscribed 2", "subscribed 3"));
  EXPECT_EQ(upstream_->Take(), "*2|$9|SUBSCRIBE|$4|port|*1|$4|PING|*2|$9|SUBSCRIBE|$4|hill|");
  Hear(kPong);
  EXPECT_THAT(Events(), ElementsAre(kGap));
  EXPECT_EQ(upstream_->Take(), "*1|$4|PING|");
  Hear(kPong);
  EXPECT_THAT(Events(), ElementsAre(kGap));
  EXPECT_EQ(upstream_->Take(), "");
}

TEST_F(RelayGaps, AStallWithoutNewSubscriptionsIsNoGap) {
  relay_.AwaitMessages([] {});
  relay_.SetActive(true);
  relay_.SetActive(true);
  Hear(kPong);
  EXPECT_THAT(Events(), IsEmpty());
}

TEST_F(RelayGaps, ABusyReplyEndsAStall) {
  session_->Unsubscribe(1);
  Events();
  relay_.SetActive(true);
  relay_.SetActive(true);
  Hear("-BUSY a script runs\r\n-BUSY a script runs\r\n");
  relay_.SetActive(true);
  Hear(kAnswer + PongAfterRefusals('2') + PongAfterRefusals('2'));
  Events();
  Subscribe("port");
  EXPECT_THAT(Events(), IsEmpty()) << "the subscription waits for the upstream again";
  Hear(PongAfterRefusals('2'));
  EXPECT_THAT(Events(), ElementsAre("subscribed 2"));
}

TEST_F(RelayGaps, ASubscriptionThatABusyUpstreamRefusedIsAGap) {
  Subscribe("port");
  Hear("-BUSY a script runs\r\n-BUSY a script runs\r\n");
  EXPECT_THAT(Events(), ElementsAre("subscribed 2"));
  relay_.SetActive(true);
  Hear(kAnswer + PongAfterRefusals('2'));
  EXPECT_THAT(Events(), ElementsAre(kGap));
}

TEST_F(RelayGaps, RepliesToRequestsFromBeforeARefusalConfirmNothing) {
  Subscribe("port");
  upstream_->Take();
  Hear("-BUSY a script runs\r\n");
  EXPECT_EQ(upstream_->Take(), "*2|$10|PSUBSCRIBE|$1|*|*2|$4|PING|$1|1|");
  EXPECT_THAT(Events(), ElementsAre("subscribed 2"));
  Hear(std::string(kPong) + kAnswer);
  EXPECT_THAT(Events(), ElementsAre(kGap));
  EXPECT_EQ(upstream_->Take(), "");
  Hear(PongAfterRefusals('1'));
  EXPECT_THAT(upstream_->Take(), testing::StartsWith("*1|$11|UNSUBSCRIBE|"));
}

TEST_F(RelayGaps, TheGapDoesNotWaitForAnUpstreamThatRefusesPing) {
  Subscribe("port");
  Hear("-MISCONF cannot save\r\n");
  upstream_->Take();
  EXPECT_THAT(Events(), ElementsAre("subscribed 2"));
  Hear(kAnswer + std::string("-MISCONF cannot save\r\n"));
  EXPECT_THAT(Events(), ElementsAre(kGap));
  EXPECT_EQ(upstream_->Take(), "") << "the next attempt waits a second";
}

TEST_F(RelayGaps, AnUnknownCommandIsNotTriedAgain) {
  Subscribe("port");
  upstream_->Take();
  Hear("-ERR unknown command 'SUBSCRIBE'\r\n" + std::string(kPong) + kAnswer);
  relay_.SetActive(true);
  EXPECT_EQ(upstream_->Take(), "*2|$10|PSUBSCRIBE|$1|*|");
  EXPECT_TRUE(server_.relays());
}

TEST_F(RelayGaps, AUserWhoLosesThePermissionToSubscribeIsAProblemUntilItReturns) {
  constexpr char kForbidden[] = "-NOPERM no access\r\n";
  Subscribe("port");
  Hear(std::string(kForbidden) + kForbidden);
  EXPECT_TRUE(server_.relays()) << "these may be the replies to SUBSCRIBE and PING";
  relay_.SetActive(true);
  Hear(kForbidden);
  EXPECT_FALSE(server_.relays());
  Events();
  relay_.SetActive(true);
  Hear(kAnswer);
  EXPECT_TRUE(server_.relays());
  EXPECT_THAT(Events(), ElementsAre(kGap));
}

}  // namespace
}  // namespace belfry::frontend::redis
