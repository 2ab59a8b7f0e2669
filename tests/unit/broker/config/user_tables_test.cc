// SPDX-License-Identifier: Apache-2.0
//
// [[users]] and [[roles]] from the file to the Config, and back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "broker/config/environment.h"
#include "broker/config/load.h"
#include "broker/config/print.h"
#include "broker/config/reload.h"

namespace belfry::config {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

constexpr std::string_view kTwoTeams = R"(
[[users]]
name = "chat"
certificate = "CN=chat, O=Example"
roles = ["gateways"]
publish = ["rooms.>", "glob:chat:room:*"]
deny_publish = ["rooms.staff"]

[[users]]
name = "shop"
subscribe = "orders.>"

[[roles]]
name = "gateways"
subscribe = ["inbox.{user}"]
)";

std::string UserErrorOf(std::string_view text) {
  const StatusOr<Config> config = LoadText(text, "belfry.toml", {});
  return config.ok() ? "no error" : MessageOf(config.status());
}

const std::vector<std::string>& Allowed(const GrantsConfig& grants, Right right) {
  return grants.allow[static_cast<size_t>(right)];
}

TEST(UserTables, RolesAreReadAndPrinted) {
  const StatusOr<Config> config = LoadText(R"(
[[roles]]
name = "a"
[[roles]]
name = "b"
publish = "b.>"
[[roles]]
name = "c"
[[users]]
name = "new"
roles = ["a", "b"]
[[users]]
name = "old"
roles = ["c"]
[[issuers]]
issuer = "login"
audience = "belfry"
keys = "keys.json"
roles = ["b"]
)",
                                           "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_EQ(config->groups.size(), 3u);
  EXPECT_THAT(Allowed(config->groups[1].grants, Right::kPublish), ElementsAre("b.>"));
  EXPECT_THAT(config->users[0].groups, ElementsAre("a", "b"));
  EXPECT_THAT(config->users[1].groups, ElementsAre("c"));
  EXPECT_THAT(config->issuers[0].groups, ElementsAre("b"));
  EXPECT_THAT(Print(*config), AllOf(HasSubstr("\n[[roles]]\n"), HasSubstr("\nroles = [\"c\"]\n")));
}

TEST(UserTables, TheFormerNameOfRolesIsRefusedWithTheNewOne) {
  EXPECT_EQ(UserErrorOf("[[groups]]\nname = \"a\"\n"),
            "belfry.toml:1: [[groups]] is now called [[roles]]");
  for (const std::string list : {"users", "issuers"}) {
    EXPECT_EQ(UserErrorOf("[[" + list + "]]\ngroups = []\n"),
              "belfry.toml:2: the key groups is now called roles");
  }
  const auto refusal_of = [](const std::string& variable) {
    return MessageOf(RefuseRenamedVariables({&variable, 1}));
  };
  EXPECT_EQ(refusal_of("BELFRYD_GROUPS__0__NAME=a"),
            "BELFRYD_GROUPS__0__NAME is now called BELFRYD_ROLES__0__NAME");
  EXPECT_EQ(refusal_of("BELFRYD_USERS__2__GROUPS=a"),
            "BELFRYD_USERS__2__GROUPS is now called BELFRYD_USERS__2__ROLES");
  EXPECT_EQ(refusal_of("BELFRYD_USERS__2__ROLES=a"), "");
  const std::string former = "BELFRYD_GROUPS__0__DENY_SUBSCRIBE=a";
  EXPECT_TRUE(UnknownVariables({&former, 1}).empty()) << "it is refused, not ignored";
}

TEST(UserTables, AreReadAndPrinted) {
  const StatusOr<Config> config = LoadText(kTwoTeams, "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_EQ(config->users.size(), 2u);
  const UserConfig& chat = config->users[0];
  EXPECT_EQ(chat.name, "chat");
  EXPECT_EQ(chat.certificate, "CN=chat, O=Example");
  EXPECT_THAT(chat.groups, ElementsAre("gateways"));
  EXPECT_THAT(Allowed(chat.grants, Right::kPublish), ElementsAre("rooms.>", "glob:chat:room:*"));
  EXPECT_THAT(chat.grants.deny[static_cast<size_t>(Right::kPublish)], ElementsAre("rooms.staff"));
  // One text is a list of one.
  EXPECT_THAT(Allowed(config->users[1].grants, Right::kSubscribe), ElementsAre("orders.>"));
  EXPECT_THAT(Allowed(config->groups[0].grants, Right::kSubscribe), ElementsAre("inbox.{user}"));

  const StatusOr<Config> again = LoadText(Print(*config), "printed.toml", {});
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->users, config->users);
  EXPECT_EQ(again->groups, config->groups);
}

TEST(UserTables, ErrorsNameTheLineAndTheCure) {
  EXPECT_EQ(UserErrorOf("[[users]]\nnmae = \"a\"\n"),
            "belfry.toml:2: unknown key \"users.nmae\"; the nearest known key is users.name");
  EXPECT_THAT(UserErrorOf("\n[[users]]\npublish = [\"a\"]\n"),
              AllOf(StartsWith("belfry.toml:2: [[users]] has no name"), HasSubstr("name = ")));
  EXPECT_THAT(UserErrorOf("[[users]]\nname = \"a\"\n[[users]]\nname = \"a\"\n"),
              AllOf(StartsWith("belfry.toml:3:"), HasSubstr("already appears on line 1")));
  EXPECT_THAT(
      UserErrorOf("[[users]]\nname = \"a\"\ncertificate = \"x\"\n[[users]]\nname = \"b\"\n"
                  "certificate = \"x\"\n"),
      AllOf(StartsWith("belfry.toml:4:"), HasSubstr("certificate = \"x\" already appears")));
  EXPECT_THAT(
      UserErrorOf("[[users]]\nname = \"a\"\nroles = [\"b\"]\n"),
      AllOf(StartsWith("belfry.toml:1:"), HasSubstr("has the role \"b\", which is not defined")));
  EXPECT_THAT(UserErrorOf("[[users]]\nname = \"a\"\npublish = [\"rooms.#\"]\n"),
              AllOf(StartsWith("belfry.toml:3: users.publish"), HasSubstr("\"rooms.>\"")));
  EXPECT_THAT(UserErrorOf("[users]\nname = \"a\"\n"),
              HasSubstr("write [[users]] and its keys below"));
}

TEST(UserTables, ANameThatWouldReachFurtherIsRefused) {
  EXPECT_EQ(UserErrorOf("[[users]]\nname = \"a-b\"\npublish = [\"inbox\"]\n"), "no error");
  EXPECT_THAT(UserErrorOf("[[users]]\nname = \"a-b\"\npublish = [\"glob:inbox:{user}-*\"]\n"),
              AllOf(StartsWith("belfry.toml:1:"), HasSubstr("rename the user")));
  EXPECT_THAT(
      UserErrorOf("[[roles]]\nname = \"g\"\nread = [\"glob:{user}-*\"]\n[[users]]\nname = \"a-b\"\n"
                  "roles = [\"g\"]\n"),
      AllOf(StartsWith("belfry.toml:4:"), HasSubstr("rename the user")));
}

TEST(UserTables, PatternsNeedASeparatorBehindTheName) {
  const auto error_of = [](const std::string& name, const std::string& rule) {
    return UserErrorOf("[[users]]\nname = \"" + name + "\"\npublish = [\"" + rule + "\"]\n");
  };
  EXPECT_EQ(error_of("ann", "glob:chat:{user}:*"), "no error");
  EXPECT_EQ(error_of("ann", "glob:chat:{user}"), "no error");
  EXPECT_EQ(error_of("a-b", "glob:chat:{user}:*"), "no error");
  EXPECT_THAT(error_of("a-b", "glob:chat-{user}-*"), HasSubstr("contains the rule's separator"));
  EXPECT_THAT(error_of("ann", "glob:chat:{user}*"), HasSubstr("put a separator"));
}

TEST(UserTables, AnIssuerNeedsAudienceAndKeys) {
  EXPECT_THAT(UserErrorOf("[[issuers]]\nissuer = \"https://a\"\nkeys = \"/k\"\n"),
              AllOf(StartsWith("belfry.toml:1: [[issuers]] has no audience"), HasSubstr("aud")));
  EXPECT_THAT(UserErrorOf("[[issuers]]\nissuer = \"https://a\"\naudience = \"b\"\n"),
              HasSubstr("has no keys"));
  EXPECT_EQ(UserErrorOf("[[issuers]]\nissuer = \"a\"\naudience = \"b\"\nkeys = \"/k\"\n"),
            "no error");
}

TEST(UserTables, AnIssuerMayHaveSeveralAudiences) {
  const auto load = [](const std::string& audience) {
    return LoadText("[[issuers]]\nissuer = \"a\"\nkeys = \"/k\"\naudience = " + audience + "\n",
                    "belfry.toml", {});
  };
  const StatusOr<Config> two = load(R"(["web", "https://api.example/"])");
  ASSERT_TRUE(two.ok()) << two.status();
  EXPECT_THAT(two->issuers[0].audiences, ElementsAre("web", "https://api.example/"));
  EXPECT_THAT(Print(*two), HasSubstr("audience = [\"web\", \"https://api.example/\"]\n"));
  const StatusOr<Config> one = load("\"web\"");
  ASSERT_TRUE(one.ok()) << one.status();
  EXPECT_THAT(one->issuers[0].audiences, ElementsAre("web"));
  EXPECT_THAT(Print(*one), HasSubstr("audience = \"web\"\n"));
  EXPECT_THAT(MessageOf(load("[]").status()), HasSubstr("has no audience"));
  EXPECT_THAT(MessageOf(load("7").status()), HasSubstr("a string, or a list"));
}

TEST(UserTables, AreTakenOverByAReload) {
  const StatusOr<Config> loaded = LoadText(kTwoTeams, "belfry.toml", {});
  const StatusOr<Config> running = LoadText("", "belfry.toml", {});
  ASSERT_TRUE(loaded.ok() && running.ok());
  const StatusOr<ReloadPlan> plan = PlanReload(*running, *loaded);
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_THAT(plan->changed, ElementsAre("users", "roles"));
  EXPECT_EQ(plan->config.users, loaded->users);
}

}  // namespace
}  // namespace belfry::config
