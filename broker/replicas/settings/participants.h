// SPDX-License-Identifier: Apache-2.0
//
// Decides which nodes take part in a change of settings, and which one coordinates it. The
// coordinator is the first reachable storage node by name, preferring nodes that count (ballots.h)
// and then nodes that serve clients; if there is none, it is this node. Two coordinators at once
// are safe, but can outbid each other.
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
  // Returns the other nodes that are reachable.
  std::vector<std::string> present() const;
  // Returns the other storage nodes that are reachable.
  std::vector<std::string> present_storage() const;
  // The nodes that a change needs, besides the storage nodes that have not shut down.
  struct Needs {
    // Storage nodes that have shut down cleanly.
    bool stopped_storage = false;
    // All members that have not shut down cleanly, including edge nodes (which store no topics).
    bool members = true;
    // All nodes that may hold a lease.
    bool lease_holders = false;
  };
  // Returns the needed nodes that are unreachable. Removed nodes are never needed.
  std::vector<std::string> missing(Needs needs) const;
  // Whether a majority of `nodes` is reachable. With `counting`, only nodes that count (ballots.h)
  // are included.
  bool HasMajority(const std::vector<std::string>& nodes, bool counting) const;
  bool IsPresent(const cluster::Member& member) const;
  std::string coordinator() const;
  bool coordinates() const { return coordinator() == self_; }
  // Returns the first connected node for which `has` is false. Empty if there is none.
  std::string FirstWithout(const std::function<bool(const peer::v1::Service&)>& has) const;
  // Returns UNAVAILABLE unless the node is reachable and shares settings, as a new storage node
  // must.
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
