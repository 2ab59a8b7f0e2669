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

// Of the peers in one region, without those that have stopped as planned.
struct RegionNodes {
  size_t known = 0;
  size_t up = 0;
};
// Without the region `own`.
std::map<std::string, RegionNodes> FarRegions(const std::string& own,
                                              const std::vector<cluster::PeerStatus>& peers);

// Empty: the nodes that store topics, `keepers`, are in one region.
std::string SpanProblem(const std::string& self, const std::string& own,
                        const std::vector<std::string>& keepers,
                        const std::vector<cluster::PeerStatus>& peers);

}  // namespace belfry::peers
