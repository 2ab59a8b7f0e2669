// SPDX-License-Identifier: Apache-2.0
//
// Chooses the shards whose leadership this node transfers, and to which nodes. The best leader has
// a complete replica and reaches the most storage nodes. Ties go to the earliest node in
// ShardMap::KeepersOf, which spreads the leaders evenly.
//
// Threads: Confined to its owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/membership.h"
#include "broker/replicas/remote/shard_map.h"
#include "common/clock.h"

namespace belfry::replicas {

using Peers = std::map<std::string, cluster::Member, std::less<>>;

// Returns the storage nodes that this node is connected to in both directions.
std::vector<std::string> ReachedStorageNodes(const Peers& peers, const ShardMap& keepers);

class LeaderBalancer {
 public:
  // Transfers that only improve the balance are this far apart, so that few publishers wait.
  static constexpr Duration kBalanceEvery = std::chrono::seconds(2);
  // The grace period before a shard with in-memory topics moves to a better-connected node. Nodes
  // detect a peer's failure or recovery at different times, up to one reconnect backoff apart.
  static constexpr Duration kReachPatience = std::chrono::seconds(10);

  // A shard that this node leads.
  struct Led {
    uint32_t group = 0;
    // The shard's storage nodes that lack a complete replica.
    std::vector<std::string> lacking{};
    // A change of leader loses in-memory topics, so such a shard never moves just for balance.
    bool uses_memory = false;
  };
  struct Handover {
    uint32_t group = 0;
    std::string node_id;

    bool operator==(const Handover&) const = default;
  };

  explicit LeaderBalancer(std::string node_id) : node_id_(std::move(node_id)) {}

  // Makes Plan hand over every shard that another node can lead.
  void Resign() { resigned_ = true; }
  // Returns the transfers to start now. `disk_full` acts like Resign for this call only.
  std::vector<Handover> Plan(std::span<const Led> led, const Peers& peers, const ShardMap& keepers,
                             bool disk_full, Instant now);

 private:
  const std::string node_id_;
  bool resigned_ = false;
  Instant next_balance_{};
  // By shard: since when another node has reached more storage nodes than this one.
  std::map<uint32_t, Instant> outreached_since_;
};

}  // namespace belfry::replicas
