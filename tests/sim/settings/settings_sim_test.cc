// SPDX-License-Identifier: Apache-2.0
//
// Nodes agree on settings whatever fails, and planted bugs are found.
// `./dev sim --settings --seeds 1 --seed S` repeats one seed.
#include <gtest/gtest.h>

#include <iostream>
#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/seed_count.h"
#include "tests/sim/settings/settings.h"

namespace belfry::sim {
namespace {

TEST(Settings, ReachAllNodesAndBlockNoChange) {
  SettingsResult all;
  const uint64_t seeds = SeedCount(BELFRY_SIM_SEEDS);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const SettingsResult result = RunSettings(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    if (seed % 10 == 0) {
      ASSERT_EQ(RunSettings(seed), result) << "two runs of seed " << seed << " differ";
    }
    all.changes += result.changes;
    all.refusals += result.refusals;
    all.faults += result.faults;
    all.unconfirmed += result.unconfirmed;
    all.doubts += result.doubts;
  }
  EXPECT_GT(all.changes, 10u * seeds);
  EXPECT_GT(all.refusals, 10u * seeds);
  EXPECT_GT(all.faults, 3u * seeds);
  EXPECT_GT(all.unconfirmed, 0u);
  EXPECT_GT(all.doubts, 0u);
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
                         testing::Values(SettingsFlaw::kForgetsVersions,
                                         SettingsFlaw::kOtherFounders));

// The other mutants of the ballots need rarer interleavings, which ballots_test.cc finds.
class SettingsWithAMutant : public testing::TestWithParam<core::Mutant> {
 protected:
  void TearDown() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(SettingsWithAMutant, AreFound) {
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    core::planted_mutant = GetParam();
    const std::string problem = RunSettings(seed).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunSettings(seed).problem, "") << "without the mutant, too";
    return;
  }
  FAIL() << "no seed finds the mutant";
}

INSTANTIATE_TEST_SUITE_P(
    Each, SettingsWithAMutant,
    testing::Values(core::Mutant::kUnconfirmedByClock, core::Mutant::kRecordNotFirst,
                    core::Mutant::kEdgeNodesAgree, core::Mutant::kSilenceIsConsent,
                    core::Mutant::kStaleLeaderConforms, core::Mutant::kListNotAwaited,
                    core::Mutant::kListNotStored, core::Mutant::kLeaseWithOtherSettings,
                    core::Mutant::kInformedWithoutLease));
#endif

}  // namespace
}  // namespace belfry::sim
