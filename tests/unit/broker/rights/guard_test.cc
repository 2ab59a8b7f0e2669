// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/guard.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace belfry::rights {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Refusals final : public RefusalObserver {
 public:
  void OnRefused(const Login&, std::string_view user, Right right, FilterView what,
                 const Decision& decision) override {
    all.push_back(
        fmt::format("{} {} {} ({})", user, belfry::NameOf(right), what.text, decision.pattern));
  }
  void OnLimited(std::string_view user, Limit limit, uint64_t most) override {
    all.push_back(fmt::format("{} {} {}", user, kLimitNames[static_cast<size_t>(limit)], most));
  }
  std::vector<std::string> all;
};

std::shared_ptr<const Users> ChatMayPublish(std::vector<std::string> topics,
                                            std::vector<std::string> but = {}) {
  config::Config config;
  config::UserConfig& chat = config.users.emplace_back();
  chat.name = "chat";
  chat.grants.allow[static_cast<size_t>(Right::kPublish)] = std::move(topics);
  chat.grants.deny[static_cast<size_t>(Right::kPublish)] = std::move(but);
  return std::make_shared<Users>(config, /*anonymous=*/false);
}

TEST(Guard, WithoutALoginPermitsEverything) {
  Guard guard;
  EXPECT_TRUE(guard.AuthorizePublish("a"));
  EXPECT_TRUE(guard.Has(Right::kAdminister));
  EXPECT_FALSE(guard.TakeChange());
}

TEST(Guard, ReportsEachRefusalWithItsRule) {
  Refusals refusals;
  UsersInForce users(&refusals);
  users.Set(ChatMayPublish({"rooms.>"}, {"rooms.staff"}));
  Guard guard(std::make_shared<Login>(users, Identity{.user = "chat"}));
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(guard.AuthorizePublish("rooms.1"));
    EXPECT_FALSE(guard.AuthorizePublish("rooms.staff"));
    EXPECT_FALSE(guard.AuthorizePublish("orders"));
  }
  EXPECT_FALSE(guard.Authorize(Right::kSubscribe, {FilterKind::kWildcard, "rooms.>"}));
  EXPECT_THAT(refusals.all,
              ElementsAre("chat publish rooms.staff (rooms.staff)", "chat publish orders ()",
                          "chat publish rooms.staff (rooms.staff)", "chat publish orders ()",
                          "chat subscribe rooms.> ()"));
  refusals.all.clear();
  EXPECT_FALSE(guard.Shows(Right::kOperate, {FilterKind::kLiteral, "rooms.1"}));
  EXPECT_THAT(refusals.all, IsEmpty());
}

TEST(Guard, FollowsReloads) {
  UsersInForce users;
  Guard guard(std::make_shared<Login>(users, Identity{.user = "chat"}));
  // The node has no users yet.
  EXPECT_TRUE(guard.AuthorizePublish("orders"));
  users.Set(ChatMayPublish({"rooms.>"}));
  EXPECT_FALSE(guard.AuthorizePublish("orders"));
  EXPECT_TRUE(guard.AuthorizePublish("rooms.1"));
  EXPECT_TRUE(guard.TakeChange());
  EXPECT_FALSE(guard.TakeChange());

  users.Set(ChatMayPublish({"orders"}));
  EXPECT_FALSE(guard.AuthorizePublish("rooms.1"));
  EXPECT_TRUE(guard.AuthorizePublish("orders"));

  config::Config others;
  others.users = {{.name = "other"}};
  users.Set(std::make_shared<Users>(others, false));
  EXPECT_FALSE(guard.AuthorizePublish("orders"));
  EXPECT_EQ(guard.access()->user(), "");
}

TEST(Guard, AppliesRateLimitsAcrossAllConnectionsOfAUser) {
  Refusals refusals;
  UsersInForce users(&refusals);
  config::Config config;
  config.users = {{.name = "chat"}, {.name = "other"}};
  config.users[0].grants.limits = {.publishes_per_second = 3, .bytes_per_second = 100};
  users.Set(std::make_shared<Users>(config, false));
  ManualClock clock;
  Guard one(std::make_shared<Login>(users, Identity{.user = "chat"}));
  Guard two(std::make_shared<Login>(users, Identity{.user = "chat"}));
  Guard other(std::make_shared<Login>(users, Identity{.user = "other"}));
  EXPECT_TRUE(one.TakeRate(40, clock));
  EXPECT_TRUE(two.TakeRate(40, clock));
  // The refused third message does not count toward the publish rate.
  EXPECT_FALSE(one.TakeRate(40, clock));
  EXPECT_TRUE(one.TakeRate(0, clock));
  EXPECT_FALSE(one.TakeRate(0, clock));
  EXPECT_TRUE(other.TakeRate(1000, clock));
  EXPECT_THAT(refusals.all,
              ElementsAre("chat bytes_per_second 100", "chat publishes_per_second 3"));
  clock.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(two.TakeRate(40, clock));
}

TEST(Guard, DecidesCorrectlyForMoreTopicsThanItsCacheHolds) {
  UsersInForce users;
  users.Set(ChatMayPublish({"rooms.*"}));
  Guard guard(std::make_shared<Login>(users, Identity{.user = "chat"}));
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 5'000; ++i) {
      ASSERT_TRUE(guard.AuthorizePublish(fmt::format("rooms.{}", i)));
      ASSERT_FALSE(guard.AuthorizePublish(fmt::format("rooms.{}.x", i)));
    }
  }
}

}  // namespace
}  // namespace belfry::rights
