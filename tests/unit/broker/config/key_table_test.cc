// SPDX-License-Identifier: Apache-2.0
#include "broker/config/key_table.h"

#include <gtest/gtest.h>

#include <chrono>
#include <set>

#include "broker/config/key_value.h"

namespace belfry::config {
namespace {

TEST(KeyTable, NamesAreUniqueAndStandTogetherByTable) {
  std::set<std::string_view> names;
  std::set<std::string_view> tables;
  std::string_view last;
  for (const Key& key : Keys()) {
    EXPECT_TRUE(names.insert(key.name).second) << key.name;
    EXPECT_FALSE(key.doc.empty()) << key.name;
    const std::string_view table = key.name.substr(0, key.name.rfind('.'));
    if (table != last) {
      EXPECT_TRUE(tables.insert(table).second) << table << " comes twice";
    }
    last = table;
  }
}

TEST(KeyTable, EachKeySetsAMemberOfItsOwn) {
  // Two keys that share a member would print alike after one is changed.
  for (const Key& key : Keys()) {
    Config config;
    const std::string before = ValueText(config, key);
    for (const char* text : {"zz", "127.0.0.9:9", "123KiB", "123MiB", "777ms", "63", "640", "true",
                             "false", "error", "json", "both"}) {
      if (SetValue(config, key, {Literal::Type::kAny, text}) && ValueText(config, key) != before)
        break;
    }
    ASSERT_NE(ValueText(config, key), before) << key.name;
    for (const Key& other : Keys()) {
      if (&other == &key) continue;
      EXPECT_EQ(ValueText(config, other), ValueText(Config{}, other))
          << key.name << " changes " << other.name;
    }
  }
}

TEST(KeyTable, DefaultsAreAllowed) {
  for (const Key& key : Keys()) {
    Config config;
    std::string text = ValueText(config, key);
    if (text.front() == '"') text = text.substr(1, text.size() - 2);
    EXPECT_TRUE(SetValue(config, key, {Literal::Type::kAny, text})) << key.name << " = " << text;
  }
}

TEST(KeyTable, BoundsAreIncludedAndNotExceeded) {
  Config config;
  const Key& payload = *FindKey("limits.payload_bytes");
  EXPECT_TRUE(SetValue(config, payload, {Literal::Type::kAny, "16MiB"}));
  EXPECT_EQ(config.limits.payload_bytes, uint64_t{16} << 20);
  EXPECT_FALSE(SetValue(config, payload, {Literal::Type::kAny, "16777217"}));
  EXPECT_FALSE(SetValue(config, payload, {Literal::Type::kAny, "0"}));
  EXPECT_EQ(config.limits.payload_bytes, uint64_t{16} << 20) << "a refused value changes nothing";

  const Key& heartbeat = *FindKey("session.heartbeat");
  EXPECT_TRUE(SetValue(config, heartbeat, {Literal::Type::kAny, "100ms"}));
  EXPECT_FALSE(SetValue(config, heartbeat, {Literal::Type::kAny, "99ms"}));
  EXPECT_FALSE(SetValue(config, heartbeat, {Literal::Type::kAny, "2h"}));
}

TEST(KeyTable, NearestKeyFindsTyposAndForgottenTables) {
  EXPECT_EQ(NearestKey("limits.payload_byte"), "limits.payload_bytes");
  EXPECT_EQ(NearestKey("listen.grcp"), "listen.grpc");
  EXPECT_EQ(NearestKey("payload_bytes"), "limits.payload_bytes");
  EXPECT_EQ(NearestKey("session.queue_age"), "slow.queue_age");
  EXPECT_EQ(NearestKey("Log.level"), "log.level");
  EXPECT_EQ(NearestKey("payload_byte"), "limits.payload_bytes");
  EXPECT_FALSE(NearestKey("").empty());
  EXPECT_FALSE(NearestKey(std::string(1'000'000, 'x')).empty());
}

TEST(KeyTable, NearestKeyFindsTables) {
  EXPECT_EQ(NearestKey("topic"), "topics");
  EXPECT_EQ(NearestKey("limit"), "limits");
  EXPECT_EQ(NearestKey("security.peertls"), "security.peer_tls");
  EXPECT_EQ(NearestKey("topic.match"), "topics.match");
  EXPECT_EQ(NearestKey("retain_age"), "topics.retain_age");
}

TEST(KeyTable, SizesAndDurationsAreTakenAsPeopleWriteThem) {
  Config config;
  EXPECT_TRUE(
      SetValue(config, *FindKey("limits.payload_bytes"), {Literal::Type::kString, "64 KB"}));
  EXPECT_EQ(config.limits.payload_bytes, 65536u);
  const Key& grace = *FindKey("session.grace");
  EXPECT_TRUE(SetValue(config, grace, {Literal::Type::kString, "10 min"}));
  EXPECT_EQ(config.session.grace, std::chrono::minutes(10));
  EXPECT_TRUE(SetValue(config, grace, {Literal::Type::kInteger, "0"}));
  EXPECT_FALSE(SetValue(config, grace, {Literal::Type::kInteger, "10"})) << "of what?";
  EXPECT_FALSE(SetValue(config, grace, {Literal::Type::kString, "1500us"}))
      << "who shows it speaks of milliseconds";
  EXPECT_FALSE(SetValue(config, grace, {Literal::Type::kString, "none"}));
}

TEST(KeyTable, ARetentionMayBeNone) {
  Config config;
  config.topics.push_back(
      {"a", {.retain_age = Duration(1), .retain_bytes = 1, .retain_messages = 1}});
  for (const char* name : {"topics.retain_age", "topics.retain_bytes", "topics.retain_messages"}) {
    EXPECT_TRUE(SetValue(config, *FindKey(*FindTableList("topics"), name),
                         {Literal::Type::kString, "none"}))
        << name;
  }
  EXPECT_EQ(config.topics.back().settings, TopicSettings());
}

TEST(KeyTable, TablesAreKnown) {
  EXPECT_TRUE(IsTable("limits"));
  EXPECT_TRUE(IsTable("security.tls"));
  EXPECT_FALSE(IsTable("limit"));
  EXPECT_FALSE(IsTable("limits.payload_bytes"));
  EXPECT_FALSE(IsTable(""));
}

}  // namespace
}  // namespace belfry::config
