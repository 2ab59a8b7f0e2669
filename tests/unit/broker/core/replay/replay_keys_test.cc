// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions to keys while other keys are busy, the last messages of a key, and "caught up".
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/core/node_news.h"
#include "tests/unit/broker/core/replay_case.h"

namespace belfry::core {
namespace {

class ReplayKeysTest : public ReplayCase {
 protected:
  using At = ReplayStart::At;
  static constexpr FilterView kTopic = {FilterKind::kLiteral, "log.a"};

  // Lanes 4 and 5 select "a" and "b", and have skipped the message at offset 0.
  void SubscribeAndSkip() {
    Subscribe(kTopic, Start(At::kNow), 1, {.more = {"a"}});
    Subscribe(kTopic, Start(At::kNow), 2, {.more = {"b"}});
    Send("other", 1);
    Seen();
  }
  // Publishes each message in a separate turn.
  void Send(const std::string& key, int count) {
    for (int i = 0; i < count; ++i) {
      PublishKey("log.a", key, key);
      node_.Settle();
    }
  }
};

TEST_F(ReplayKeysTest, AKeyArrivesAfterOthersWithoutAReadOfTheLog) {
  SubscribeAndSkip();
  Send("other", 5);
  const uint64_t reads = node_.log().stats().reads;
  Send("b", 1);
  Send("other", 5);
  Send("a", 2);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 5: log.a=b@6", "lane 4: log.a=a@12",
                                           "lane 4: log.a=a@13"));
  EXPECT_EQ(node_.log().stats().reads, reads);
}

TEST_F(ReplayKeysTest, EachReaderGetsItsKeysOfABurstWithoutAReadOfTheLog) {
  SubscribeAndSkip();
  const uint64_t reads = node_.log().stats().reads;
  for (const char* key : {"x", "x", "a", "x", "x", "x", "b", "a", "x", "x"}) {
    PublishKey("log.a", key, key);
  }
  node_.Settle();
  Send("b", 1);
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre("lane 4: log.a=a@3", "lane 4: log.a=a@8",
                                                    "lane 5: log.a=b@7", "lane 5: log.a=b@11"));
  EXPECT_EQ(node_.log().stats().reads, reads);
}

TEST_F(ReplayKeysTest, EachReaderHearsItsPositionSoonAfterAFewOtherKeys) {
  SubscribeAndSkip();
  Send("other", 2);
  const auto wait = [this] {
    node_.node().clock.Advance(std::chrono::seconds(10));
    node_.node().broker().Tick();
    std::vector<std::string> seen = Seen();
    std::erase(seen, "heartbeat");
    return seen;
  };
  EXPECT_THAT(wait(),
              testing::UnorderedElementsAre("lane 4: passed log.a@3", "lane 5: passed log.a@3"));
  EXPECT_THAT(wait(), testing::IsEmpty());
}

TEST_F(ReplayKeysTest, EachReaderHearsItsPositionAfterAThousandOtherKeys) {
  SubscribeAndSkip();
  Send("other", 499);
  Send("b", 1);
  Send("other", 498);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 5: log.a=b@500"));
  Send("other", 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 4: passed log.a@1000"));
  Send("other", 501);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 5: passed log.a@1501"));
}

TEST_F(ReplayKeysTest, AnAddedKeyBeginsAtTheHeadOfTheTopic) {
  SubscribeAndSkip();
  Send("c", 5);
  Subscribe(kTopic, Start(At::kNow), 1, {.more = {"c"}});
  Send("c", 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("subscribed 1 lane 4", "lane 4: passed log.a@6",
                                           "lane 4: log.a=c@6"));
}

TEST_F(ReplayKeysTest, KeysThatChangeWhileTheReaderSkipsTakeEffect) {
  SubscribeAndSkip();
  KeySelection many{.fewer = {"a"}};
  for (int i = 0; i < 1000; ++i) many.more.push_back(std::to_string(i));
  Subscribe(kTopic, Start(At::kNow), 1, many);
  Seen();
  for (const char* key : {"other", "a", "other", "999", "other", "b"}) Send(key, 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 4: log.a=999@4", "lane 5: log.a=b@6"));
}

TEST_F(ReplayKeysTest, TheStateOfOneKeyTakesOneRead) {
  node_.catalog().settings().keys = 1000;
  for (int i = 0; i < 1000; ++i) PublishKey("log.a", std::to_string(i), std::string(4096, 'x'));
  Send("7", 1);
  const uint64_t reads = node_.log().stats().reads;
  Subscribe(kTopic, Start(At::kState), 1, {.more = {"7"}});
  EXPECT_THAT(Seen(), testing::Contains("lane 4: log.a=7@1000"));
  EXPECT_EQ(node_.log().stats().reads, reads + 1);
}

TEST_F(ReplayKeysTest, AKeyThatIsAddedDuringTheReadOfTheStateGetsItsEntry) {
  node_.catalog().settings().keys = 1000;
  for (const char* key : {"a", "b", "c"}) Send(key, 1);
  Subscribe(kTopic, Start(At::kState), 1, {.more = {"a"}});
  Subscribe(kTopic, Start(At::kState), 1, {.more = {"c"}});
  EXPECT_THAT(Seen(), testing::IsSupersetOf({"lane 4: log.a=a@0", "lane 4: log.a=c@2"}));
}

TEST_F(ReplayKeysTest, AKeyWhoseHintWasLostComesFromTheLog) {
  SubscribeAndSkip();
  Send("other", 5);
  PublishKey("log.a", "a", "a");
  node_.LoseHints();
  Send("other", 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 4: log.a=a@6"));
  Send("other", 5);
  PublishKey("log.a", "b", "b");
  node_.LoseHints();
  TellLogsBack(node_.node().node, "");
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 5: log.a=b@13"));
}

TEST_F(ReplayKeysTest, ParkedReadersCanUnsubscribeOrDisconnect) {
  SubscribeAndSkip();
  Send("other", 5);
  session_->Unsubscribe(1);
  Seen();
  Send("a", 1);
  Send("b", 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("lane 5: log.a=b@7"));
  Send("other", 5);
  Connect();
  Send("b", 1);
  EXPECT_THAT(Seen(), testing::IsEmpty());
}

TEST_F(ReplayKeysTest, LastMatchingCountsOnlyMessagesWithTheSelectedKey) {
  Send("a", 3);
  Send("other", 700);
  Subscribe(kTopic, Start(At::kLastMatching, 2), 1, {.more = {"a"}});
  EXPECT_THAT(Seen(), testing::ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@1 new",
                                           "lane 4: log.a=a@1", "lane 4: log.a=a@2"));
}

TEST_F(ReplayKeysTest, CaughtUpComesOnceBetweenHistoryAndLiveMessages) {
  Send("a", 2);
  ReplayStart start = Start(At::kEarliest);
  start.wants_caught_up = true;
  Subscribe(kTopic, start);
  node_.Settle();
  Send("a", 1);
  EXPECT_THAT(Seen(), testing::ElementsAre("subscribed 1 lane 4", "lane 4: attached log.a@0 new",
                                           "lane 4: log.a=a@0", "lane 4: log.a=a@1",
                                           "lane 4: caught up", "lane 4: log.a=a@2"));
}

}  // namespace
}  // namespace belfry::core
