// SPDX-License-Identifier: Apache-2.0
//
// Who leads each group of nodes with copies, as this node hears from the leaders.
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
#include "broker/replicas/remote/wanted_copies.h"

namespace belfry::replicas {

struct KnownGroup {
  std::string leader;
  peer::v1::LedGroup led;
};
// By group; of those that say so the one with the greatest term.
using KnownGroups = std::map<uint32_t, KnownGroup>;

// `own`: what this node says of itself.
KnownGroups GroupsOf(const cluster::Membership& membership, const peer::v1::Service& own);

// The node that leads the group, also while it does not answer for it yet; empty: none is there.
std::string LeaderOf(uint32_t group, const cluster::Membership& membership,
                     const peer::v1::Service& own);

// All logs that the group is to have by these settings have moved there, as its leader knows them.
bool IsSettled(const peer::v1::LedGroup& led, const WantedCopies& wanted);

// Which copies each node has, of those that it is to keep.
std::map<std::string, cluster::CopiesStatus> CopiesOf(
    const KnownGroups& known, const std::vector<uint32_t>& groups, const ShardMap& keepers,
    const WantedCopies& wanted, const std::map<std::string, uint64_t>& members);

}  // namespace belfry::replicas
