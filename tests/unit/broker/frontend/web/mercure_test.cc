// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/frontend/web/mercure/hub.h"
#include "broker/frontend/web/mercure/place.h"
#include "broker/frontend/web/mercure/update.h"
#include "broker/frontend/web/stream_position.h"

namespace belfry::frontend::web::mercure {
namespace {

using testing::HasSubstr;

StatusOr<Update> Read(const std::string& form) { return Update::Read(*Query::Parse(form), 512); }

TEST(HubTopic, IsFoundBehindEverySpelling) {
  for (const char* const topic :
       {"/.well-known/mercure", "/.well-known/mercure/subscriptions/x",
        "https://a.b/.well-known/mercure", "https://a.b/.well-known/%6Dercure/x?y",
        "/x/../.well-known/./mercure"}) {
    EXPECT_TRUE(IsHubTopic(topic)) << topic;
  }
  for (const char* const topic :
       {"", "mercure", "/", "/.well-known", "/.well-known/mercury", "https://a.b",
        "https://a.b/?/.well-known/mercure", "/x/.well-known/mercure"}) {
    EXPECT_FALSE(IsHubTopic(topic)) << topic;
  }
}

TEST(Update, TravelsAsAMessageForEachTopic) {
  const auto update = Read("topic=a&topic=b&topic=a&data=x+y&type=note&retry=10&id=7&new=1");
  ASSERT_TRUE(update.ok()) << update.status();
  const auto messages = update->Messages();
  ASSERT_EQ(messages.size(), 2u);
  EXPECT_EQ(messages[1].topic(), "b");
  EXPECT_EQ(messages[1].payload(), "x y");
  std::string headers;
  for (const v1::Header& each : messages[0].headers())
    headers += each.key() + "=" + each.value() + ";";
  EXPECT_EQ(headers, "mercure-type=note;mercure-retry=10;mercure-id=7;mercure-topics=a\nb;");
}

TEST(Update, ThatIsPrivateDoesNotNameItsOtherTopics) {
  const auto update = Read("topic=a&topic=b&private=");
  ASSERT_TRUE(update.ok()) << update.status();
  const auto messages = update->Messages();
  EXPECT_EQ(messages[0].headers(1).value(), "a\n" + HiddenName("b"));
  EXPECT_EQ(messages[1].headers(1).value(), HiddenName("a") + "\nb");
  // So that the copies are known as such.
  EXPECT_EQ(messages[0].headers(0).key(), kCopyHeader);
  EXPECT_EQ(messages[0].headers(0).value(), messages[1].headers(0).value());
}

TEST(Update, OfOneTopicIsAPlainMessage) {
  const auto update = Read("topic=a");
  ASSERT_TRUE(update.ok()) << update.status();
  EXPECT_FALSE(update->is_private);
  EXPECT_EQ(update->Messages()[0].headers_size(), 0);
}

TEST(Update, IsRefusedWithWhatToCorrect) {
  std::string many = "topic=0";
  for (int i = 1; i <= 100; ++i) many += "&topic=" + std::to_string(i);
  const std::pair<std::string, const char*> cases[] = {
      {"data=x", "specify the topic"},
      {"topic=*", "matches all topics"},
      {"topic=%0a", "control"},
      {"topic=/.well-known/mercure/x", "is reserved for the hub"},
      {"topic=a&type=mercure", "is reserved for the hub"},
      {"topic=a&type=gap", "type gap is reserved for the hub"},
      {"topic=a&type=a%0Ab", "type has control"},
      {"topic=a&id=%23x", "id must not be"},
      {"topic=a&id=earliest", "id must not be"},
      {"topic=a&retry=1s", "retry is not"},
      {many, "at most 100 topics"},
  };
  for (const auto& [form, why] : cases) {
    EXPECT_THAT(MessageOf(Read(form).status()), HasSubstr(why)) << form;
  }
}

Filter Topic(const std::string& name) { return {FilterKind::kLiteral, name}; }

TEST(Place, StaysThatOfEachTopicWhenOthersComeAndGo) {
  StreamPosition position({Topic("a"), Topic("b")});
  for (const uint32_t id : {0, 1}) {
    position.OnStart(id, core::ReplayStart(), 0);
    position.OnResult({.id = id, .lane = id + 1});
  }
  position.OnMessage(1, "a", {7, 1});
  position.OnMessage(2, "b", {8, 2});
  const std::string id = position.Id() + IdEnd({Topic("a"), Topic("b")});
  const auto resume = ParseEventId(id, {Topic("c"), Topic("b")});
  ASSERT_TRUE(resume && resume->starts.size() == 2);
  EXPECT_FALSE(resume->starts[0]);
  ASSERT_EQ(resume->starts[1]->topics.size(), 1u);
  EXPECT_EQ(resume->starts[1]->topics[0].topic, "b");
  EXPECT_EQ(resume->starts[1]->topics[0].next, (core::Position{8, 3}));
}

TEST(Place, OfOneTopicIsThatOfItsMessage) {
  for (const std::string& id : {std::string("7-1"), "7-1" + IdEnd({Topic("a")})}) {
    const auto resume = ParseEventId(id, {Topic("a")});
    ASSERT_TRUE(resume) << id;
    EXPECT_EQ(resume->starts[0]->topics[0].next, (core::Position{7, 2}));
  }
}

TEST(Place, KeepsTheOrderOfTheTopics) {
  const std::string known = TopicsOf("7-1" + IdEnd({Topic("b"), Topic("a")}));
  EXPECT_EQ(RankIn(known, Topic("b")), 0u);
  EXPECT_EQ(RankIn(known, Topic("a")), 1u);
  EXPECT_EQ(RankIn(known, Topic("c")), 2u);
  EXPECT_EQ(TopicsOf("7-1"), "");
}

TEST(Place, IsUnknownOfOtherIds) {
  for (const char* const id : {"urn:uuid:5e94", "x~", "7-1~!", "7-1~AAAA", "~"}) {
    EXPECT_FALSE(ParseEventId(id, {Topic("a"), Topic("b")})) << id;
  }
}

}  // namespace
}  // namespace belfry::frontend::web::mercure
