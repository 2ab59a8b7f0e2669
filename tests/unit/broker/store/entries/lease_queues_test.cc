// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/lease_queues.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::store {
namespace {

TEST(LeaseQueuesTest, TheFirstThreeAreNamedInTheOrderOfTheirFirstRefusal) {
  LeaseQueues queues;
  for (const char* holder : {"a", "b", "a", "c", "d"}) queues.OnRefused(1, "job", holder);
  EXPECT_EQ(queues.Next(1, "job"), "a b c");
  EXPECT_EQ(queues.Next(1, "other"), "");
  EXPECT_EQ(queues.Next(2, "job"), "");
}

TEST(LeaseQueuesTest, WaitersThatMissedTheirTurnAreDropped) {
  LeaseQueues queues;
  for (const char* holder : {"a", "b", "c"}) queues.OnRefused(1, "job", holder);
  queues.OnGranted(1, "job", "stranger");
  EXPECT_EQ(queues.Next(1, "job"), "a b c");
  queues.OnGranted(1, "job", "b");
  EXPECT_EQ(queues.Next(1, "job"), "c");
  queues.OnGranted(1, "job", "c");
  EXPECT_EQ(queues.Next(1, "job"), "");
}

TEST(LeaseQueuesTest, WaitersThatGaveUpDoNotStayForEver) {
  LeaseQueues queues;
  queues.OnRefused(1, "job", "first");
  for (int i = 0; i < 100'000; ++i) queues.OnRefused(1, std::to_string(i), "gone");
  EXPECT_EQ(queues.Next(1, "job"), "");
  EXPECT_EQ(queues.Next(1, "99999"), "gone");
}

}  // namespace
}  // namespace belfry::store
