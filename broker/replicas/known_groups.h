// SPDX-License-Identifier: Apache-2.0
//
// The leader and state of each shard, derived from the nodes' announcements (peer::v1::Service).
//
// Threads: KnownGroup is a value.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/membership.h"
#include "broker/cluster/peer_status.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/remote/wanted_placement.h"

namespace belfry::replicas {

struct KnownGroup {
  std::string leader;
  peer::v1::LedGroup led;
};
// Keyed by shard. If several nodes claim to lead a shard, the highest term wins.
using KnownGroups = std::map<uint32_t, KnownGroup>;

// Returns the shards that have a serving leader. `own` is this node's announcement.
KnownGroups GroupsOf(const cluster::Membership& membership, const peer::v1::Service& own);

// Returns the shard's leader, even if it does not serve the shard yet. Empty if none is connected.
std::string LeaderOf(uint32_t group, const cluster::Membership& membership,
                     const peer::v1::Service& own);

// Returns the shards that exist, for a node without replicas. Includes shards without a known
// leader, because all shards of a replication factor start together.
std::vector<uint32_t> ShardsImpliedBy(const KnownGroups& known);

// Returns true if the leader reports that all logs which `wanted` assigns to its shard have
// arrived.
bool IsSettled(const peer::v1::LedGroup& led, const WantedPlacement& wanted);

// Counts for each node the replicas that it should have, has complete, leads and is giving up.
std::map<std::string, cluster::CopiesStatus> CountReplicas(
    const KnownGroups& known, const std::vector<uint32_t>& groups, const ShardMap& keepers,
    const WantedPlacement& wanted, const std::map<std::string, uint64_t>& members);

}  // namespace belfry::replicas
