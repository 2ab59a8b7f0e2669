// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/lost_groups.h"

#include <algorithm>
#include <tuple>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

using peer::v1::GroupRemains;
using peer::v1::ReplicaNode;

struct Group {
  std::string node_id;
  // The newest replica, which is on `node_id`.
  const GroupRemains* newest = nullptr;
  bool has_leader = false;
  // Members that an earlier recovery of the shard left out. They have no vote.
  std::set<uint64_t> replaced{};
};

bool IsNewer(const GroupRemains& one, const GroupRemains& other) {
  if (core::Mutated(core::Mutant::kRecoveredWithAnyCopy)) return false;
  return std::tuple(one.term(), one.index()) > std::tuple(other.term(), other.index());
}

}  // namespace

size_t LostGroups::CountOf(const ByNode& groups) {
  size_t count = 0;
  for (const auto& [node_id, some] : groups) count += some.size();
  return count;
}

LostGroups FindLostGroups(const std::map<std::string, peer::v1::Remains>& remains) {
  std::set<uint64_t> there;
  std::map<uint32_t, Group> groups;
  for (const auto& [node_id, node] : remains) {
    there.insert(node.replica_id());
    for (const GroupRemains& own : node.groups()) {
      Group& group = groups[own.group()];
      group.has_leader = group.has_leader || own.has_leader();
      if (own.replaced()) group.replaced.insert(node.replica_id());
      if (group.newest != nullptr && !IsNewer(own, *group.newest)) continue;
      group.node_id = node_id;
      group.newest = &own;
    }
  }
  LostGroups lost{.groups_in_all = groups.size()};
  for (const auto& [id, group] : groups) {
    const auto& members = group.newest->members();
    const auto is_there = [&there](const ReplicaNode& member) {
      return there.contains(member.replica_id());
    };
    const auto votes = std::count_if(members.begin(), members.end(), [&](const auto& member) {
      return is_there(member) && !group.replaced.contains(member.replica_id());
    });
    const bool has_majority = 2 * votes > members.size();
    if (has_majority || group.has_leader) {
      lost.undecided += has_majority == group.has_leader ? 0 : 1;
      continue;
    }
    // A node with a new disk has no entries yet.
    (group.newest->index() == 0 ? lost.empty : lost.at)[group.node_id].push_back(id);
    for (const ReplicaNode& member : members) {
      if (!is_there(member)) lost.missing.insert(member.node_id());
    }
  }
  return lost;
}

}  // namespace belfry::replicas
