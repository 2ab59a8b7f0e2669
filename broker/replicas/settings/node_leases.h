// SPDX-License-Identifier: Apache-2.0
//
// Decides whether this node is "informed": certain that no topic has become a replay topic without
// its knowledge. Only an informed node acknowledges a message that it does not store
// (core::Node::informed_until). These leases belong to nodes, and are unrelated to clients' leases.
//
// A storage node that counts (ballots.h) is informed, because a change of replay waits for it. Any
// other node needs a lease. The storage nodes list every node that requests one, and a change of
// replay waits for the listed nodes, too.
//
//     each node, every 3 s ── digest ─▶ storage node: lists it durably; grants if digests are equal
//     granted by a majority: 50 minutes; by one: 10 s. The list keeps the node for an hour.
//
// A cluster without storage nodes has no replay topics, and grants no leases. A node that has seeds
// knows that its cluster is of this kind only once another node has said so.
//
// A node that an operator has removed may be switched off at any time. It uses each lease for only
// kBriefLease, so changes stop waiting for it a few seconds after its last request.
//
// Storage nodes also send the requests to each other. They use the answers to merge their lists,
// recover their votes (Ballots::Recover), and learn when a change of replay has reached all nodes.
//
// Threads: Confined to reactor 0. Ownership: what it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/cluster/seed_addresses.h"
#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

class NodeLeases {
 public:
  static constexpr Duration kBriefLease = std::chrono::seconds(3);

  NodeLeases(SettingsExchange& settings, const Participants& nodes)
      : settings_(settings), nodes_(nodes), node_(settings.options()) {}

  void Join(cluster::Mesh& mesh);
  void SetSeeds(std::vector<cluster::SeedAddresses> seeds) { seeds_ = std::move(seeds); }
  void Tick();
  void EndTurn();
  void FillService(peer::v1::Service& service) const { service.set_lease_ended(ended_); }
  // Call when the node starts to serve clients.
  void OnReady() { serves_ = true; }
  // Gives up the lease at shutdown, so that changes need not wait for this node.
  void Leave();

  // Handles a peer's request for a lease.
  void Answer(const peer::v1::LookSettings& question,
              const std::function<void(peer::v1::LookAnswer)>& reply);
  // Stops waiting for a node that an operator has removed. Does nothing if the node is connected.
  void Remove(const std::string& node_id);

  // Returns the nodes that the latest change of replay has yet to reach. Call it on a storage node.
  std::vector<std::string> Awaited() const;
  // Whether this node is about to become informed. A starting node waits meanwhile.
  bool soon() const;
  // Explains why this node is not informed. Empty if it is.
  std::string problem() const;

 private:
  // One round of requests to all reachable storage nodes.
  struct Round {
    // When the requests were sent, by Clock::SinceBoot. The lease counts from this time.
    Duration sent{};
    uint32_t renewal = 0;
    std::vector<std::string> storage{};
    std::set<std::string> granted{};
  };

  // Whether another node, or the lack of any other seed, shows that there are no storage nodes.
  bool FindsNoStorage() const;
  bool grants() const;
  bool informed() const;
  Duration Now() const { return node_.clock.SinceBoot(); }
  void Extend(Duration until);
  void End();
  // Copies the lease state to core::Node.
  void Publish();
  // Ends the listed leases that their holders have announced as given up.
  void NoteGoodbyes();
  // Treats removed nodes that have vanished as if they had shut down.
  void GiveUpRemoved();
  bool MayHoldBriefLease(const std::string& node_id) const;
  bool is_removed() const;
  void Ask();
  void OnAnswer(Round& round, const std::string& node_id, const peer::v1::SettingsVote& vote);
  void Recover();
  // Returns the state that decides whether a request is granted. When it changes, an urgent request
  // is repeated at once.
  std::vector<uint64_t> Situation() const;
  // Tracks which nodes have the latest change of replay, and advances replay_spread once all have
  // it. Returns this node's digest.
  uint64_t WatchSpread();

  SettingsExchange& settings_;
  const Participants& nodes_;
  const SettingsExchange::Options& node_;
  cluster::Mesh* mesh_ = nullptr;
  std::vector<cluster::SeedAddresses> seeds_;
  // The node knows the storage nodes, or FindsNoStorage has been true.
  bool knows_cluster_ = false;
  bool serves_ = false;
  bool leaving_ = false;
  // The last renewal that has ended (see peer::v1::LeaseHolder). The current renewal is ended_ + 1.
  uint32_t ended_ = 0;
  Duration leased_until_{};
  // Since when this node has had no lease although it can reach a storage node.
  std::optional<Instant> asking_since_{};
  Instant asked_at_{};
  // Situation() at the last request.
  std::vector<uint64_t> asked_in_{};
  // The generation of this node's list whose ended entries each storage node has received.
  std::map<std::string, uint64_t> told_;
  // The version of the latest change of replay, the nodes that have announced that change, and the
  // storage nodes that have sent their list since they stored it.
  uint64_t watched_ = 0;
  std::set<std::string> reached_;
  std::set<std::string> reported_;
};

}  // namespace belfry::replicas
