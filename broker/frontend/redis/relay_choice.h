// SPDX-License-Identifier: Apache-2.0
//
// Decides which node relays redis.upstream for the cluster. A node is preferred if it takes
// clients, then if it reaches the upstream, then if it is the relay already, and then by its ID. A
// working relay stops only when a preferred node works too, so a planned change loses nothing.
//
// Threads: pure functions.
#pragma once

#include <span>
#include <string>

#include "broker/cluster/peer_status.h"
#include "broker/cluster/relay_state.h"

namespace belfry::frontend::redis {

struct RelayCandidate {
  std::string node_id;
  bool takes_clients = false;
  cluster::RelayState state{};
};

bool ShouldRelay(const RelayCandidate& own, std::span<const cluster::PeerStatus> peers);
// Returns the other node that relays, or would. Empty if there is none.
std::string OtherRelay(std::span<const cluster::PeerStatus> peers);
// Whether another node is subscribed at the upstream, and reaches it.
bool OtherRelayWorks(std::span<const cluster::PeerStatus> peers);
// Whether another node would take over from a relay that stops.
bool HasSuccessor(std::span<const cluster::PeerStatus> peers);

}  // namespace belfry::frontend::redis
