// SPDX-License-Identifier: Apache-2.0
//
// While a node is replaced, tells a lost majority from a change of leaders.
//
// Threads: Confined.
#pragma once

#include <cstdint>

#include "belfry/v1/admin.pb.h"

namespace belfry::cli {

class LeaderWatch {
 public:
  // Polls in a row in which some group has no leader and no copy is completed.
  static constexpr int kPollsMax = 6;

  // Once for each poll. `whole`: the complete copies of the node that is replaced. Leaders change
  // often while copies arrive, so each poll may find another group between two leaders.
  bool MajorityMayBeLost(const v1::ListNodesResponse& cluster, uint64_t whole) {
    const bool is_stalled = whole <= last_whole_ && SomeLackLeaders(cluster);
    last_whole_ = whole;
    stalled_polls_ = is_stalled ? stalled_polls_ + 1 : 0;
    return stalled_polls_ >= kPollsMax;
  }

  static bool SomeLackLeaders(const v1::ListNodesResponse& cluster) {
    // For each number of copies.
    constexpr uint32_t kGroups = 16;
    uint32_t leaders = 0;
    for (const v1::ClusterNode& node : cluster.nodes()) leaders += node.copies().leads();
    return leaders == 0 || leaders % kGroups != 0;
  }

 private:
  uint64_t last_whole_ = 0;
  int stalled_polls_ = 0;
};

}  // namespace belfry::cli
