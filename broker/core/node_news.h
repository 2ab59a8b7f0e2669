// SPDX-License-Identifier: Apache-2.0
//
// News from the cluster that concern all reactors of a node.
//
// Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <string>

#include "broker/core/node/node.h"

namespace belfry::core {

// Every live peer knows this node's interest up to this version of the table. It may fall when a
// peer appears: that is to be said before the peer's first resync is read, so that a subscription
// is in it or waits. Wakes those who wait.
void SetKnownInterest(Node& node, uint64_t version);
// The same for the Redis server from which this node relays. On reactor 0.
void SetRelayedInterest(Node& node, uint64_t version);
// A node that keeps logs is back, or sends what it commits, or may not: readers on all reactors
// look for what they have missed there.
void TellLogsBack(const Node& node, const std::string& node_id);
// The node that keeps these logs is away: clients that read them, or may, get a notice.
void TellLogsAway(const Node& node, const std::string& node_id);
// The nodes that serve clients have changed. Every connected session is notified.
void TellEndpointsChanged(const Node& node);

}  // namespace belfry::core
