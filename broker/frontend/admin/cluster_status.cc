// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/cluster_status.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string_view>

namespace belfry::frontend::admin {
namespace {

using cluster::LinkState;
using cluster::PeerStatus;

// Of the two links, one in each direction.
std::string_view StateOf(const PeerStatus& peer) {
  if (peer.left()) return "left";
  if (peer.up()) return peer.drained ? "drained" : "up";
  const bool down = peer.sending == LinkState::kDown && peer.receiving == LinkState::kDown;
  return down ? "down" : "joining";
}

uint64_t Milliseconds(Duration duration) {
  return static_cast<uint64_t>(std::max<int64_t>(
      0, std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()));
}

// Zero: it never was.
uint64_t Since(Instant instant, Instant now) {
  return instant == Instant() ? 0 : Milliseconds(now - instant);
}

std::string NameOf(LinkState state) { return std::string(cluster::LinkStateName(state)); }

void Fill(const PeerStatus& peer, Instant now, v1::ClusterNode& out) {
  out.set_node_id(peer.node_id);
  out.set_state(std::string(StateOf(peer)));
  out.set_peer_address(peer.peer_address);
  out.set_client_address(peer.client_address);
  out.set_problem(peer.problem);
  out.set_region(peer.region);
  out.set_zone(peer.zone);
  v1::LinkFrom& sending = *out.mutable_sending();
  sending.set_state(NameOf(peer.sending));
  sending.set_since_ms(Since(peer.sending_since, now));
  sending.set_round_trip_us(static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(peer.round_trip).count()));
  sending.set_queued_messages(peer.queued);
  sending.set_queued_bytes(peer.queued_bytes);
  sending.set_unacknowledged(peer.unacknowledged);
  sending.set_sent(peer.sent);
  sending.set_lost(peer.lost);
  sending.set_filters(peer.interest);
  sending.set_uncompressed_bytes(peer.compressed.before);
  sending.set_compressed_bytes(peer.compressed.after);
  sending.set_entry_node(peer.entry);
  v1::LinkTo& receiving = *out.mutable_receiving();
  receiving.set_state(NameOf(peer.receiving));
  receiving.set_since_ms(Since(peer.receiving_since, now));
  receiving.set_received(peer.received);
  receiving.set_interest_lag_ms(Milliseconds(peer.interest_lag));
}

}  // namespace

v1::ListNodesResponse NodesOf(const NodeSources& sources) {
  v1::ListNodesResponse response;
  v1::ClusterNode& self = *response.add_nodes();
  self.set_node_id(sources.node_id);
  self.set_state("self");
  self.set_region(sources.region);
  self.set_zone(sources.zone);
  self.set_peer_address(sources.peer_address);
  self.set_client_address(sources.endpoints.Get()->own);
  if (sources.readiness) {
    const observability::Readiness readiness = sources.readiness();
    if (!readiness.ready) self.set_problem(fmt::format("{}", fmt::join(readiness.reasons, "; ")));
  }
  if (sources.own_problem && self.problem().empty()) self.set_problem(sources.own_problem());
  if (!sources.peers) return response;
  std::vector<PeerStatus> peers = sources.peers();
  std::sort(peers.begin(), peers.end(),
            [](const PeerStatus& a, const PeerStatus& b) { return a.node_id < b.node_id; });
  const Instant now = sources.clock->Now();
  for (const PeerStatus& peer : peers) Fill(peer, now, *response.add_nodes());
  if (!sources.copies) return response;
  const std::map<std::string, cluster::CopiesStatus> copies = sources.copies();
  for (v1::ClusterNode& node : *response.mutable_nodes()) {
    const auto found = copies.find(node.node_id());
    if (found == copies.end()) continue;
    v1::NodeCopies& out = *node.mutable_copies();
    out.set_groups(found->second.groups);
    out.set_whole(found->second.whole);
    out.set_leads(found->second.leads);
    out.set_leaves(found->second.leaves);
    out.set_to_lead(found->second.to_lead);
  }
  return response;
}

ClusterCount CountNodes(const NodeSources& sources) {
  ClusterCount count;
  if (!sources.peers) return count;
  for (const PeerStatus& peer : sources.peers()) {
    const std::string_view state = StateOf(peer);
    count.nodes += state == "left" ? 0 : 1;
    if (state == "up" || state == "drained") {
      ++count.up;
    } else if (state != "left") {
      count.unlinked.push_back(peer.node_id);
    }
  }
  return count;
}

}  // namespace belfry::frontend::admin
