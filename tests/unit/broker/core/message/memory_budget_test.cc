// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/memory_budget.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace belfry::core {
namespace {

TEST(MemoryBudget, LevelsFollowWhatIsUsed) {
  MemoryBudget budget(1000, 1);
  EXPECT_EQ(budget.level(), MemoryLevel::kCalm);
  budget.Charge(600);
  EXPECT_EQ(budget.level(), MemoryLevel::kCalm);
  budget.ObserveOther(150);
  EXPECT_EQ(budget.used(), 750u);
  for (const MemoryLevel level :
       {MemoryLevel::kShed, MemoryLevel::kEvict, MemoryLevel::kRefuseSubscribers}) {
    EXPECT_EQ(budget.level(), level);
    budget.Charge(100);
  }
  EXPECT_EQ(budget.level(), MemoryLevel::kRefuseLargePublishes);
  budget.Charge(200);
  EXPECT_EQ(budget.level(), MemoryLevel::kRefusePublishes);
  budget.Release(1100);
  EXPECT_EQ(budget.level(), MemoryLevel::kCalm);
}

TEST(MemoryBudget, ExemptMemoryIsReportedButRaisesNoLevel) {
  MemoryBudget budget(1000, 1);
  budget.ObserveOther(950, /*exempt=*/300);
  EXPECT_EQ(budget.used(), 950u);
  EXPECT_EQ(budget.level(), MemoryLevel::kCalm);
}

TEST(MemoryBudget, LargeTopicsStopGrowingFirstAndSteadyOnesLast) {
  MemoryBudget budget(1000, 1);
  const auto refusals = [&](size_t used, size_t stored) {
    budget.ObserveOther(used);
    return std::vector<bool>{budget.RefusesGrowth(stored, {.is_large = true}),
                             budget.RefusesGrowth(stored, {}),
                             budget.RefusesGrowth(stored, {.is_large = true, .is_steady = true})};
  };
  EXPECT_EQ(refusals(810, 500), std::vector<bool>({false, false, false}));
  EXPECT_EQ(refusals(830, 500), std::vector<bool>({true, false, false}));
  EXPECT_EQ(refusals(860, 500), std::vector<bool>({true, true, false}));
  EXPECT_EQ(refusals(880, 500), std::vector<bool>({true, true, true}));
  EXPECT_EQ(refusals(910, budget.guaranteed()), std::vector<bool>({false, false, false}));
}

TEST(MemoryBudget, WithoutALimitAllIsCalm) {
  MemoryBudget budget(0, 1);
  budget.Charge(size_t{1} << 40);
  EXPECT_EQ(budget.level(), MemoryLevel::kCalm);
}

TEST(MemoryBudget, ThreadsThatChargeAndReleaseLeaveNothing) {
  MemoryBudget budget(1 << 30, 100);
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&budget] {
      for (int i = 0; i < 10'000; ++i) {
        budget.Charge(70);
        budget.Release(70);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_LT(budget.charged(), 16 * 100u);
}

}  // namespace
}  // namespace belfry::core
