// SPDX-License-Identifier: Apache-2.0
//
// Broadcasts cluster events to all reactors of a node.
//
// Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "broker/core/node/node.h"

namespace belfry::core {

// What a node's logs need of its peers.
class PeerNews {
 public:
  // Calls `done` when the peers have all that has been routed to them, or know that they do not.
  virtual void AwaitDelivery(std::function<void()> done) = 0;
  // Makes the peers call TellLogDeleted, each when it has all that has been routed to it.
  virtual void SendLogDeleted(const std::string& topic) = 0;

 protected:
  ~PeerNews() = default;
};

// Records that every live peer knows this node's interest up to this version of the table, and
// wakes the waiting subscriptions. The version may fall when a peer appears. Report that before the
// peer's first resync is read, so that each subscription is either in the resync or waits.
void SetKnownInterest(Node& node, uint64_t version);
// Like SetKnownInterest, for the Redis server from which this node relays. Call on reactor 0.
void SetRelayedInterest(Node& node, uint64_t version);
// Makes the readers on all reactors look for messages that they missed on a storage node. Call when
// that node is back, or starts to send its commits, or may have failed to send some.
void TellLogsBack(const Node& node, const std::string& node_id);
// Reports that a storage node is unavailable. Clients that read its logs, or may, get a notice.
void TellLogsAway(const Node& node, const std::string& node_id);
// Makes the mirrors of the topic look for its log, after the messages that are on their way to
// them.
void TellLogDeleted(Node& node, const std::string& topic);
// Notifies every connected session that the set of nodes that serve clients has changed.
void TellEndpointsChanged(const Node& node);

}  // namespace belfry::core
