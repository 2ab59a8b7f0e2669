// SPDX-License-Identifier: Apache-2.0
//
// L2: three nodes are restarted one after the other under load. Sessions move, and no
// subscription has a gap.
#include <gtest/gtest.h>
#include <signal.h>

#include <string>

#include "tests/fault/replay_traffic.h"
#include "tests/fault/town.h"
#include "tests/fault/town_traffic.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

TEST(L2RollingRestart, SessionsMoveWithoutAGap) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  Town town(3, {"session.drain_window=300ms"});
  ASSERT_TRUE(town.WaitUntilJoined());
  TownTraffic traffic(town);
  ASSERT_TRUE(traffic.Start());
  const int rounds = Rounds(1, 20);
  for (int restart = 0; restart < 3 * rounds; ++restart) {
    BelfrydProcess& broker = town.broker(restart % 3);
    ASSERT_TRUE(traffic.Flows());
    broker.Signal(SIGTERM);
    ASSERT_EQ(broker.Wait(), 0) << broker.log();
    broker.Start();
    ASSERT_TRUE(town.WaitUntilJoined());
  }
  ASSERT_TRUE(traffic.Flows());
  traffic.Finish("L2", std::to_string(3 * rounds) + " planned restarts", seed);
  uint64_t moves = 0;
  for (int node = 0; node < 3; ++node) {
    moves += traffic.subscriber(node).stats().connects - 1;
    for (int from = 0; from < 3; ++from) EXPECT_EQ(traffic.gaps(from, node), 0u);
  }
  EXPECT_GE(moves, static_cast<uint64_t>(3 * rounds));
}

}  // namespace
}  // namespace belfry::test
