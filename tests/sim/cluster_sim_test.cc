// SPDX-License-Identifier: Apache-2.0
//
// Clusters under random lives keep their promises. BELFRY_SEED repeats one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/sim/cluster_lives.h"
#include "tests/sim/seed_count.h"
#include "tests/sim/stale_trunk_frame.h"

namespace belfry::sim {
namespace {

using Broken = ClusterLives::Broken;

void ExpectPromisesKept(ClusterLives::Regions regions) {
  const char* const given = std::getenv("BELFRY_SEED");
  const uint64_t first = given != nullptr ? std::strtoull(given, nullptr, 0) : 1;
  const uint64_t count = given != nullptr ? 1 : SeedCount(BELFRY_SIM_SEEDS);
  uint64_t messages = 0;
  uint64_t gaps = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const ClusterLives::Result result = ClusterLives(seed, regions).Run();
    messages += result.messages;
    gaps += result.gaps;
    if (result.broken == Broken::kNothing) continue;
    for (const std::string& event : result.events) std::cout << event << "\n";
    FAIL() << "seed " << seed << ": " << NameOf(result.broken) << ": " << result.what;
  }
  std::cout << count << " seeds, " << messages << " messages, " << gaps << " gaps\n";
  if (given == nullptr) {
    EXPECT_GT(gaps, count) << "little is lost, so little is proven";
  }
}

TEST(ClusterSimulation, KeepsItsPromises) { ExpectPromisesKept(ClusterLives::Regions::kNone); }

TEST(ClusterSimulation, KeepsThemAcrossRegions) { ExpectPromisesKept(ClusterLives::Regions::kTwo); }

TEST(ClusterSimulation, AFrameOfASendersLastLifeTakesNoRecordsPlace) {
  EXPECT_THAT(EventsAfterAStaleTrunkFrame(), testing::ElementsAre("gap total=?", "t=new"));
}

}  // namespace
}  // namespace belfry::sim
