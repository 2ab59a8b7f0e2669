// SPDX-License-Identifier: Apache-2.0
//
// The two links with one peer as operators and metrics see them.
//
// Threads: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"

#include "broker/cluster/relay_state.h"

namespace belfry::cluster {

enum class LinkState : uint8_t {
  kDown,
  // Connected; interest is being exchanged.
  kSyncing,
  kUp,
  // The peer has stopped, planned.
  kLeft,
};
// "down", "syncing", "up", "left".
std::string_view LinkStateName(LinkState state);

// Of topics with copies: groups of them that a node keeps, those of which it has all, and those
// that it leads.
struct CopiesStatus {
  uint32_t groups = 0;
  uint32_t whole = 0;
  // Of which their leaders can still give it something.
  uint32_t to_come = 0;
  uint32_t leads = 0;
  // Other nodes get what it has of these.
  uint32_t leaves = 0;
  // That it leads when leaders are spread.
  uint32_t to_lead = 0;
};

// A node without a region is near to all.
inline bool IsFar(std::string_view region, std::string_view other) {
  return !region.empty() && !other.empty() && region != other;
}

// What was sent compressed.
struct CompressedBytes {
  uint64_t before = 0;
  uint64_t after = 0;
};

// For operators and metrics.
struct PeerStatus {
  std::string node_id;
  std::string peer_address;
  std::string client_address;
  // Where clients of Redis connect; empty: nowhere, or it does not say.
  std::string redis_address{};
  std::string region{};
  std::string zone{};
  // Why it is not connected, or what is wrong with the connection; empty if all is well.
  std::string problem;
  // It serves no clients, by an operator's word.
  bool drained = false;
  // It takes clients: it has joined, is not drained, and does not stop.
  bool takes_clients = true;
  // It may relay what redis.upstream publishes.
  bool can_relay = false;
  RelayState relay{};
  // It can be asked for its topics and sessions.
  bool answers_looks = false;

  // Our connection to it.
  LinkState sending = LinkState::kDown;
  Instant sending_since;
  Duration round_trip{0};
  // Records that wait to be sent, and those sent that it has not acknowledged.
  uint64_t queued = 0;
  uint64_t queued_bytes = 0;
  // This node sends it smaller packets than usual, of so many bytes at most, because larger ones
  // did not arrive; 0: it does not.
  uint64_t packet_bytes = 0;
  uint64_t unacknowledged = 0;
  uint64_t sent = 0;
  // Records that it never got.
  uint64_t lost = 0;
  // Filters that it wants.
  uint64_t interest = 0;
  // Over the connections with it, also for other nodes of its region.
  CompressedBytes compressed{};
  // Through which its records enter its region. Empty: they take no trunk.
  std::string entry{};

  // Its connection to us.
  LinkState receiving = LinkState::kDown;
  Instant receiving_since;
  uint64_t received = 0;
  // For how long it has owed us the acknowledgement of our interest; zero: it owes none.
  Duration interest_lag{0};

  // How far its clock is ahead of this node's, at least; zero also if that is not known.
  Duration clock_ahead{0};

  // Linked in both directions.
  bool up() const { return sending == LinkState::kUp && receiving == LinkState::kUp; }
  // It has stopped, planned, as it said on either link.
  bool left() const { return sending == LinkState::kLeft || receiving == LinkState::kLeft; }
};

}  // namespace belfry::cluster
