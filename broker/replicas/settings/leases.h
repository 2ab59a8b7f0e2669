// SPDX-License-Identifier: Apache-2.0
//
// Whether this node is informed: whether no topic can have got replay without it knowing. Only then
// does it acknowledge a message that it does not store (core::Node::informed_until).
//
// A storage node that counts is informed, because a change of replay waits for it. Any other node
// needs a lease. The storage nodes list those that ask for one, and the change waits for them, too.
//
//     each node, every 3 s ── digest ─▶ storage node: lists it durably; grants if digests are equal
//     granted by a majority: 50 minutes; by one: 10 s. The list keeps the node for an hour.
//
// Storage nodes ask each other as well. From the answers they merge their lists, recover their
// votes (Ballots::Recover), and learn when a change of replay has reached everybody.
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
#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

class Leases {
 public:
  Leases(SettingsExchange& settings, const Participants& nodes)
      : settings_(settings), nodes_(nodes), node_(settings.options()) {}

  void Join(cluster::Mesh& mesh);
  void Tick();
  void FillService(peer::v1::Service& service) const { service.set_lease_ended(ended_); }
  // This node serves clients from now on.
  void OnReady() { serves_ = true; }
  // This node stops, and changes need not wait for it.
  void Leave();

  // Another node asks for a lease.
  void Answer(const peer::v1::LookSettings& question,
              const std::function<void(peer::v1::LookAnswer)>& reply);
  // An operator has removed the node. If it is away, nobody waits for it any more.
  void Remove(const std::string& node_id);

  // On a storage node: the nodes that the latest change of replay has yet to reach.
  std::vector<std::string> Awaited() const;
  // This node is not informed, but about to be. A node that starts waits for that.
  bool soon() const;
  // Why this node is not informed; empty: it is.
  std::string problem() const;

 private:
  // The requests of one moment.
  struct Round {
    // By Clock::SinceBoot.
    Duration sent{};
    uint32_t renewal = 0;
    std::vector<std::string> storage{};
    std::set<std::string> granted{};
  };

  bool grants() const;
  bool informed() const;
  Duration Now() const { return node_.clock.SinceBoot(); }
  void Extend(Duration until);
  void End();
  void Publish();
  void NoteGoodbyes();
  void Ask();
  void OnAnswer(Round& round, const std::string& node_id, const peer::v1::SettingsVote& vote);
  void Recover();
  // Whatever could make the next request succeed after the last one has failed.
  std::vector<uint64_t> Situation() const;
  // Notes who has the latest change of replay, and when all have it. Returns this node's digest.
  uint64_t WatchSpread();

  SettingsExchange& settings_;
  const Participants& nodes_;
  const SettingsExchange::Options& node_;
  cluster::Mesh* mesh_ = nullptr;
  bool serves_ = false;
  bool leaving_ = false;
  // See peer::v1::LeaseHolder. The current renewal is the next one.
  uint32_t ended_ = 0;
  Duration leased_until_{};
  // Since when this node has been without a lease although it reaches a storage node.
  std::optional<Instant> asking_since_{};
  Instant asked_at_{};
  std::vector<uint64_t> asked_in_{};
  // By storage node: the generation of this node's list whose goodbyes that node has.
  std::map<std::string, uint64_t> told_;
  // Of the change of replay with this version: the nodes that have announced it, and the storage
  // nodes that have sent their list since they stored it.
  uint64_t watched_ = 0;
  std::set<std::string> reached_;
  std::set<std::string> reported_;
};

}  // namespace belfry::replicas
