// SPDX-License-Identifier: Apache-2.0
//
// An ordinary spelling has the effect of the clean one, and a value without an effect is named.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/config/environment.h"
#include "broker/config/ignored_settings.h"
#include "broker/config/load.h"
#include "broker/config/origin.h"
#include "broker/config/print.h"
#include "broker/config/user_rules.h"

namespace belfry::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using Texts = std::vector<std::string>;

StatusOr<Config> WithVariables(const Texts& variables) {
  return LoadText("", "", {}, {.environment = variables});
}

Texts IgnoredIn(std::string_view file) {
  const StatusOr<Config> config = LoadText(file, "belfry.toml", {});
  return config.ok() ? IgnoredSettings(*config) : Texts{"error", MessageOf(config.status())};
}

TEST(Spellings, OfVariables) {
  const std::string clean = Print(*WithVariables(
      {"BELFRYD_NODE__DATA_DIR=/data", "BELFRYD_LOG__LEVEL=warn", "BELFRYD_LOG__TRACES=true",
       "BELFRYD_LIMITS__TOPICS=5000", "BELFRYD_CLUSTER__SEEDS=a:1,b:1", "BELFRYD_LISTEN__HTTP="}));
  const StatusOr<Config> usual =
      WithVariables({"BELFRYD_NODE__DATA_DIR=\"/data\"\r", "BELFRYD_LOG__LEVEL=WARNING",
                     "BELFRYD_LOG__TRACES=1", "BELFRYD_LIMITS__TOPICS='5_000'",
                     R"(BELFRYD_CLUSTER__SEEDS="a:1", "b:1")", "BELFRYD_LISTEN__HTTP=\"\""});
  ASSERT_TRUE(usual.ok()) << usual.status();
  EXPECT_EQ(Print(*usual), clean);
}

TEST(Spellings, AMisspeltVariableIsNamedWithTheRightOne) {
  const std::pair<std::string, std::string> cases[] = {
      {"BELFRYD_USERS_0_NAME", "BELFRYD_USERS__0__NAME"},
      {"BELFRYD_TOPICS_12_RETAIN_AGE", "BELFRYD_TOPICS__12__RETAIN_AGE"},
      {"BELFRYD_SECURITY__TLS_CERT", "BELFRYD_SECURITY__TLS__CERT"},
      {"BELFRYD_DATA_DIR", "BELFRYD_NODE__DATA_DIR"},
      {"belfryd_node__id", "BELFRYD_NODE__ID"},
      {"BELFRY_NODE__ID", "BELFRYD_NODE__ID"}};
  for (const auto& [wrong, right] : cases) {
    EXPECT_THAT(UnknownVariables(Texts{wrong + "=x"}), ElementsAre(testing::EndsWith(right)));
  }
  EXPECT_THAT(UnknownVariables(Texts{"BELFRYD_PORT=1", "BELFRYD_A_SERVICE_HOST=1", "BELFRY_URL=1",
                                     "BELFRYD_PORT_7450_TCP_ADDR=1", "BELFRYD_NODE__ID=a", "A=1"}),
              IsEmpty());
}

TEST(Spellings, OfOrigins) {
  for (const char* text : {"https://shop.example/", "HTTPS://Shop.example:443", " shop.example",
                           "https://shop.example/cart?a=b", "wss://shop.example"}) {
    EXPECT_EQ(ParseOrigin(text).value_or(""), "https://shop.example") << text;
  }
  EXPECT_EQ(*ParseOrigin("localhost:3000"), "http://localhost:3000");
  EXPECT_EQ(*ParseOrigin("capacitor://localhost"), "capacitor://localhost");
  for (const char* text : {"https://*", "https://*.com", "https://a*.shop.example", "https://",
                           "https://a.example, https://b.example", "https://a.example:x"}) {
    EXPECT_FALSE(ParseOrigin(text).ok()) << text;
  }
}

TEST(Spellings, AWildcardOriginCoversOnlySubdomains) {
  const std::string allowed = *ParseOrigin("*.shop.example");
  for (const char* origin : {"https://eu.shop.example", "https://a.b.shop.example"}) {
    EXPECT_TRUE(OriginMatches(allowed, origin)) << origin;
  }
  for (const char* origin :
       {"https://shop.example", "https://.shop.example", "https://evilshop.example",
        "http://eu.shop.example", "https://eu.shop.example:8443", "https://eu.shop.example.evil",
        "https://evil/.shop.example"}) {
    EXPECT_FALSE(OriginMatches(allowed, origin)) << origin;
  }
  EXPECT_TRUE(OriginMatches("https://*.shop.example:*", "https://eu.shop.example:8443"));
  EXPECT_TRUE(OriginMatches("http://[::1]:*", "http://[::1]"));
}

TEST(Spellings, ARedisUrlSetsTheKeysOfItsPartsAndIsNeverShown) {
  const auto with = [](const std::string& url, const std::string& more = "A=1") {
    return WithVariables(
        {"BELFRYD_LISTEN__REDIS=127.0.0.1:0", "BELFRYD_REDIS__UPSTREAM=" + url, more});
  };
  const StatusOr<Config> config = with("rediss://ann:hunter%402@redis.example/3");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->redis.upstream, "redis.example:6379");
  EXPECT_EQ(config->redis.upstream_user, "ann");
  EXPECT_EQ(config->redis.upstream_password, "hunter@2");
  EXPECT_EQ(config->redis.upstream_database, 3U);
  EXPECT_NE(config->redis.upstream_ca, "");
  EXPECT_THAT(Print(*config), Not(HasSubstr("hunter")));
  EXPECT_EQ(with("redis://hunter@a")->redis.upstream_password, "hunter");
  for (const StatusOr<Config>& wrong :
       {with("redis://:hunter@a/x"), with("redis://a?password=hunter"), with(":hunter@a:1"),
        with("redis://:hunter@a", "BELFRYD_REDIS__UPSTREAM_PASSWORD_FILE=f"),
        with("a:1", "BELFRYD_CLUSTER__SEEDS=belfry://u:hunter@a")}) {
    ASSERT_FALSE(wrong.ok());
    EXPECT_THAT(MessageOf(wrong.status()), Not(HasSubstr("hunter")));
  }
}

TEST(Spellings, ValuesWithoutAnEffectAreNamed) {
  EXPECT_THAT(IgnoredIn(""), IsEmpty());
  const std::pair<const char*, const char*> cases[] = {
      {"web.origins = ['https://a.example']", "listen.web is disabled"},
      {"listen.web = '127.0.0.1:0'\nweb.origins = 'a, b'", "matches no page"},
      {"listen.socket_mode = '600'", "no listener has a Unix socket"},
      {"node.data_dir = '~/data'", "as it is written"},
      {"[[users]]\nname = 'a'\ncertificate = 'a'", "client_ca is not set"},
      {"[[users]]\nname = 'a'\ndeny_publish = 'b c'", "is a single rule"},
      {"[[roles]]\nname = 'a'", "has all permissions"}};
  for (const auto& [file, said] : cases) {
    EXPECT_THAT(IgnoredIn(file), ElementsAre(HasSubstr(said))) << file;
  }
}

TEST(Spellings, ANameWithDotsReachesNoOtherUsersTopics) {
  EXPECT_EQ(PatternFor("ann@example.co", "inbox.{user}.>")->text(), "inbox.ann@example%2Eco.>");
  EXPECT_EQ(PatternFor("ann@example%2Eco", "inbox.{user}")->text(), "inbox.ann@example%252Eco");
  EXPECT_EQ(PatternFor("a.b", "glob:chat:{user}:*")->text(), "glob:chat:a.b:*");
  EXPECT_EQ(PatternFor("a.b", "glob:chat.{user}.*")->text(), "glob:chat.a%2Eb.*");
}

}  // namespace
}  // namespace belfry::config
