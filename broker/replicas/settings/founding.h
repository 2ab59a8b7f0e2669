// SPDX-License-Identifier: Apache-2.0
//
// Decides which nodes keep the topics of a new cluster, if cluster.nodes does not name them: those
// in cluster.seeds. All of them have to be there at the same time, with the same seeds. The first
// of them by name then writes the decision into the shared settings, which the others take over.
//
// A node that has stored topics already begins the cluster alone. A single address does not say who
// else there is: an operator founds such a cluster (belfry cluster add).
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

// Of cluster.seeds, in any order. 0: there are none.
uint64_t DigestOfSeeds(std::vector<std::string> seeds);

struct Founders {
  // By name. None: some are missing.
  std::vector<std::string> nodes{};
  // What the cluster waits for, for people.
  std::string missing{};
  // That is about to come.
  bool soon = false;
  // Those of cluster.seeds that are there.
  std::vector<std::string> there{};
};
// `lost`: see SettingsExchange::lost.
Founders FindFounders(const cluster::Mesh& mesh, const std::vector<cluster::SeedAddresses>& seeds,
                      bool lost = false);

// What other nodes have decided already, and an undecided one takes over: the nodes that keep their
// topics. None: nobody has, or they are of different clusters and none of those has this node.
std::vector<std::string> HomesOfOthers(const cluster::Membership& membership);

class Founding {
 public:
  explicit Founding(SettingsExchange& settings) : settings_(settings), node_(settings.options()) {}

  void Join(const cluster::Mesh& mesh) { mesh_ = &mesh; }
  // What cluster.seeds stand for.
  void SetSeeds(std::vector<cluster::SeedAddresses> seeds) { seeds_ = std::move(seeds); }
  // Founds the cluster if all founders are there, this node is the first of them, and there is a
  // topic to keep.
  void Tick();

  bool done() const { return !settings_.homes().empty(); }
  const Founders& founders() const { return founders_; }
  // All founders are there, and no other node may know more.
  bool possible() const;
  void Found() { Found(founders_.nodes); }
  // By an operator, who names the first nodes. UNAVAILABLE: other nodes have founded the cluster,
  // are about to, or may have.
  Status FoundWith(std::set<std::string> homes);

 private:
  void Found(const std::vector<std::string>& homes);

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
  const cluster::Mesh* mesh_ = nullptr;
  std::vector<cluster::SeedAddresses> seeds_;
  Founders founders_;
  // The decision is on its way to the disk.
  bool deciding_ = false;
};

}  // namespace belfry::replicas
