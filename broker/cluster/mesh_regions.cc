// SPDX-License-Identifier: Apache-2.0
//
// The part of Mesh that handles regions: chooses each link's trunk (trunk.h), and dispatches the
// frames that arrive on trunks.
#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/cluster/calling.h"
#include "broker/cluster/dialled.h"
#include "broker/cluster/mesh.h"
#include "broker/core/node/mutant.h"
#include "common/fnv1a.h"

namespace belfry::cluster {

bool Mesh::Compresses(const peer::v1::Service& service) const {
  return options_.trunks && service.trunks() && IsFar(options_.region, service.region());
}

// Hashing spreads the senders over a region's entry nodes, and keeps each choice stable while the
// same nodes are up.
void Mesh::ChooseTrunks(Instant now) {
  if (options_.region.empty()) return;
  const auto weight = [this](const std::string& node_id) {
    return Fnv1a(node_id + membership_.options().node_id);
  };
  const auto region_of = [this](const std::string& node_id) -> const std::string& {
    return membership_.members().find(node_id)->second.service.region();
  };
  std::map<std::string_view, const std::string*> entries;
  for (const auto& [node_id, peer] : peers_) {
    if (!peer->trunk || !peer->sending.up()) continue;
    const std::string*& entry = entries[region_of(node_id)];
    if (entry == nullptr || weight(node_id) > weight(*entry)) entry = &node_id;
  }
  for (const auto& [node_id, peer] : peers_) {
    if (!peer->trunk) continue;
    const std::string* const shared = entries[region_of(node_id)];
    const std::string& entry =
        shared == nullptr || peer->sending.AvoidsRelays(now) ? node_id : *shared;
    peer->sending.SetEntry(entry, now);
  }
  trunk_users_.clear();
  for (const auto& [node_id, peer] : peers_) {
    if (!peer->trunk) continue;
    trunk_users_[&*peers_.find(peer->sending.entry())->second->trunk].emplace_back(node_id,
                                                                                   &peer->sending);
  }
}

// An entry node does not report frames that it cannot relay, so a failed relay looks like a stalled
// path between the regions. On a stalled path, resending each link's frames would multiply the
// backlog. So a link bypasses its entry node only after that node, and then the peer, have answered
// a probe.
void Mesh::WatchRelays(Instant now) {
  // Time for the peer to acknowledge the frames that reached the entry node before the probe.
  constexpr Duration kAcknowledgedWithin = std::chrono::milliseconds(300);
  if (core::Mutated(core::Mutant::kNoFallbackFromRelay)) return;
  for (const auto& [node_id, peer] : peers_) {
    SendingLink& link = peer->sending;
    RelayProbe& probe = peer->probe;
    if (!link.IsStalled(now) || link.entry() == node_id) {
      probe = {};
      // Keep avoiding relays while the direct trunk is stalled too: resent frames would only pile
      // up at an entry node.
      if (link.IsStalled(now) && link.AvoidsRelays(now)) link.AvoidRelays(now);
      continue;
    }
    SendingLink& entry = peers_.find(link.entry())->second->sending;
    if (probe.of_entry == 0) {
      entry.AskCounts(probe.of_entry = ++last_question_);
    } else if (!probe.answered_at) {
      if (entry.HasAnswered(probe.of_entry)) probe.answered_at = now;
    } else if (probe.of_peer == 0 && now - *probe.answered_at >= kAcknowledgedWithin) {
      link.AskCounts(probe.of_peer = ++last_question_);
    } else if (probe.of_peer != 0 && link.HasAnswered(probe.of_peer)) {
      link.AvoidRelays(now);
    }
  }
}

// Takes one frame from each link per round, so that duplicates of a record lie close together and
// compress well.
void Mesh::FillTrunks() {
  const Instant now = clock_.Now();
  for (const auto& [trunk, links] : trunk_users_) {
    for (bool any = true; any && trunk->writable();) {
      any = false;
      for (const auto& [node_id, link] : links) {
        Trunk::Lane lane(*trunk, node_id, link->connection_id());
        any = link->SendFrame(lane) || any;
      }
      trunk->Flush(now);
    }
  }
}

void Mesh::OnTrunkFrame(const std::string& sender, peer::v1::TrunkFrame& frame) {
  const std::string addressee = std::exchange(*frame.mutable_node_id(), sender);
  if (addressee == membership_.options().node_id) return OnRelayed(frame);
  // Relaying applies no backpressure: the window of the sender's link bounds the backlog here.
  for (const auto& connection : dialled_) {
    if (connection->Relay(addressee, frame)) return;
  }
}

void Mesh::OnRelayed(const peer::v1::TrunkFrame& frame) {
  const auto peer = peers_.find(frame.node_id());
  if (peer == peers_.end() || peer->second->calling == nullptr) return;
  peer->second->calling->OnTrunkRecords(frame);
}

}  // namespace belfry::cluster
