// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/mercure_grants.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

namespace belfry::auth {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

StatusOr<std::optional<MercureGrants>> Read(const std::string& claims) {
  return ReadMercureGrants(nlohmann::json::parse(claims));
}

std::string Details(const std::string& topics, const std::string& actions = R"(["subscribe"])") {
  return R"({"authorization_details":[{"type":"https://mercure.rocks/authorization-detail",)"
         R"("actions":)" +
         actions + R"(,"topics":)" + topics + "}]}";
}

TEST(MercureGrants, AreTopicsOfTheirActions) {
  const auto grants = Read(Details(
      R"([{"match":"https://a.b/[1]"},{"match":"https://a.b/*","match_type":"urlpattern"},{"match":"*"}])",
      R"(["subscribe","publish","admire"])"));
  ASSERT_TRUE(grants.ok() && grants->has_value()) << grants.status();
  const auto rules = ElementsAre("glob:https://a.b/\\[1\\]", "glob:https://a.b/*", "glob:*");
  EXPECT_THAT((*grants)->subscribe, rules);
  EXPECT_THAT((*grants)->publish, rules);
  EXPECT_FALSE((*grants)->is_old);
}

TEST(MercureGrants, AreNoneOfOtherTokens) {
  for (const char* const claims : {"{}", R"({"authorization_details":[{"type":"payment"}]})"}) {
    const auto grants = Read(claims);
    EXPECT_TRUE(grants.ok() && !grants->has_value()) << claims;
  }
}

TEST(MercureGrants, PermitTheSubscriptionsOfATopic) {
  const auto grants = Read(Details(
      R"([{"match":"/.well-known/mercure/subscriptions/:type/a{/:who}?","match_type":"urlpattern"}])"));
  ASSERT_TRUE(grants.ok() && grants->has_value()) << grants.status();
  EXPECT_THAT((*grants)->subscribe, ElementsAre("glob:mercure.subscriptions.a"));
}

TEST(MercureGrants, OfOlderTokensAreLists) {
  const auto grants =
      Read(R"({"mercure":{"publish":["*"],"subscribe":["https://a.b/1","https://a.b/{+name}"]}})");
  ASSERT_TRUE(grants.ok() && grants->has_value()) << grants.status();
  EXPECT_TRUE((*grants)->is_old);
  EXPECT_THAT((*grants)->publish, ElementsAre("glob:*"));
  EXPECT_THAT((*grants)->subscribe, ElementsAre("glob:https://a.b/1", "glob:https://a.b/*"));
}

TEST(MercureGrants, AVariablePermitsOnePartOfAPath) {
  for (const std::string& claims :
       {Details(R"([{"match":"https://a.b/:id","match_type":"urlpattern"}])"),
        std::string(R"({"mercure":{"subscribe":["https://a.b/{id}"]}})")}) {
    const auto grants = Read(claims);
    ASSERT_TRUE(grants.ok() && grants->has_value()) << claims;
    EXPECT_TRUE((*grants)->subscribe.empty());
    ASSERT_EQ((*grants)->subscribe_urls.size(), 1U);
    EXPECT_TRUE((*grants)->subscribe_urls[0].Matches("https://a.b/1"));
    EXPECT_FALSE((*grants)->subscribe_urls[0].Matches("https://a.b/1/secret"));
  }
}

TEST(MercureGrants, AreRefusedAsAWhole) {
  const std::pair<std::string, const char*> cases[] = {
      {Details(R"([{"match":"a"},"b"])"), "topic without match"},
      {Details("[]"), "without actions or topics"},
      {Details(R"([{"match":"a"}])", R"([1])"), "without actions or topics"},
      {Details(R"([{"match":"a","match_type":"Regexp"}])"), "match_type \"Regexp\""},
      {R"({"mercure":{"publish":"*"}})", "mercure.publish is not a list"},
      {R"({"mercure":{"subscribe":["https://a.b/{id"]}})", "is not supported"},
      {R"({"authorization_details":{}})", "not a list"},
  };
  for (const auto& [claims, why] : cases) {
    EXPECT_THAT(MessageOf(Read(claims).status()), HasSubstr(why)) << claims;
  }
}

}  // namespace
}  // namespace belfry::auth
