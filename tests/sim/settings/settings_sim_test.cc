// SPDX-License-Identifier: Apache-2.0
//
// Nodes agree on settings whatever fails, and planted bugs are found.
// `./dev sim --settings --seeds 1 --seed S` repeats one seed.
#include <gtest/gtest.h>

#include <iostream>
#include <string>

#include "tests/sim/settings/settings.h"

namespace belfry::sim {
namespace {

TEST(Settings, ReachAllNodesAndBlockNoChange) {
  SettingsResult all;
  for (uint64_t seed = 1; seed <= BELFRY_SIM_SEEDS; ++seed) {
    const SettingsResult result = RunSettings(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    if (seed % 10 == 0) {
      ASSERT_EQ(RunSettings(seed), result) << "two runs of seed " << seed << " differ";
    }
    all.changes += result.changes;
    all.refusals += result.refusals;
    all.faults += result.faults;
  }
  EXPECT_GT(all.changes, 10u * BELFRY_SIM_SEEDS);
  EXPECT_GT(all.refusals, 10u * BELFRY_SIM_SEEDS);
  EXPECT_GT(all.faults, 5u * BELFRY_SIM_SEEDS);
}

#ifdef BELFRY_MUTANTS
class SettingsWithAFlaw : public testing::TestWithParam<SettingsFlaw> {};

TEST_P(SettingsWithAFlaw, AreFound) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const std::string problem = RunSettings(seed, GetParam()).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    EXPECT_EQ(RunSettings(seed).problem, "") << "without the flaw, too";
    return;
  }
  FAIL() << "no seed finds the flaw";
}

INSTANTIATE_TEST_SUITE_P(Each, SettingsWithAFlaw,
                         testing::Values(SettingsFlaw::kForgetsSettings,
                                         SettingsFlaw::kForgetsVersions,
                                         SettingsFlaw::kNoCoordinator, SettingsFlaw::kOtherFounders,
                                         SettingsFlaw::kClocksDiffer));
#endif

}  // namespace
}  // namespace belfry::sim
