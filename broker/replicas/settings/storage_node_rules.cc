// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/storage_node_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "broker/replicas/remote/wanted_placement.h"

namespace belfry::replicas {
namespace {

using Rules = StatusOr<std::optional<peer::v1::SharedRules>>;

bool Has(const std::vector<std::string>& nodes, const std::string& node_id) {
  return std::find(nodes.begin(), nodes.end(), node_id) != nodes.end();
}

// Returns the rules with `copies` as the default replication factor.
Rules WithCopies(uint64_t copies, const SettingsExchange& settings, const ConfigFileTopics& files) {
  if (copies != 1 && copies != 3 && copies != 5) {
    return InvalidArgument(fmt::format("the replication factor must be 1, 3 or 5, not {}", copies));
  }
  if (Status enough = EnoughNodes(copies, settings.nodes().size()); !enough.ok()) return enough;
  if (settings.forming()) return FailedPrecondition(files.problem());
  // If the file's [[topics]] are in effect, they get the new default now; otherwise they get it
  // once all nodes have the same tables.
  peer::v1::SharedRules next =
      SharedRulesOf(settings.file_in_effect() ? settings.FileWith(copies) : settings.rules());
  next.set_copies(static_cast<uint32_t>(copies));
  next.set_copies_chosen(true);
  return std::optional(next);
}

Status MayRemove(const std::string& node_id, size_t left, const SettingsExchange& settings) {
  const auto rules = settings.RulesWhenFormed();
  for (const uint64_t replicas : WantedBy(*rules).replicas) {
    if (left >= replicas) continue;
    return FailedPrecondition(
        fmt::format("topics have {} replicas, and only {} nodes would be left to store them; add "
                    "another node first (belfry cluster add)",
                    replicas, left));
  }
  const auto alone = rules->Example(IsSingleReplica);
  if (!Has(settings.homes(), node_id) || !alone) return {};
  const bool is_async = std::ranges::any_of(rules->Within(*alone), [](const TopicSettings& some) {
    return some.durability == Durability::kAsync;
  });
  return FailedPrecondition(
      fmt::format("{0} may have the only replica of topics, because {1} has a replication factor "
                  "of 1; raise it to 3 first (belfry topic set '{1}' --replicas 3{2})",
                  node_id, ShownRule(*alone), is_async ? " --durability sync" : ""));
}

// Returns the removed nodes after the request, which leaves `keepers` as the storage nodes.
std::vector<std::string> RemovedAfter(const v1::ChangeNodesRequest& request,
                                      const std::vector<std::string>& keepers,
                                      const SettingsExchange& settings, const Participants& nodes) {
  constexpr size_t kRemovedMax = 64;
  std::vector<std::string> removed = settings.removed();
  std::erase_if(removed, [&](const std::string& node_id) { return Has(keepers, node_id); });
  // The lease of a node that is away ends at once (NodeLeases::Remove).
  if (request.has_remove() && !Has(removed, request.remove()) &&
      nodes.MustBePresent(request.remove()).ok()) {
    if (removed.size() == kRemovedMax) removed.erase(removed.begin());
    removed.push_back(request.remove());
  }
  return removed;
}

}  // namespace

std::set<std::string> AddedBy(const v1::ChangeNodesRequest& request) {
  std::set<std::string> nodes(request.add_too().begin(), request.add_too().end());
  nodes.insert(request.add());
  return nodes;
}

std::map<std::string, std::string> ZonesOf(const std::vector<std::string>& keepers,
                                           const SettingsExchange& settings,
                                           const cluster::Membership& membership) {
  const std::map<std::string, std::string> recorded = settings.zones();
  std::map<std::string, std::string> zones;
  for (const std::string& node_id : keepers) {
    const auto member = membership.members().find(node_id);
    const peer::v1::Service* service = nullptr;
    if (node_id == membership.options().node_id) {
      service = &membership.service();
    } else if (member != membership.members().end() && member->second.service.settings() != 0) {
      service = &member->second.service;
    }
    if (service == nullptr) {
      // Its zone is unknown.
      if (recorded.empty()) return {};
      if (recorded.contains(node_id)) zones[node_id] = recorded.at(node_id);
    } else if (!service->zone().empty()) {
      zones[node_id] = service->region() + "/" + service->zone();
    }
  }
  return zones;
}

Rules RulesAfter(const v1::ChangeNodesRequest& request, const SettingsExchange& settings,
                 const Participants& nodes, const ConfigFileTopics& files,
                 const cluster::Membership& membership) {
  if (request.confirm_format()) return WithCopies(3, settings, files);
  if (request.has_copies()) return WithCopies(request.copies(), settings, files);
  std::vector<std::string> keepers = settings.nodes();
  const size_t before = keepers.size();
  if (request.has_add()) {
    for (const std::string& node_id : AddedBy(request)) {
      if (Has(keepers, node_id)) continue;
      if (Status present = nodes.MustBePresent(node_id); !present.ok()) return present;
      // Majorities of the old and the new nodes must overlap, so the next change adds the others.
      if (keepers.size() == before) keepers.push_back(node_id);
    }
  } else if (!request.has_adopt_zones()) {
    const std::string& node_id = request.remove();
    if (std::erase(keepers, node_id) != 0) {
      if (Status may = MayRemove(node_id, keepers.size(), settings); !may.ok()) return may;
    } else if (!nodes.IsKnown(node_id) && !Has(settings.homes(), node_id)) {
      return FailedPrecondition(fmt::format("there is no node {}; see belfry cluster", node_id));
    }
  }
  const std::map<std::string, std::string> zones = ZonesOf(keepers, settings, membership);
  const bool same_nodes = keepers.size() == before;
  const std::vector<std::string> removed = RemovedAfter(request, keepers, settings, nodes);
  const bool same_removed = removed == settings.removed();
  if (same_nodes && same_removed && zones == settings.zones())
    return std::optional<peer::v1::SharedRules>();
  peer::v1::SharedRules next = SharedRulesOf(settings.rules());
  if (!same_nodes) next.mutable_nodes()->Assign(keepers.begin(), keepers.end());
  if (!same_removed)
    next.mutable_removed()->mutable_nodes()->Assign(removed.begin(), removed.end());
  auto& recorded = *next.mutable_zones()->mutable_nodes();
  for (const auto& [node_id, zone] : zones) {
    peer::v1::NodeZones::Node& node = *recorded.Add();
    node.set_node_id(node_id);
    node.set_zone(zone);
  }
  // A forming cluster may be waiting for the very node that is being added.
  next.set_awaits_copies(settings.awaits_copies());
  return std::optional(next);
}

}  // namespace belfry::replicas
