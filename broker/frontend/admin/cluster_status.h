// SPDX-License-Identifier: Apache-2.0
//
// The cluster as operators see it from this node.
//
// Threads: Thread-safe, as the functions of the sources that they ask.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/node_sources.h"

namespace belfry::frontend::admin {

v1::ListNodesResponse NodesOf(const NodeSources& sources);

// This node included, those that left not.
struct ClusterCount {
  uint32_t nodes = 1;
  uint32_t up = 1;
  std::vector<std::string> unlinked{};
};
ClusterCount CountNodes(const NodeSources& sources);

}  // namespace belfry::frontend::admin
