// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "tests/sim/replay_world.h"
#include "tests/sim/seed_count.h"

namespace belfry::sim {
namespace {

const uint64_t kSeeds = SeedCount(BELFRY_SIM_SEEDS);

void RunSeeds(ReplayTraffic traffic, ReplayResult& all) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const ReplayResult result = RunReplaySeed(seed, traffic);
    ASSERT_FALSE(result.violation) << "seed " << seed << ": " << *result.violation;
    all.delivered += result.delivered;
    all.chunks += result.chunks;
    all.gaps += result.gaps;
    all.resets += result.resets;
    all.resumes += result.resumes;
    all.reopened += result.reopened;
    all.retries += result.retries;
    all.additions += result.additions;
    all.expiries += result.expiries;
    all.comparisons += result.comparisons;
  }
  // What did not happen was not tested.
  EXPECT_GT(all.delivered, kSeeds);
  EXPECT_GT(all.chunks, 0u);
  EXPECT_GT(all.gaps, 0u);
  EXPECT_GT(all.resets, 0u);
  EXPECT_GT(all.resumes, 0u);
  EXPECT_GT(all.reopened, 0u);
  EXPECT_GT(all.retries, 0u);
  testing::Test::RecordProperty("delivered", std::to_string(all.delivered));
}

TEST(ReplaySimulation, KeepsItsPromises) {
  ReplayResult all;
  RunSeeds(ReplayTraffic::kMessages, all);
}

TEST(ReplaySimulation, KeepsItsPromisesAboutValues) {
  ReplayResult all;
  RunSeeds(ReplayTraffic::kValues, all);
  EXPECT_GT(all.additions, kSeeds);
  EXPECT_GT(all.expiries, kSeeds);
  EXPECT_GT(all.comparisons, kSeeds);
}

}  // namespace
}  // namespace belfry::sim
