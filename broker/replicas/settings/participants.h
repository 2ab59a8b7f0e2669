// SPDX-License-Identifier: Apache-2.0
//
// Which nodes take part in a change of settings, and which of them coordinates it: the first
// reachable storage node by name, or else this node. Two coordinators at once are safe (ballots.h),
// but get in each other's way.
//
// Threads: Confined to reactor 0.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

class Participants {
 public:
  explicit Participants(const SettingsExchange& settings)
      : settings_(settings), self_(settings.options().node_id) {}
  void Join(const cluster::Mesh& mesh) { mesh_ = &mesh; }

  const auto& members() const { return mesh_->membership().members(); }
  // The others that can be asked.
  std::vector<std::string> present() const;
  // Those of them that are storage nodes.
  std::vector<std::string> present_storage() const;
  // Whom a change needs.
  struct Needs {
    // Storage nodes that have stopped as planned.
    bool stopped_storage = false;
    // Edge nodes: the members that have not stopped as planned, and all that may hold a lease.
    bool members = true;
    bool lease_holders = false;
  };
  // The others that it needs, and that cannot be asked.
  std::vector<std::string> missing(Needs needs) const;
  // Some node is of a release without ballots, so changes are made as in that release.
  bool lacks_ballots() const;
  // Whether the reachable storage nodes are a majority; `counting`: those that count.
  bool HasMajority(const std::vector<std::string>& nodes, bool counting) const;
  bool IsPresent(const cluster::Member& member) const;
  // The node that makes changes.
  std::string coordinator() const;
  bool coordinates() const { return coordinator() == self_; }
  // The node that puts the [[topics]] of the files in force.
  std::string file_coordinator() const;
  // The first connected node that does not have this; empty: all do.
  std::string FirstWithout(const std::function<bool(const peer::v1::Service&)>& has) const;
  // Such a node can keep topics. UNAVAILABLE: it may still come.
  Status MustBePresent(const std::string& node_id) const;
  bool IsKnown(const std::string& node_id) const {
    return node_id == self_ || members().contains(node_id) || lease_holders().contains(node_id);
  }
  std::set<std::string> lease_holders() const;

 private:
  const SettingsExchange& settings_;
  const std::string& self_;
  const cluster::Mesh* mesh_ = nullptr;
};

}  // namespace belfry::replicas
