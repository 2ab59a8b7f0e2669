// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/bootstrap.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/fnv1a.h"

namespace belfry::replicas {
namespace {

using Nodes = std::vector<std::string>;

// Returns the distinct lists of homes that connected nodes announce.
std::set<Nodes> ListsOf(const cluster::Membership& membership) {
  std::set<Nodes> lists;
  for (const auto& [node_id, member] : membership.members()) {
    const auto& homes = member.service.homes();
    if (member.connected() && !homes.empty()) lists.emplace(homes.begin(), homes.end());
  }
  return lists;
}

}  // namespace

uint64_t DigestOfSeeds(std::vector<std::string> seeds) {
  if (seeds.empty()) return 0;
  std::sort(seeds.begin(), seeds.end());
  return Fnv1a(fmt::format("{}", fmt::join(seeds, "\n"))) | 1;
}

Nodes HomesOfOthers(const cluster::Membership& membership) {
  const std::set<Nodes> lists = ListsOf(membership);
  if (lists.size() == 1) return *lists.begin();
  for (const Nodes& homes : lists) {
    if (std::binary_search(homes.begin(), homes.end(), membership.options().node_id)) return homes;
  }
  return {};
}

BootstrapNodes FindBootstrapNodes(const cluster::Mesh& mesh,
                                  const std::vector<cluster::SeedAddresses>& seeds, bool lost) {
  const cluster::Membership& membership = mesh.membership();
  const std::string& self = membership.options().node_id;
  if (const std::set<Nodes> lists = ListsOf(membership); !lists.empty()) {
    if (lists.size() == 1) return {.missing = "the settings of the other nodes"};
    std::vector<std::string> clusters;
    for (const Nodes& homes : lists) clusters.push_back(fmt::format("{}", fmt::join(homes, ", ")));
    return {.missing = fmt::format("a single cluster: cluster.seeds leads to several clusters, "
                                   "which store topics on these nodes: {}",
                                   fmt::join(clusters, " / "))};
  }
  BootstrapNodes found;
  std::set<std::string> nodes;
  std::vector<std::string> missing;
  std::vector<std::string> others_with_logs;
  for (const auto& [seed, addresses] : seeds) {
    std::set<std::string> here;
    for (const std::string& address : addresses) {
      const std::string node_id = membership.SeedNode(address);
      const auto member = membership.members().find(node_id);
      const bool is_there =
          node_id == self || (member != membership.members().end() && member->second.connected() &&
                              !member->second.left && member->second.service.settings() != 0);
      // The node has just connected, and is about to announce its state.
      const bool is_new = node_id != self && member != membership.members().end() &&
                          member->second.connected() && member->second.service.version() == 0;
      found.soon = found.soon || is_new;
      if (!is_there) continue;
      here.insert(node_id);
      if (node_id == self) continue;
      if (member->second.service.has_logs()) others_with_logs.push_back(node_id);
      if (member->second.service.seeds() != membership.service().seeds()) {
        missing.push_back(fmt::format("the same cluster.seeds here and on node {}", node_id));
      }
    }
    if (here.empty()) missing.push_back(fmt::format("the node at {}", seed));
    if (here.size() > 1) {
      missing.push_back(
          fmt::format("a single node at {}, which resolves to {} nodes", seed, here.size()));
    }
    nodes.insert(here.begin(), here.end());
  }
  found.there.assign(nodes.begin(), nodes.end());
  if (!others_with_logs.empty()) {
    found.missing = fmt::format("node {}, which already has messages, to bootstrap the cluster",
                                others_with_logs.front());
    found.soon = others_with_logs.size() == 1 && !membership.service().has_logs();
    if (membership.service().has_logs()) {
      found.missing = fmt::format(
          "a decision: this node and {} both have messages, but only one node of a new cluster "
          "may; back up and empty the others",
          fmt::join(others_with_logs, ", "));
    }
    return found;
  }
  // A node that lost its settings has a cluster already, and an unavailable node may have them.
  const bool may_be_founded = lost && (!missing.empty() || seeds.size() == 1);
  if (membership.service().has_logs() && !may_be_founded) {
    // Peers may be about to announce that they belong to a cluster.
    if (mesh.ready()) found.nodes = {self};
    found.soon = true;
    found.missing = "a response from the other nodes";
    return found;
  }
  if (seeds.size() == 1) {
    found.missing =
        "the node names, because cluster.seeds has a single address; add all nodes that will store "
        "topics in one command (belfry cluster add a b c)";
    return found;
  }
  if (missing.empty() && nodes.size() != seeds.size()) {
    missing.push_back("a separate node for each address in cluster.seeds");
  }
  found.missing = fmt::format("{}", fmt::join(missing, ", "));
  if (missing.empty()) found.nodes = found.there;
  found.soon = found.soon || missing.empty();
  return found;
}

void Bootstrap::Tick() {
  if (done()) return;
  bootstrap_nodes_ = FindBootstrapNodes(*mesh_, seeds_, settings_.lost());
  // A cluster whose topics are all live decides nothing, and writes nothing to disk.
  const auto& members = mesh_->membership().members();
  const bool any_topics = node_.topics.any_replay() ||
                          std::any_of(members.begin(), members.end(), [](const auto& node) {
                            const uint64_t rules = node.second.service.file_rules();
                            return rules != 0 && rules != DigestOf({});
                          });
  bootstrap_nodes_.soon = bootstrap_nodes_.soon && any_topics;
  if (any_topics && possible() && bootstrap_nodes_.nodes.front() == node_.node_id) Found();
}

bool Bootstrap::possible() const {
  return !bootstrap_nodes_.nodes.empty() && settings_.Others(/*ahead=*/true).empty();
}

void Bootstrap::Found(const std::vector<std::string>& homes) {
  if (std::exchange(deciding_, true)) return;
  settings_.Found(homes, [this, homes](const Status& written) {
    deciding_ = false;
    if (!written.ok()) return;
    node_.log.Info("cluster bootstrapped: these nodes store replay topics",
                   {{"nodes", fmt::format("{}", fmt::join(homes, ", "))}});
  });
}

Status Bootstrap::BootstrapWith(std::set<std::string> homes) {
  if (bootstrap_nodes_.soon || !ListsOf(mesh_->membership()).empty()) {
    return Unavailable(fmt::format(
        "node {} has not joined its cluster yet; see its /readyz, and try again", node_.node_id));
  }
  if (2 * bootstrap_nodes_.there.size() < seeds_.size()) {
    return Unavailable(fmt::format(
        "node {} reaches fewer than half of cluster.seeds, and the others may already form a "
        "cluster; fix the links (see belfry cluster), or remove lost nodes from cluster.seeds",
        node_.node_id));
  }
  // The seed nodes become storage nodes too, unless there is only one seed: its name may also
  // resolve to nodes that should store nothing.
  if (seeds_.size() > 1) homes.insert(bootstrap_nodes_.there.begin(), bootstrap_nodes_.there.end());
  for (const std::string& node_id : homes) {
    const auto member = mesh_->membership().members().find(node_id);
    const bool has_logs = node_id == node_.node_id
                              ? settings_.bootstraps_alone() && homes.size() > 1
                              : member->second.service.has_logs();
    if (has_logs) return FailedPrecondition(bootstrap_nodes_.missing);
  }
  Found({homes.begin(), homes.end()});
  return {};
}

}  // namespace belfry::replicas
