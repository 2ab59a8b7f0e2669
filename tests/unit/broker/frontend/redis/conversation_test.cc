// SPDX-License-Identifier: Apache-2.0
//
// What needs a node whose turns are taken by hand. That replies are redis-server's own is held by
// tests/integration/redis_difference_test.py.
#include "broker/frontend/redis/conversation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "broker/core/node_news.h"
#include "tests/support/api_context.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/log_lines.h"
#include "tests/support/redis_talk.h"
#include "tests/support/some_users.h"

namespace belfry::frontend::redis {
namespace {

using testing::HasSubstr;

using Client = test::RedisTalk;

class ConversationTest : public testing::Test {
 protected:
  std::unique_ptr<Client> Connect() { return std::make_unique<Client>(context_, node_.broker()); }

  test::HandDrivenNode node_;
  test::ApiContext api_{node_};
  observability::LogLines& lines_ = api_.lines;
  RedisContext context_{api_.context};
};

TEST_F(ConversationTest, AMessageComesOnceForEachSubscription) {
  const auto client = Connect();
  EXPECT_EQ(client->Say("subscribe a\r\n"), "*3|$9|subscribe|$1|a|:1|");
  client->Say("psubscribe a* *\r\n");
  const auto other = Connect();
  EXPECT_EQ(other->Say("publish a 1\r\n"), ":3|");
  node_.Settle();
  const std::string heard = client->Take();
  EXPECT_THAT(heard, testing::StartsWith("*3|$7|message|$1|a|$1|1|"));
  EXPECT_THAT(heard, HasSubstr("*4|$8|pmessage|$2|a*|$1|a|$1|1|"));
  EXPECT_THAT(heard, HasSubstr("*4|$8|pmessage|$1|*|$1|a|$1|1|"));
}

TEST_F(ConversationTest, WhoPublishesToItselfHearsItBeforeTheReply) {
  const auto client = Connect();
  client->Say("hello 3\r\nsubscribe a\r\n");
  EXPECT_EQ(client->Say("publish a 1\r\n"), ">3|$7|message|$1|a|$1|1|:1|");
}

TEST_F(ConversationTest, NothingStandsBetweenTheRepliesOfATransaction) {
  const auto client = Connect();
  client->Say("hello 3\r\nsubscribe a\r\n");
  EXPECT_EQ(client->Say("multi\r\npublish a 1\r\nping\r\nexec\r\n"),
            "+OK|+QUEUED|+QUEUED|*2|:1|+PONG|>3|$7|message|$1|a|$1|1|");
}

TEST_F(ConversationTest, ASubscriptionIsToldWhenPeersKnowItAndHoldsUpNoCommand) {
  node_.interest.JoinCluster([] {});
  SetKnownInterest(node_.node, 1);
  const auto client = Connect();
  const auto other = Connect();
  EXPECT_EQ(client->Say("subscribe a\r\nsubscribe a\r\nping\r\n"), "");
  EXPECT_EQ(other->Say("publish a early\r\n"), ":1|");
  SetKnownInterest(node_.node, node_.interest.version());
  node_.Settle();
  EXPECT_EQ(client->Take(),
            "*3|$9|subscribe|$1|a|:1|*3|$9|subscribe|$1|a|:1|*2|$4|pong|$0||"
            "*3|$7|message|$1|a|$5|early|");
  other->Say("publish a 1\r\n");
  node_.Settle();
  EXPECT_EQ(client->Take(), "*3|$7|message|$1|a|$1|1|");
}

TEST_F(ConversationTest, CountedMessagesFollowAConfirmationThatWaitsForTheUpstream) {
  SetRelayedInterest(node_.node, 0);
  const auto client = Connect();
  const auto other = Connect();
  client->Say("hello 3\r\n");
  EXPECT_EQ(other->Say("publish a 0\r\n"), ":0|");
  client->Say("psubscribe a*\r\nssubscribe a\r\n");
  EXPECT_EQ(other->Say("publish a 1\r\nspublish a 2\r\n"), ":1|:1|");
  node_.Settle();
  EXPECT_EQ(client->Take(), "");
  SetRelayedInterest(node_.node, node_.interest.version());
  node_.Settle();
  EXPECT_EQ(client->Take(),
            ">3|$10|psubscribe|$2|a*|:1|>3|$10|ssubscribe|$1|a|:1|"
            ">4|$8|pmessage|$2|a*|$1|a|$1|1|>3|$8|smessage|$1|a|$1|2|");
}

TEST_F(ConversationTest, ACountedMessageComesBeforeAnEarlyUnsubscribe) {
  SetRelayedInterest(node_.node, 0);
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  EXPECT_EQ(Connect()->Say("publish a 1\r\n"), ":1|");
  EXPECT_EQ(client->Say("unsubscribe a\r\n"),
            "*3|$9|subscribe|$1|a|:1|*3|$7|message|$1|a|$1|1|*3|$11|unsubscribe|$1|a|:0|");
}

TEST_F(ConversationTest, AClientThatLosesItsPermissionBeforeTheConfirmationIsCut) {
  test::SomeUsers users(api_);
  SetRelayedInterest(node_.node, 0);
  const auto client = Connect();
  client->Say("hello 3 auth chat chat\r\nsubscribe rooms.1\r\n");
  EXPECT_THAT(client->Say("auth guest guest\r\nunsubscribe\r\n"), testing::StartsWith("-NOPERM"));
  EXPECT_TRUE(client->conversation.ending());
}

TEST_F(ConversationTest, WhoLeavesBeforeItIsInIsToldBoth) {
  node_.interest.JoinCluster([] {});
  SetKnownInterest(node_.node, 1);
  const auto client = Connect();
  EXPECT_EQ(client->Say("subscribe a\r\nunsubscribe a\r\n"),
            "*3|$9|subscribe|$1|a|:1|*3|$11|unsubscribe|$1|a|:0|");
  SetKnownInterest(node_.node, node_.interest.version());
  node_.Settle();
  EXPECT_EQ(client->Take(), "");
  EXPECT_EQ(node_.interest.size(), 0u);
}

TEST_F(ConversationTest, WhoHasQuitIsNotCountedAnyMore) {
  const auto client = Connect();
  const auto other = Connect();
  client->Say("subscribe a\r\n");
  other->Say("publish a 1\r\n");
  EXPECT_EQ(client->Say("quit\r\n"), "*3|$7|message|$1|a|$1|1|+OK|");
  EXPECT_EQ(other->Say("pubsub numsub a\r\n"), "*2|$1|a|:0|");
}

TEST_F(ConversationTest, CountsOfAllNodesHoldUpNoCommand) {
  const auto client = Connect();
  const auto other = Connect();
  client->asks = true;
  EXPECT_EQ(client->Say("pubsub numsub a b\r\npubsub channels\r\nping\r\n"), "");
  other->Say("subscribe a\r\n");
  client->conversation.OnCounts();
  EXPECT_EQ(client->Take(), "*4|$1|a|:1|$1|b|:0|");
  client->conversation.OnCounts();
  EXPECT_EQ(client->Take(), "*1|$1|a|+PONG|");
}

TEST_F(ConversationTest, WhoQuitsOrIsSentAwayGetsWhatItHasAskedFor) {
  const auto client = Connect();
  client->asks = true;
  EXPECT_EQ(client->Say("pubsub numsub a\r\nquit\r\n"), "");
  client->conversation.OnCounts();
  EXPECT_EQ(client->Take(), "*2|$1|a|:0|+OK|");
  EXPECT_TRUE(client->conversation.ending());
  const auto other = Connect();
  other->asks = true;
  EXPECT_EQ(other->Say("pubsub numsub a\r\n"), "");
  other->conversation.GoAway();
  other->conversation.OnCounts();
  EXPECT_EQ(other->Take(), "*2|$1|a|:0|");
}

TEST_F(ConversationTest, RepliesThatAreToComeAreBounded) {
  const auto client = Connect();
  client->asks = true;
  int asked = 0;
  for (; client->conversation.reading() && asked < 1'000'000; ++asked) {
    client->conversation.OnInput("pubsub numpat\r\n");
  }
  EXPECT_LT(asked, 100'000);
  for (int i = 0; i < asked; ++i) client->conversation.OnCounts();
  EXPECT_TRUE(client->conversation.reading());
}

TEST_F(ConversationTest, AClientThatDoesNotReadItsRepliesIsNotReadAnyMore) {
  const auto client = Connect();
  const std::string word(100'000, 'x');
  int asked = 0;
  for (; client->conversation.reading() && asked < 1000; ++asked) {
    client->conversation.OnInput("echo " + word.substr(0, 60'000) + "\r\n");
  }
  EXPECT_GT(asked, 100);
  EXPECT_LT(asked, 200);
  client->Take();
  EXPECT_TRUE(client->conversation.reading());
}

TEST_F(ConversationTest, CommandsWaitUntilTheRepliesBeforeThemAreRead) {
  const auto client = Connect();
  const std::string echo = "echo " + std::string(10'000, 'x') + "\r\n";
  constexpr size_t kEchoes = 3000;
  std::string all;
  for (size_t i = 0; i < kEchoes; ++i) all += echo;
  client->conversation.OnInput(all);
  EXPECT_FALSE(client->conversation.reading());
  EXPECT_LT(client->output.size(), size_t{9} << 20);
  size_t heard = client->TakeBytes().size();
  for (int i = 0; i < 10; ++i) {
    client->conversation.Continue();
    heard += client->TakeBytes().size();
  }
  EXPECT_EQ(heard, kEchoes * (std::string("$10000\r\n\r\n").size() + 10'000));
}

TEST_F(ConversationTest, WhoHearsAMessageByThousandsOfPatternsIsCutBeforeTheMemoryIsFull) {
  context_.queue_bytes = 1 << 20;
  const auto client = Connect();
  for (char a = 'a'; a <= 'z'; ++a) {
    for (char b = 'A'; b <= 'Z'; ++b) client->Say(std::string("psubscribe [t") + a + b + "]*\r\n");
  }
  const auto other = Connect();
  for (int i = 0; i < 3; ++i) other->Say("publish town " + std::string(60'000, 'x') + "\r\n");
  EXPECT_FALSE(client->leave_by.has_value());
  node_.Settle();
  EXPECT_TRUE(client->leave_by.has_value());
  EXPECT_LT(client->output.size(), size_t{65} << 20);
  node_.broker().EndAllSessions(ErrorCode::kShuttingDown);
  EXPECT_EQ(node_.broker().counters().sessions_cut.value(), 1u);
}

TEST_F(ConversationTest, ASlowClientHearsWhatWasSaidBeforeItUnsubscribed) {
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  const auto other = Connect();
  constexpr size_t kMessages = 1000;
  for (size_t i = 0; i < kMessages; ++i) {
    other->Say("publish a " + std::string(1000, 'x') + "\r\n");
    node_.Settle();
  }
  const std::string heard = client->Say("unsubscribe a\r\n");
  EXPECT_GT(heard.size(), kMessages * 1000);
  EXPECT_THAT(heard, testing::EndsWith("xxx|*3|$11|unsubscribe|$1|a|:0|"));
}

// As redis-server, which has no bound in time or number.
TEST_F(ConversationTest, ABusyClientIsNotCutForTheAgeOrTheNumberOfItsMessages) {
  node_.broker().set_lane_bounds({.messages_max = 10, .age_max = std::chrono::seconds(10)});
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  const auto other = Connect();
  constexpr size_t kMessages = 700;
  const std::string publish = "publish a " + std::string(10'000, 'x') + "\r\n";
  for (size_t i = 0; i < kMessages; ++i) {
    other->Say(publish);
    node_.Settle();
  }
  node_.clock.Advance(std::chrono::hours(1));
  node_.broker().Tick();
  node_.Settle();
  size_t heard = 0;
  for (size_t last = 1; last != 0; heard += last) {
    last = client->TakeBytes().size();
    node_.Settle();
  }
  EXPECT_GT(heard, kMessages * 10'000);
  EXPECT_FALSE(client->leave_by.has_value());
}

TEST_F(ConversationTest, TheLogNamesTheBoundThatCutAClient) {
  context_.queue_bytes = 1 << 20;
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  // A reload gives all sessions the bounds of others.
  node_.broker().set_lane_bounds({.messages_max = 10});
  client->conversation.TakeLaneBounds();
  const auto other = Connect();
  const std::string publish = "publish a " + std::string(10'000, 'x') + "\r\n";
  const auto publish_bytes = [&](size_t bytes) {
    for (size_t sent = 0; sent < bytes; sent += 10'000) {
      other->Say(publish);
      node_.Settle();
    }
  };
  publish_bytes(1'000'000);
  EXPECT_FALSE(client->leave_by.has_value());
  publish_bytes(1'000'000);
  EXPECT_TRUE(client->leave_by.has_value());
  EXPECT_EQ(lines_.Count("slow.redis_queue_bytes = 1048576"), 1u);
}

TEST_F(ConversationTest, WhatAClientIsRefusedStandsInTheLogOnce) {
  const auto client = Connect();
  client->Say("client setname laravel\r\n");
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(client->Say("EVAL \"return 1\" 0\r\n"), HasSubstr("unknown command 'EVAL'"));
    EXPECT_THAT(client->Say("*3\r\n$7\r\npublish\r\n$1\r\na\r\n$1048577\r\n" +
                            std::string(1'048'577, 'x') + "\r\n"),
                HasSubstr("1048577 bytes long, and limits.payload_bytes = 1048576"));
  }
  EXPECT_EQ(lines_.Count("command=eval client=laravel"), 1u);
  EXPECT_EQ(lines_.Count("scripts"), 1u);
  EXPECT_EQ(lines_.Count("command=publish client=laravel"), 1u);
  // What clients ask every server for.
  client->Say("client maint_notifications on\r\n");
  EXPECT_EQ(lines_.All().size(), 2u);
  EXPECT_EQ(client->part.unknown_commands.value(), 4u);
}

TEST_F(ConversationTest, ARequestThatIsTooLargeStandsInTheLog) {
  context_.request_bytes_max = 1000;
  const auto client = Connect();
  EXPECT_THAT(client->Say("*3\r\n$7\r\npublish\r\n$1\r\na\r\n$1001\r\n"),
              HasSubstr("invalid bulk length"));
  EXPECT_EQ(lines_.Count("limits.frame_bytes = 1000"), 1u);
}

TEST_F(ConversationTest, StrangersDoNotWriteIntoTheLog) {
  context_.is_password = [](std::string_view) { return false; };
  const auto client = Connect();
  EXPECT_THAT(client->Say("get a\r\n"), HasSubstr("unknown command"));
  EXPECT_TRUE(lines_.All().empty());
}

TEST_F(ConversationTest, APasswordIsCheckedElsewhereAndTheNextCommandWaits) {
  test::SomeUsers users(api_);
  const auto client = Connect();
  EXPECT_THAT(client->Say("publish rooms.1 x\r\n"), HasSubstr("-NOAUTH"));
  EXPECT_EQ(client->Say("auth chat secret\r\npublish rooms.1 x\r\n"), "");
  users.CheckPasswords();
  node_.Settle();
  client->conversation.Continue();
  EXPECT_EQ(client->Take(), "+OK|:0|");
  // What Redis says, word for word.
  EXPECT_EQ(
      client->Say("publish orders.eu x\r\n"),
      "-NOPERM this user has no permissions to access one of the channels used as arguments|");
  EXPECT_THAT(client->Say("reset\r\nping\r\n"), HasSubstr("-NOAUTH"));
  // It is known by now.
  EXPECT_EQ(client->Say("hello 2 auth chat secret\r\n").substr(0, 4), "*14|");
}

TEST_F(ConversationTest, AClientWhoseUserIsGoneIsCut) {
  test::SomeUsers users(api_);
  const auto client = Connect();
  EXPECT_EQ(client->Say("auth chat chat\r\n"), "+OK|");
  config::Config others;
  others.users.emplace_back().name = "other";
  users.authenticator().Prepare(others).value()();
  EXPECT_EQ(client->Say("publish rooms.1 x\r\n"), "");
  EXPECT_TRUE(client->conversation.ending());
}

TEST_F(ConversationTest, AnAnswerIsForTheQuestionThatWasAsked) {
  test::SomeUsers users(api_);
  const auto client = Connect();
  EXPECT_EQ(client->Say("auth chat chat\r\n"), "+OK|");
  EXPECT_THAT(client->Say("multi\r\nauth chat secret\r\nexec\r\n"), HasSubstr("send it before MULTI"));
  users.CheckPasswords();
  node_.Settle();
  EXPECT_THAT(client->Say("auth guest wrong\r\n"), "");
  users.CheckPasswords();
  node_.Settle();
  client->conversation.Continue();
  EXPECT_THAT(client->Take(), HasSubstr("-WRONGPASS"));
}

// What valkey-go sends by default, and gives up if it is refused.
TEST_F(ConversationTest, AClientMayTrackKeys) {
  const auto client = Connect();
  EXPECT_THAT(client->Say("hello 3\r\nclient tracking on optin\r\n"), testing::EndsWith("|+OK|"));
}

TEST_F(ConversationTest, ASubscriptionBringsNothingFromBeforeIt) {
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  const auto other = Connect();
  EXPECT_EQ(other->Say("publish a 1\r\n"), ":1|");
  EXPECT_EQ(client->Say("psubscribe a*\r\n"),
            "*3|$7|message|$1|a|$1|1|*3|$10|psubscribe|$2|a*|:2|");
  node_.Settle();
  EXPECT_EQ(client->Take(), "");
}

TEST_F(ConversationTest, WhoIsSentAwayHearsWhatIsQueuedForIt) {
  const auto client = Connect();
  client->Say("subscribe a\r\n");
  const auto other = Connect();
  other->Say("publish a 1\r\n");
  client->conversation.GoAway();
  EXPECT_TRUE(client->conversation.ending());
  EXPECT_EQ(client->Say("ping\r\n"), "*3|$7|message|$1|a|$1|1|");
  EXPECT_EQ(other->Say("publish a 2\r\n"), ":0|");
}

TEST_F(ConversationTest, NamesOfClientsAreShortEnoughToShow) {
  const auto client = Connect();
  EXPECT_EQ(client->Say("client setname " + std::string(512, 'n') + "\r\n"), "+OK|");
  for (const std::string command :
       {"client setname ", "client setinfo lib-name ", "hello 3 setname "}) {
    EXPECT_THAT(client->Say(command + std::string(513, 'n') + "\r\n"),
                HasSubstr("longer than 512"));
  }
}

// A broken client, or one that a busy channel overtook: what it waits for must not wait for it.
TEST_F(ConversationTest, WhatWaitsBehindASubscriptionDoesNotHoldItUp) {
  node_.interest.JoinCluster([] {});
  const auto client = Connect();
  client->Say("subscribe busy\r\n");
  SetKnownInterest(node_.node, node_.interest.version());
  EXPECT_EQ(client->Say("subscribe quiet\r\n"), "");
  const auto other = Connect();
  const std::string publish = "publish busy " + std::string(1000, 'x') + "\r\n";
  for (int i = 0; i < 1000; ++i) {
    other->Say(publish);
    node_.Settle();
  }
  EXPECT_EQ(client->Take(), "");
  SetKnownInterest(node_.node, node_.interest.version());
  size_t heard = 0;
  for (int i = 0; i < 10'000 && heard < 1'000'000; ++i) {
    node_.Settle();
    heard += client->Take().size();
  }
  EXPECT_GT(heard, 1'000'000u);
}

TEST_F(ConversationTest, AResetAnswersSubscriptionsThatPeersHaveStillToHearOf) {
  node_.interest.JoinCluster([] {});
  SetKnownInterest(node_.node, 1);
  const auto client = Connect();
  EXPECT_EQ(client->Say("subscribe a\r\nreset\r\nping\r\n"),
            "*3|$9|subscribe|$1|a|:1|+RESET|+PONG|");
  EXPECT_EQ(client->Say("subscribe a\r\nquit\r\n"), "*3|$9|subscribe|$1|a|:1|+OK|");
  EXPECT_TRUE(client->conversation.ending());
}

TEST_F(ConversationTest, NothingIsAnsweredAfterTheLastWords) {
  const auto client = Connect();
  EXPECT_EQ(client->Say("quit\r\nping\r\n"), "+OK|");
  EXPECT_EQ(client->Say("ping\r\n"), "");
  EXPECT_TRUE(client->leave_by.has_value());
}

TEST_F(ConversationTest, ATransactionIsBounded) {
  const auto client = Connect();
  client->Say("multi\r\n");
  const std::string publish = "publish a " + std::string(60'000, 'x') + "\r\n";
  std::string reply = "+QUEUED|";
  for (int i = 0; i < 1000 && reply == "+QUEUED|"; ++i) reply = client->Say(publish);
  EXPECT_THAT(reply, testing::StartsWith("-OOM "));
  EXPECT_THAT(client->Say("exec\r\n"), testing::StartsWith("-EXECABORT "));
}

TEST_F(ConversationTest, AWebPageCannotPublish) {
  const auto client = Connect();
  EXPECT_EQ(client->Say("POST / HTTP/1.1\r\nHost: localhost:6379\r\n\r\npublish a 1\r\n"), "");
  EXPECT_TRUE(client->conversation.ending());
  EXPECT_EQ(node_.broker().counters().messages_in.value(), 0u);
}

}  // namespace
}  // namespace belfry::frontend::redis
