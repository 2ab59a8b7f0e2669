// SPDX-License-Identifier: Apache-2.0
//
// Logs survive their moves between nodes and groups, and planted bugs are found.
// `./dev sim --moves --seeds 1 --seed S` repeats one seed.
#include <gtest/gtest.h>

#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/moves/moves.h"

namespace belfry::sim {
namespace {

TEST(Moves, KeepEachLogWhole) {
  MovesResult all;
  for (uint64_t seed = 1; seed <= BELFRY_SIM_SEEDS; ++seed) {
    const MovesResult result = RunMoves(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    if (seed % 10 == 0) {
      ASSERT_EQ(RunMoves(seed), result) << "two runs of seed " << seed << " differ";
    }
    all.acknowledged += result.acknowledged;
    all.changes += result.changes;
    all.faults += result.faults;
  }
  EXPECT_GT(all.acknowledged, 20u * BELFRY_SIM_SEEDS);
  EXPECT_GT(all.changes, 2u * BELFRY_SIM_SEEDS);
  EXPECT_GT(all.faults, 5u * BELFRY_SIM_SEEDS);
}

#ifdef BELFRY_MUTANTS
struct MoveBug {
  std::string name;
  core::Mutant mutant;
  // Few seeds find some of the bugs: the search begins at one that does.
  uint64_t first = 1;
};

class MovesWithAMutant : public testing::TestWithParam<MoveBug> {
 protected:
  ~MovesWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(MovesWithAMutant, AreFound) {
  core::planted_mutant = GetParam().mutant;
  for (uint64_t seed = GetParam().first; seed < GetParam().first + 300; ++seed) {
    const std::string problem = RunMoves(seed).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunMoves(seed).problem, "") << "without the bug, too";
    return;
  }
  FAIL() << "no seed finds the bug";
}

#define BELFRY_BUG(name, ...) \
  MoveBug { #name, core::Mutant::k##name __VA_OPT__(, ) __VA_ARGS__ }
INSTANTIATE_TEST_SUITE_P(
    Each, MovesWithAMutant,
    testing::Values(BELFRY_BUG(SettledWithoutSource), BELFRY_BUG(OldLeaderHasNoLogs),
                    BELFRY_BUG(LogMadeInGroupTooEarly), BELFRY_BUG(LogMadeAtHomeTooEarly),
                    BELFRY_BUG(MovedWithoutProducers), BELFRY_BUG(MovedWithoutValues)),
    [](const auto& info) { return info.param.name; });
#endif

}  // namespace
}  // namespace belfry::sim
