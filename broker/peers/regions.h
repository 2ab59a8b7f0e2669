// SPDX-License-Identifier: Apache-2.0
//
// The regions of a cluster as this node sees them, for warnings and metrics.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/peer_status.h"

namespace belfry::peers {

// Counts the peers in one region, except those that have shut down cleanly.
struct RegionNodes {
  size_t known = 0;
  size_t up = 0;
};
// Returns the counts for each region other than `own`.
std::map<std::string, RegionNodes> FarRegions(const std::string& own,
                                              const std::vector<cluster::PeerStatus>& peers);

// Returns a warning if the storage nodes (`keepers`) span several regions, or else an empty string.
// `self` is this node's id, and `own` its region.
std::string SpanProblem(const std::string& self, const std::string& own,
                        const std::vector<std::string>& keepers,
                        const std::vector<cluster::PeerStatus>& peers);

}  // namespace belfry::peers
