// SPDX-License-Identifier: Apache-2.0
//
// The nodes of the cluster as clients of Redis Sentinel see them: all of this region that are up,
// in an order in which all nodes have them. The first one is the master.
//
// Threads: a pure function of Thread-safe sources.
#pragma once

#include <string>
#include <vector>

#include "broker/frontend/admin/node_sources.h"

namespace belfry::frontend::redis {

struct RedisNode {
  std::string node_id{};
  // Where clients of Redis reach it.
  std::string address{};
};

std::vector<RedisNode> LivingNodes(const admin::NodeSources& sources, std::string own_address);

}  // namespace belfry::frontend::redis
