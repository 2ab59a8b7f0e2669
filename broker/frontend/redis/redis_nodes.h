// SPDX-License-Identifier: Apache-2.0
//
// The cluster as Redis Sentinel clients see it: the nodes of this region that are up, sorted by id
// so that all nodes agree. The first one is the master.
//
// Threads: a pure function of Thread-safe sources.
#pragma once

#include <string>
#include <vector>

#include "broker/frontend/admin/node_sources.h"

namespace belfry::frontend::redis {

struct RedisNode {
  std::string node_id{};
  // The address at which Redis clients reach the node.
  std::string address{};
};

std::vector<RedisNode> LivingNodes(const admin::NodeSources& sources, std::string own_address);

}  // namespace belfry::frontend::redis
