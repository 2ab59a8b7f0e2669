// SPDX-License-Identifier: Apache-2.0
//
// Bugs planted in the links between nodes: the lives of clusters find each of them.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/core/node/mutant.h"
#include "tests/sim/cluster_lives.h"
#include "tests/sim/stale_trunk_frame.h"

namespace belfry::sim {
namespace {

using core::Mutant;
using Broken = ClusterLives::Broken;
constexpr auto kTwoRegions = ClusterLives::Regions::kTwo;

struct Planted {
  std::string name;
  Mutant mutant;
  // What may break first.
  std::vector<Broken> killers;
  ClusterLives::Regions regions = ClusterLives::Regions::kNone;
};
void PrintTo(const Planted& planted, std::ostream* out) { *out << planted.name; }

class ClusterMutants : public testing::TestWithParam<Planted> {
 protected:
  ~ClusterMutants() override { core::planted_mutant = Mutant::kNone; }
};

TEST_P(ClusterMutants, AreFound) {
  constexpr uint64_t kSeeds = 300;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    core::planted_mutant = GetParam().mutant;
    const Broken broken = ClusterLives(seed, GetParam().regions).Run().broken;
    core::planted_mutant = Mutant::kNone;
    if (broken == Broken::kNothing) continue;
    const auto& killers = GetParam().killers;
    EXPECT_NE(std::find(killers.begin(), killers.end(), broken), killers.end())
        << "seed " << seed << " broke " << NameOf(broken);
    EXPECT_EQ(ClusterLives(seed, GetParam().regions).Run().broken, Broken::kNothing)
        << "without it, too";
    return;
  }
  FAIL() << "it survives " << kSeeds << " seeds";
}

TEST(TrunkMutants, AStaleFrameThatIsTakenIsFound) {
  core::planted_mutant = Mutant::kStaleTrunkFrameTaken;
  const std::vector<std::string> events = EventsAfterAStaleTrunkFrame();
  core::planted_mutant = Mutant::kNone;
  EXPECT_EQ(std::ranges::count(events, "t=new"), 0);
}

INSTANTIATE_TEST_SUITE_P(
    Each, ClusterMutants,
    testing::Values(
        Planted{"DeltaLost", Mutant::kInterestDeltaLost, {Broken::kHole, Broken::kUnsettled}},
        Planted{"ResyncSkipped", Mutant::kResyncSkipped, {Broken::kHole, Broken::kUnsettled}},
        Planted{"AcknowledgedEarly", Mutant::kInterestAckEarly, {Broken::kHole}},
        Planted{"NoEarlyDelivery", Mutant::kNoEarlyDelivery, {Broken::kHole}},
        Planted{"GapDropped", Mutant::kPeerGapDropped, {Broken::kHole}},
        Planted{"HealMiscounted",
                Mutant::kHealMiscounted,
                {Broken::kHole, Broken::kTwice, Broken::kUnsettled}},
        Planted{"ForwardedTwice", Mutant::kForwardedTwice, {Broken::kTwice}},
        Planted{"NoGapAtHeal", Mutant::kNoGapAtHeal, {Broken::kHole}},
        Planted{"QuietAfterPublish", Mutant::kQuietAfterPublish, {Broken::kHole}},
        Planted{"TrunkHoleIgnored",
                Mutant::kTrunkHoleIgnored,
                {Broken::kHole, Broken::kUnsettled},
                kTwoRegions},
        Planted{"TrunkNotRewound",
                Mutant::kTrunkNotRewound,
                {Broken::kUnsettled, Broken::kUncalledGap},
                kTwoRegions},
        Planted{"NoFallbackFromRelay",
                Mutant::kNoFallbackFromRelay,
                {Broken::kUnsettled},
                kTwoRegions}),
    [](const auto& info) { return info.param.name; });

}  // namespace
}  // namespace belfry::sim
