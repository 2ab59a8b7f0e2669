// SPDX-License-Identifier: Apache-2.0
//
// Copies of topics survive whatever happens to their nodes, and it would be found if they did not.
// BELFRY_SEED repeats one seed.
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/copies.h"
#include "tests/sim/seed_count.h"

namespace belfry::sim {
namespace {

TEST(Copies, KeepWhatWasAcknowledged) {
  const char* const given = std::getenv("BELFRY_SEED");
  const uint64_t first = given != nullptr ? std::strtoull(given, nullptr, 0) : 1;
  const uint64_t count = given != nullptr ? 1 : SeedCount(BELFRY_SIM_SEEDS);
  CopiesResult all;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const CopiesResult result = RunCopies(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    if (seed % 20 == 0) {
      ASSERT_EQ(RunCopies(seed).hash, result.hash) << "seed " << seed;
    }
    all.acknowledged += result.acknowledged;
    all.cuts += result.cuts;
    all.copies += result.copies;
    all.lost += result.lost;
    all.changes += result.changes;
    all.recovered += result.recovered;
  }
  if (given != nullptr) return;
  EXPECT_GT(all.acknowledged, 10 * count);
  EXPECT_GT(all.cuts, 2 * count);
  EXPECT_GT(all.copies, 0u);
  EXPECT_GT(all.lost, 0u);
  // These are too rare for a few seeds.
  if (count < 50) return;
  EXPECT_GT(all.changes, 0u);
  EXPECT_GT(all.recovered, 0u);
}

#ifdef BELFRY_MUTANTS
struct Planted {
  std::string name;
  core::Mutant mutant;
  // Few seeds find some of them: the search begins near one that does, and tries each so many.
  uint64_t first = 1;
  uint64_t step = 1;
};

class CopiesWithAMutant : public testing::TestWithParam<Planted> {
 protected:
  ~CopiesWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(CopiesWithAMutant, AreFound) {
  constexpr uint64_t kSeeds = 500;
  uint64_t seed = GetParam().first;
  for (uint64_t tried = 0; tried < kSeeds; ++tried, seed += GetParam().step) {
    core::planted_mutant = GetParam().mutant;
    const std::string problem = RunCopies(seed).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunCopies(seed).problem, "") << "without it, too";
    return;
  }
  FAIL() << "it survives " << kSeeds << " seeds";
}

#define BELFRY_PLANTED(name, ...) \
  Planted { #name, core::Mutant::k##name __VA_OPT__(, ) __VA_ARGS__ }
INSTANTIATE_TEST_SUITE_P(
    Each, CopiesWithAMutant,
    testing::Values(BELFRY_PLANTED(PromiseNotSynced), BELFRY_PLANTED(PromiseNotLogged),
                    BELFRY_PLANTED(VoteForgotten, 181), BELFRY_PLANTED(MemberIdReused),
                    BELFRY_PLANTED(AppliedTwice), BELFRY_PLANTED(FlushesParts),
                    BELFRY_PLANTED(ForgetsUnflushed), BELFRY_PLANTED(AckBeforeMajority),
                    BELFRY_PLANTED(LeadsTooEarly), BELFRY_PLANTED(DropForgotten, 579),
                    BELFRY_PLANTED(MarkForgotten), BELFRY_PLANTED(SaidBeforeStored, 56),
                    BELFRY_PLANTED(RecoveredWithoutLog, 370, 5),
                    BELFRY_PLANTED(RecoveredInOldEpoch, 910, 5),
                    BELFRY_PLANTED(RecoveredWithAnyCopy, 140, 20),
                    BELFRY_PLANTED(RecoveredTwice, 395, 50)),
    [](const auto& info) { return info.param.name; });
#endif

}  // namespace
}  // namespace belfry::sim
