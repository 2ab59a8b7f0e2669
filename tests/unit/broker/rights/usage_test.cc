// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/usage.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "broker/rights/login.h"

namespace belfry::rights {
namespace {

using std::chrono::milliseconds;

TEST(Rate, RefillsEvenly) {
  Rate rate;
  Instant now{milliseconds(5000)};
  EXPECT_TRUE(rate.Take(10, 10, now));
  EXPECT_FALSE(rate.Take(1, 10, now));
  now += milliseconds(99);
  EXPECT_FALSE(rate.Take(1, 10, now));
  now += milliseconds(1);
  EXPECT_TRUE(rate.Take(1, 10, now));
  EXPECT_FALSE(rate.Take(1, 10, now));
}

TEST(Rate, AllowsAnAmountAboveTheCapacityOnlyWhenFull) {
  Rate rate;
  Instant now{milliseconds(5000)};
  EXPECT_TRUE(rate.Take(30, 10, now));
  now += milliseconds(2999);
  EXPECT_FALSE(rate.Take(30, 10, now));
  now += milliseconds(1);
  EXPECT_TRUE(rate.Take(30, 10, now));
}

TEST(Rate, StartsFullWhenTheLimitChanges) {
  Rate rate;
  const Instant now{milliseconds(5000)};
  EXPECT_TRUE(rate.Take(100'000, 10, now));
  EXPECT_FALSE(rate.Take(1, 10, now));
  EXPECT_TRUE(rate.Take(1, 1'000, now));
}

class ShareTest : public testing::Test {
 protected:
  ShareTest() {
    config::Config config;
    config.users = {{.name = "chat"}, {.name = "shop"}};
    config.users[0].grants.limits.subscriptions = 2;
    users_.Set(std::make_shared<Users>(config, false));
  }
  std::shared_ptr<const Login> LoginOf(const char* user) {
    return std::make_shared<Login>(users_, Identity{.user = user});
  }
  uint64_t Has(const char* user) { return users_.usage().Of(user)->subscriptions; }

  UsersInForce users_;
};

TEST_F(ShareTest, CountsForAllConnectionsOfAUser) {
  Share one(Limit::kSubscriptions);
  {
    Share two(Limit::kSubscriptions);
    EXPECT_TRUE(one.TryAdd(LoginOf("chat")));
    EXPECT_TRUE(two.TryAdd(LoginOf("chat")));
    EXPECT_FALSE(one.TryAdd(LoginOf("chat")));
    one.Return();
    EXPECT_TRUE(two.TryAdd(LoginOf("chat")));
    EXPECT_EQ(Has("chat"), 2u);
  }
  EXPECT_EQ(Has("chat"), 0u);
  EXPECT_TRUE(one.TryAdd(LoginOf("chat")));
  // The client logs in as another user.
  one.Follow(LoginOf("shop"));
  EXPECT_EQ(Has("chat"), 0u);
  EXPECT_EQ(Has("shop"), 1u);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(one.TryAdd(LoginOf("shop")));
}

TEST_F(ShareTest, HasNoLimitWithoutALogin) {
  Share share(Limit::kSubscriptions);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(share.TryAdd(nullptr));
  share.Clear();
}

TEST(UsageTable, DropsUnreferencedUsers) {
  UsageTable table;
  const std::shared_ptr<Usage> kept = table.Of("kept");
  const std::weak_ptr<Usage> forgotten = table.Of("forgotten");
  for (int i = 0; i < 2'000; ++i) table.Of(fmt::format("user{}", i));
  EXPECT_TRUE(forgotten.expired());
  EXPECT_EQ(table.Of("kept"), kept);
}

}  // namespace
}  // namespace belfry::rights
