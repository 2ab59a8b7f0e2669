// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/known_groups.h"

#include <algorithm>
#include <set>

#include "broker/replicas/remote/shard_map.h"

namespace belfry::replicas {

KnownGroups GroupsOf(const cluster::Membership& membership, const peer::v1::Service& own) {
  KnownGroups groups;
  const auto learn = [&](const std::string& node_id, const peer::v1::Service& service) {
    for (const peer::v1::LedGroup& led : service.leads()) {
      KnownGroup& newest = groups[led.group()];
      if (led.term() > newest.led.term()) newest = {node_id, led};
    }
  };
  learn(membership.options().node_id, own);
  for (const auto& [node_id, member] : membership.members()) {
    if (member.dialled && !member.left) learn(node_id, member.service);
  }
  // A deposed leader still claims its shard until it hears of the next term.
  std::erase_if(groups, [&](const auto& known) {
    return LeaderOf(known.first, membership, own) != known.second.leader;
  });
  return groups;
}

std::string LeaderOf(uint32_t group, const cluster::Membership& membership,
                     const peer::v1::Service& own) {
  std::string leader;
  uint64_t term = 0;
  const auto learn = [&](const std::string& node_id, const auto& leads) {
    for (const peer::v1::LedGroup& led : leads) {
      if (led.group() != group || led.term() <= term) continue;
      leader = node_id;
      term = led.term();
    }
  };
  const auto learn_both = [&](const std::string& node_id, const peer::v1::Service& service) {
    learn(node_id, service.leads());
    learn(node_id, service.leads_silently());
  };
  learn_both(membership.options().node_id, own);
  for (const auto& [node_id, member] : membership.members()) {
    if (member.dialled && !member.left) learn_both(node_id, member.service);
  }
  return leader;
}

std::vector<uint32_t> ShardsImpliedBy(const KnownGroups& known) {
  std::set<uint64_t> sizes;
  for (const auto& [group, leader] : known) sizes.insert(ShardMap::ReplicasOf(group));
  std::vector<uint32_t> groups;
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    if (sizes.contains(ShardMap::ReplicasOf(group))) groups.push_back(group);
  }
  return groups;
}

bool IsSettled(const peer::v1::LedGroup& led, const WantedPlacement& wanted) {
  return !led.partly() && led.settled() == wanted.places.at(led.group());
}

std::map<std::string, cluster::CopiesStatus> CountReplicas(
    const KnownGroups& known, const std::vector<uint32_t>& groups, const ShardMap& keepers,
    const WantedPlacement& wanted, const std::map<std::string, uint64_t>& members) {
  std::map<std::string, cluster::CopiesStatus> copies;
  for (const uint32_t id : groups) {
    const std::vector<std::string>& nodes = keepers.KeepersOf(id);
    for (const std::string& node_id : nodes) ++copies[node_id].groups;
    const auto found = known.find(id);
    // Only a shard's leader knows the state of its replicas.
    if (found == known.end()) continue;
    const peer::v1::LedGroup& led = found->second.led;
    const auto belongs = [&](const std::string& node_id) {
      const auto member = members.find(node_id);
      return member != members.end() && std::find(led.members().begin(), led.members().end(),
                                                  member->second) != led.members().end();
    };
    const auto is_whole = [&](const std::string& node_id) {
      const auto& lacking = led.lacking();
      return (belongs(node_id) || node_id == found->second.leader) &&
             std::find(lacking.begin(), lacking.end(), node_id) == lacking.end();
    };
    ++copies[found->second.leader].leads;
    // No replica counts as complete while logs have yet to move into the shard.
    if (IsSettled(led, wanted)) {
      for (const std::string& node_id : nodes) {
        ++(is_whole(node_id) ? copies[node_id].whole : copies[node_id].to_come);
      }
    }
    const auto next = std::find_if(nodes.begin(), nodes.end(), is_whole);
    ++copies[led.stays() || next == nodes.end() ? found->second.leader : *next].to_lead;
    for (const auto& [node_id, member] : members) {
      const bool stays = std::find(nodes.begin(), nodes.end(), node_id) != nodes.end();
      if (belongs(node_id) && !stays) ++copies[node_id].leaves;
    }
  }
  return copies;
}

}  // namespace belfry::replicas
