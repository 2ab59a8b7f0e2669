// SPDX-License-Identifier: Apache-2.0
//
// Bootstraps a new cluster: chooses its first storage nodes if cluster.nodes does not name them.
// They are the nodes in cluster.seeds, which must all be up at the same time with the same seeds.
// The first of them by name writes the decision into the shared settings, and the others adopt it.
//
// A node that already stores topics bootstraps alone. A single seed address does not identify the
// other nodes, so an operator bootstraps such a cluster (belfry cluster add).
//
// Threads: Confined to reactor 0.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/mesh.h"
#include "broker/cluster/seed_addresses.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

// Returns a digest of cluster.seeds that ignores their order, or 0 if there are no seeds.
uint64_t DigestOfSeeds(std::vector<std::string> seeds);

// The nodes that would bootstrap the cluster, or what prevents the bootstrap.
struct BootstrapNodes {
  // The first storage nodes, sorted. Empty while any is missing.
  std::vector<std::string> nodes{};
  // What the bootstrap waits for, as text for operators.
  std::string missing{};
  // Whether the wait is expected to end shortly.
  bool soon = false;
  // The seed nodes that are up.
  std::vector<std::string> there{};
};
// `lost` is SettingsExchange::lost.
BootstrapNodes FindBootstrapNodes(const cluster::Mesh& mesh,
                                  const std::vector<cluster::SeedAddresses>& seeds,
                                  bool lost = false);

// Returns the homes that connected nodes have already chosen, for an undecided node to adopt. Empty
// if no node has any, or if the nodes belong to several clusters and none of those lists this node.
std::vector<std::string> HomesOfOthers(const cluster::Membership& membership);

class Bootstrap {
 public:
  explicit Bootstrap(SettingsExchange& settings) : settings_(settings), node_(settings.options()) {}

  void Join(const cluster::Mesh& mesh) { mesh_ = &mesh; }
  // Sets the resolved addresses of cluster.seeds.
  void SetSeeds(std::vector<cluster::SeedAddresses> seeds) { seeds_ = std::move(seeds); }
  // Bootstraps the cluster if all seed nodes are up, this node is the first by name, and there is a
  // topic to store.
  void Tick();

  bool done() const { return !settings_.homes().empty(); }
  const BootstrapNodes& founders() const { return bootstrap_nodes_; }
  // Whether all bootstrap nodes are up, and no peer may have newer settings.
  bool possible() const;
  void Found() { Found(bootstrap_nodes_.nodes); }
  // Bootstraps with the nodes that an operator names. Returns UNAVAILABLE if other nodes have
  // bootstrapped the cluster, are about to, or may have.
  Status BootstrapWith(std::set<std::string> homes);

 private:
  void Found(const std::vector<std::string>& homes);

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
  const cluster::Mesh* mesh_ = nullptr;
  std::vector<cluster::SeedAddresses> seeds_;
  BootstrapNodes bootstrap_nodes_;
  // Whether the decision is being written to disk.
  bool deciding_ = false;
};

}  // namespace belfry::replicas
