// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/users.h"

#include <gtest/gtest.h>

#include <string_view>

namespace belfry::rights {
namespace {

config::GrantsConfig Publishes(std::vector<std::string> topics) {
  config::GrantsConfig grants;
  grants.allow[static_cast<size_t>(Right::kPublish)] = std::move(topics);
  return grants;
}

config::Config TwoUsers() {
  config::Config config;
  config.users = {{.name = "chat",
                   .certificate = "chat.example",
                   .groups = {"gateways"},
                   .grants = Publishes({"inbox.{user}.>"})},
                  {.name = "default", .grants = Publishes({"lobby"})}};
  config.groups = {{.name = "gateways", .grants = Publishes({"status.{user}"})}};
  return config;
}

bool MayPublish(const std::shared_ptr<const Access>& access, std::string_view topic) {
  return access != nullptr &&
         access->Decide(Right::kPublish, {FilterKind::kLiteral, topic}).allowed;
}

TEST(Users, WithoutUsersEverybodyMayDoEverything) {
  const Users users;
  EXPECT_FALSE(users.any());
  const auto access = users.Of({.certificate = "gateway"});
  EXPECT_EQ(access->user(), "gateway");
  EXPECT_TRUE(access->everything());
  EXPECT_TRUE(access->Has(Right::kAdminister));
  EXPECT_TRUE(MayPublish(access, "a"));
}

TEST(Users, HaveTheirOwnPermissionsAndThoseOfTheirRoles) {
  const Users users(TwoUsers(), /*anonymous=*/true);
  const auto chat = users.Of({.user = "chat"});
  EXPECT_TRUE(MayPublish(chat, "inbox.chat.1"));
  EXPECT_TRUE(MayPublish(chat, "status.chat"));
  EXPECT_FALSE(MayPublish(chat, "inbox.default.1"));
  EXPECT_FALSE(MayPublish(chat, "lobby"));
  EXPECT_TRUE(chat->Has(Right::kPublish));
  EXPECT_FALSE(chat->Has(Right::kSubscribe));
}

TEST(Users, HaveTheirOwnLimitsOrTheHighestOfTheirRoles) {
  config::Config config;
  config.groups = {{.name = "small"}, {.name = "large"}};
  config.groups[0].grants.limits = {.connections = 1, .subscriptions = 5};
  config.groups[1].grants.limits = {.connections = 9};
  config.users = {{.name = "chat", .groups = {"small", "large"}}};
  config.users[0].grants.limits = {.subscriptions = 2};
  config.issuers = {{.issuer = "login", .groups = {"small"}}};
  const Users users(config, false);
  EXPECT_EQ(users.Find("chat")->limits(),
            (config::UserLimits{.connections = 9, .subscriptions = 2}));
  EXPECT_EQ(users.Of({.user = "bob", .issuer = "login"})->limits(),
            (config::UserLimits{.connections = 1, .subscriptions = 5}));
}

TEST(Users, AreKnownByCertificateOrAsTheDefaultUser) {
  const Users users(TwoUsers(), /*anonymous=*/true);
  EXPECT_EQ(users.Of({.certificate = "chat.example"})->user(), "chat");
  EXPECT_EQ(users.Of({.certificate = "other.example"}), nullptr);
  EXPECT_EQ(users.Of({.user = "nobody"}), nullptr);
  EXPECT_EQ(users.Of({})->user(), "default");
  EXPECT_EQ(Users(TwoUsers(), /*anonymous=*/false).Of({}), nullptr);
}

}  // namespace
}  // namespace belfry::rights
