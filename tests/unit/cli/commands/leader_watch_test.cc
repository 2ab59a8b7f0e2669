// SPDX-License-Identifier: Apache-2.0
#include "cli/commands/leader_watch.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace belfry::cli {
namespace {

v1::ListNodesResponse ClusterWithLeaders(uint32_t leaders) {
  v1::ListNodesResponse cluster;
  cluster.add_nodes()->mutable_copies()->set_leads(leaders / 2);
  cluster.add_nodes()->mutable_copies()->set_leads(leaders - leaders / 2);
  return cluster;
}

TEST(LeaderWatchTest, ReportsShardsThatStayWithoutALeader) {
  for (const uint32_t leaders : {0, 15, 31}) {
    LeaderWatch watch;
    for (int poll = 1; poll < LeaderWatch::kPollsMax; ++poll) {
      EXPECT_FALSE(watch.MajorityMayBeLost(ClusterWithLeaders(leaders), 0));
    }
    EXPECT_TRUE(watch.MajorityMayBeLost(ClusterWithLeaders(leaders), 0));
  }
}

TEST(LeaderWatchTest, WaitsWhileReplicasAreCopied) {
  LeaderWatch watch;
  // The first poll may still count the replicas on the lost disk.
  EXPECT_FALSE(watch.MajorityMayBeLost(ClusterWithLeaders(15), 11));
  for (uint64_t poll = 0; poll < 48; ++poll) {
    EXPECT_FALSE(watch.MajorityMayBeLost(ClusterWithLeaders(15), poll / 3));
  }
}

TEST(LeaderWatchTest, ResetsWhenAllShardsHaveLeaders) {
  LeaderWatch watch;
  for (int poll = 0; poll < 20; ++poll) {
    EXPECT_FALSE(watch.MajorityMayBeLost(ClusterWithLeaders(poll % 4 == 0 ? 16 : 15), 0));
  }
}

}  // namespace
}  // namespace belfry::cli
