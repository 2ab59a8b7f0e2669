// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/redis_nodes.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/peer_status.h"

namespace belfry::frontend::redis {

std::vector<RedisNode> LivingNodes(const admin::NodeSources& sources, std::string own_address) {
  std::vector<RedisNode> nodes = {{sources.node_id, std::move(own_address)}};
  if (sources.peers) {
    for (const cluster::PeerStatus& peer : sources.peers()) {
      if (!peer.up() || !peer.takes_clients || peer.redis_address.empty()) continue;
      if (cluster::IsFar(sources.region, peer.region)) continue;
      nodes.push_back({peer.node_id, peer.redis_address});
    }
  }
  std::sort(nodes.begin(), nodes.end(),
            [](const RedisNode& a, const RedisNode& b) { return a.node_id < b.node_id; });
  return nodes;
}

}  // namespace belfry::frontend::redis
