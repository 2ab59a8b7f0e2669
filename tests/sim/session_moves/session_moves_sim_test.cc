// SPDX-License-Identifier: Apache-2.0
//
// Sessions that move keep their promises, and planted bugs are found. BELFRY_SEED repeats one seed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/seed_count.h"
#include "tests/sim/session_moves/session_moves.h"

namespace belfry::sim {
namespace {

using core::MoveResult;

TEST(SessionMovesSimulation, KeepsEveryMessageOrGivesAGap) {
  const char* const given = std::getenv("BELFRY_SEED");
  const uint64_t first = given != nullptr ? std::strtoull(given, nullptr, 0) : 1;
  const uint64_t seeds = given != nullptr ? 1 : SeedCount(BELFRY_SIM_SEEDS);
  SessionMovesResult all;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const SessionMovesResult result = RunSessionMoves(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed
                                  << ", moves by result: " << testing::PrintToString(result.moves);
    for (size_t i = 0; i < all.moves.size(); ++i) all.moves.at(i) += result.moves.at(i);
  }
  for (size_t i = 0; i < all.moves.size(); ++i) {
    if (core::kMoveCauses.at(i).empty()) continue;
    std::cout << core::kMoveCauses.at(i) << ": " << all.moves.at(i) << "\n";
  }
  if (given != nullptr) return;
  EXPECT_GT(all.moves.at(static_cast<size_t>(MoveResult::kWhole)), 3 * seeds);
  EXPECT_GT(all.moves.at(static_cast<size_t>(MoveResult::kNodeUnreachable)), 0u);
}

#ifdef BELFRY_MUTANTS
struct MoveBug {
  std::string name;
  core::Mutant mutant;
  // What may go wrong first.
  std::string kinds;
};

class SessionMovesWithAMutant : public testing::TestWithParam<MoveBug> {
 protected:
  ~SessionMovesWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(SessionMovesWithAMutant, AreFound) {
  constexpr uint64_t kSeeds = 5000;
  core::planted_mutant = GetParam().mutant;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const std::string problem = RunSessionMoves(seed).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    EXPECT_THAT(problem, testing::ContainsRegex("^(" + GetParam().kinds + "):"));
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunSessionMoves(seed).problem, "") << "without the bug, too";
    return;
  }
  FAIL() << "it survives " << kSeeds << " seeds";
}

#define BELFRY_BUG(name, kinds) \
  MoveBug { #name, core::Mutant::k##name, kinds }
INSTANTIATE_TEST_SUITE_P(
    Each, SessionMovesWithAMutant,
    testing::Values(
        BELFRY_BUG(CutBeforeStandbyIsKnown, "silent loss"),
        BELFRY_BUG(OldSessionTakesAll, "repeat"), BELFRY_BUG(StandbyTakesAll, "repeat"),
        BELFRY_BUG(CutBehindTheNumber, "repeat|silent loss"),
        BELFRY_BUG(CutSkipsThreads, "repeat|silent loss"),
        BELFRY_BUG(CutSkipsPeers, "repeat|silent loss"), BELFRY_BUG(GoAwayOvertakes, "silent loss"),
        BELFRY_BUG(ReleaseSkipsThreads, "repeat"), BELFRY_BUG(StandbyIgnoresNewPeer, "silent loss"),
        BELFRY_BUG(StandbyKeepsFiltering, "silent loss"),
        BELFRY_BUG(FramesNotCounted, "silent loss"),
        BELFRY_BUG(ReleaseBeforePublishesArrive, "reordering"),
        BELFRY_BUG(LateSubscribeAnswered, "silent loss"), BELFRY_BUG(LanesNotHeld, "silent loss"),
        BELFRY_BUG(LateSubscriptionGetsNoGap, "silent loss"),
        BELFRY_BUG(StandbyIgnoresLoss, "silent loss"), BELFRY_BUG(OwedGapsStay, "silent loss"),
        BELFRY_BUG(StayingSessionGetsNoGap, "silent loss"),
        BELFRY_BUG(MovedSubscriberUncounted, "nobody there"),
        BELFRY_BUG(CrossedCutIgnored, "repeat|silent loss"),
        BELFRY_BUG(NextLeaderLacksCut, "needless gap|nobody there")),
    [](const auto& info) { return info.param.name; });
#endif

}  // namespace
}  // namespace belfry::sim
