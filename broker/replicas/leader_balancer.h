// SPDX-License-Identifier: Apache-2.0
//
// Decides which groups this node hands over to another leader. The best leader of a group has a
// complete copy and reaches the most nodes. Among equals it is the group's first keeper, which
// spreads the groups evenly.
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

// The keepers that this node is connected with in both directions.
std::vector<std::string> ReachedKeepers(const Peers& peers, const ShardMap& keepers);

class LeaderBalancer {
 public:
  // Groups that move only for balance move one at a time, so that few publishers wait.
  static constexpr Duration kBalanceEvery = std::chrono::seconds(2);

  // A group that this node leads.
  struct Led {
    uint32_t group = 0;
    // Its keepers without a complete copy.
    std::vector<std::string> lacking{};
    // Messages in memory are lost with a change of leader, so it does not move for balance.
    bool uses_memory = false;
  };
  struct Handover {
    uint32_t group = 0;
    std::string node_id;

    bool operator==(const Handover&) const = default;
  };

  explicit LeaderBalancer(std::string node_id) : node_id_(std::move(node_id)) {}

  // From now on this node hands over every group that another node can lead.
  void Resign() { resigned_ = true; }
  // `disk_full`: the same, for now.
  std::vector<Handover> Plan(std::span<const Led> led, const Peers& peers, const ShardMap& keepers,
                             bool disk_full, Instant now);

 private:
  const std::string node_id_;
  bool resigned_ = false;
  Instant next_balance_{};
};

}  // namespace belfry::replicas
