// SPDX-License-Identifier: Apache-2.0
//
// Distinguishes lost quorum from leader changes while a node is being replaced.
//
// Threads: Confined.
#pragma once

#include <cstdint>

#include "belfry/v1/admin.pb.h"

namespace belfry::cli {

class LeaderWatch {
 public:
  // The limit of consecutive polls in which some shard has no leader and no replica is completed.
  static constexpr int kPollsMax = 6;

  // Call once per poll. `whole` is the number of complete replicas on the node being replaced.
  // Leaders change often while replicas are copied, so each poll may find a different shard between
  // two leaders.
  bool MajorityMayBeLost(const v1::ListNodesResponse& cluster, uint64_t whole) {
    const bool is_stalled = whole <= last_whole_ && SomeLackLeaders(cluster);
    last_whole_ = whole;
    stalled_polls_ = is_stalled ? stalled_polls_ + 1 : 0;
    return stalled_polls_ >= kPollsMax;
  }

  static bool SomeLackLeaders(const v1::ListNodesResponse& cluster) {
    // The number of shards for each replication factor.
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
