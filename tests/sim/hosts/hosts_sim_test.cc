// SPDX-License-Identifier: Apache-2.0
//
// Whole nodes keep their promises to clients, and planted bugs are found.
// `./dev sim --hosts --seeds 1 --seed S` repeats one seed.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "broker/core/node/mutant.h"
#include "tests/sim/hosts/hosts.h"
#include "tests/sim/seed_count.h"
#include "tests/support/belfryd_process.h"

namespace belfry::sim {
namespace {

// In another process, which has other addresses and hashes.
void ExpectSameSchedule(uint64_t seed, const HostsResult& first) {
  const test::ProgramResult second =
      test::RunProgram({"belfry_sim", "--hosts", "--seeds", "1", "--seed", std::to_string(seed)},
                       std::chrono::minutes(10));
  EXPECT_NE(second.out.find(fmt::format("schedule {:x},", first.schedule)), std::string::npos)
      << "two runs differ: " << second.out << second.err;
}

TEST(Hosts, KeepWhatWasAcknowledged) {
  HostsResult all;
  const uint64_t seeds = SeedCount(BELFRY_SIM_SEEDS);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const HostsResult result = RunHosts(seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    if (seed == 2) ExpectSameSchedule(seed, result);
    all.acknowledged += result.acknowledged;
    all.changes += result.changes;
    EXPECT_GE(result.whole_moves, 2u);
    all.recovered_publishes += result.recovered_publishes;
    all.kills += result.kills;
    all.lost_disks += result.lost_disks;
  }
  EXPECT_GT(all.acknowledged, 100u * seeds);
  EXPECT_GT(all.changes, 2u * seeds);
  EXPECT_GT(all.recovered_publishes, seeds);
  EXPECT_GT(all.kills, all.lost_disks);
  EXPECT_GT(all.lost_disks, 0u);
}

#ifdef BELFRY_MUTANTS
struct HostBug {
  std::string name;
  core::Mutant mutant;
  // A seed takes seconds, so the search begins at one that finds the bug.
  uint64_t first = 1;
};

class HostsWithAMutant : public testing::TestWithParam<HostBug> {
 protected:
  ~HostsWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(HostsWithAMutant, AreFound) {
  core::planted_mutant = GetParam().mutant;
  for (uint64_t seed = GetParam().first; seed < GetParam().first + 30; ++seed) {
    const std::string problem = RunHosts(seed).problem;
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(RunHosts(seed).problem, "") << "without the bug, too";
    return;
  }
  FAIL() << "no seed finds the bug";
}

#define BELFRY_BUG(name, ...) \
  HostBug { #name, core::Mutant::k##name __VA_OPT__(, ) __VA_ARGS__ }
INSTANTIATE_TEST_SUITE_P(
    Each, HostsWithAMutant,
    testing::Values(BELFRY_BUG(OneCopyWhileForming, 2),

                    BELFRY_BUG(KeepersNotPassedOn, 3), BELFRY_BUG(AckBeforeMajority, 2),
                    BELFRY_BUG(TransferWithoutPause), BELFRY_BUG(IdempotencyKeyWithoutUser),
                    BELFRY_BUG(IdempotencyKeyNotStored), BELFRY_BUG(SettledWithoutSource, 15)),
    [](const auto& info) { return info.param.name; });
#endif

}  // namespace
}  // namespace belfry::sim
