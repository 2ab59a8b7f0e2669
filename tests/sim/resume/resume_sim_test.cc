// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/resume/resume.h"
#include "tests/sim/seed_count.h"

namespace belfry::sim {
namespace {

TEST(Resume, EveryLossGivesAGapAndNothingElseDoes) {
  ResumeResult all;
  const uint64_t seeds = SeedCount(BELFRY_SIM_SEEDS);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const ResumeResult result = RunResume(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    all.delivered += result.delivered;
    all.gaps += result.gaps;
    all.forgotten += result.forgotten;
    all.restarts += result.restarts;
    all.restores += result.restores;
  }
  EXPECT_GT(all.delivered, all.gaps);
  EXPECT_GT(all.gaps, seeds);
  EXPECT_GT(all.forgotten, 5U * seeds);
  EXPECT_GT(all.restarts, 0U);
  EXPECT_GT(all.restores, 0U);
}

TEST(Resume, ASeedRepeats) { EXPECT_EQ(RunResume(3), RunResume(3)); }

#ifdef BELFRY_MUTANTS
struct ResumeBug {
  std::string name;
  core::Mutant mutant;
  // Of loss_ledger.h.
  std::string invariant;
};

class ResumeWithAMutant : public testing::TestWithParam<ResumeBug> {
 protected:
  ~ResumeWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(ResumeWithAMutant, IsFound) {
  core::planted_mutant = GetParam().mutant;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    const std::string problem = RunResume(seed).problem;
    if (!problem.starts_with(GetParam().invariant)) continue;
    RecordProperty("killing_seed", std::to_string(seed));
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunResume(seed).problem, "") << "without the bug, too";
    return;
  }
  FAIL() << "no seed finds the bug";
}

#define BELFRY_RESUME_BUG(name, invariant) \
  ResumeBug { #name, core::Mutant::k##name, #invariant }
INSTANTIATE_TEST_SUITE_P(
    Each, ResumeWithAMutant,
    testing::Values(BELFRY_RESUME_BUG(ForgottenLogSkipped, L1),
                    BELFRY_RESUME_BUG(GoneLogUntold, L1), BELFRY_RESUME_BUG(VanishedHintUntold, L1),
                    BELFRY_RESUME_BUG(SummaryIgnored, L1),
                    BELFRY_RESUME_BUG(MissingStoreIgnored, L1),
                    BELFRY_RESUME_BUG(CheckpointPassesUnread, L1),
                    BELFRY_RESUME_BUG(DeadHandleKept, L), BELFRY_RESUME_BUG(SweepSkipsTopic, L1),
                    BELFRY_RESUME_BUG(CheckpointBeforePositions, L1),
                    BELFRY_RESUME_BUG(RowsNotListed, L1), BELFRY_RESUME_BUG(RevivedInNewEpoch, L3),
                    BELFRY_RESUME_BUG(EraOutlivesLoss, L3), BELFRY_RESUME_BUG(NoLossMark, L1)),
    [](const auto& info) { return info.param.name; });
#endif

}  // namespace
}  // namespace belfry::sim
