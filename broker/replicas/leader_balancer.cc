// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/leader_balancer.h"

#include <algorithm>
#include <optional>

#include "broker/replicas/remote/shard_map.h"

namespace belfry::replicas {
namespace {

// Returns how many storage nodes the peer reaches, or nullopt if it cannot lead now.
std::optional<size_t> ReachOf(const Peers& peers, const std::string& node_id) {
  const auto found = peers.find(node_id);
  if (found == peers.end()) return std::nullopt;
  const cluster::Member& peer = found->second;
  const bool can_lead = peer.dialled && !peer.left && peer.service.logs() &&
                        peer.service.clients() && !peer.service.replicas_full();
  return can_lead ? std::optional<size_t>(peer.service.reaches_size()) : std::nullopt;
}

}  // namespace

std::vector<std::string> ReachedStorageNodes(const Peers& peers, const ShardMap& keepers) {
  std::vector<std::string> reached;
  for (const std::string& node_id : keepers.nodes()) {
    const auto peer = peers.find(node_id);
    if (peer == peers.end()) continue;
    if (peer->second.dialled && peer->second.calling > 0) reached.push_back(node_id);
  }
  return reached;
}

std::vector<LeaderBalancer::Handover> LeaderBalancer::Plan(std::span<const Led> led,
                                                           const Peers& peers,
                                                           const ShardMap& keepers, bool disk_full,
                                                           Instant now) {
  // Unset if this node should not lead.
  std::optional<size_t> own_reach;
  if (!resigned_ && !disk_full) own_reach = ReachedStorageNodes(peers, keepers).size();
  std::map<uint32_t, Instant> outreached_before = std::exchange(outreached_since_, {});
  std::vector<Handover> handovers;
  for (const Led& each : led) {
    const std::vector<std::string>& candidates = keepers.KeepersOf(each.group);
    const std::string* best = nullptr;
    std::optional<size_t> best_reach;
    for (const std::string& node_id : candidates) {
      const auto reach = node_id == node_id_ ? own_reach : ReachOf(peers, node_id);
      if (reach <= best_reach || std::ranges::count(each.lacking, node_id) != 0) continue;
      best = &node_id;
      best_reach = reach;
    }
    if (best == nullptr || *best == node_id_) continue;
    bool is_needed = !own_reach || std::ranges::count(candidates, node_id_) == 0;
    if (!is_needed && best_reach > own_reach) {
      const Instant since = outreached_before.try_emplace(each.group, now).first->second;
      outreached_since_[each.group] = since;
      is_needed = !each.uses_memory || now - since >= kReachPatience;
    }
    if (!is_needed && (now < next_balance_ || each.uses_memory)) continue;
    next_balance_ = now + kBalanceEvery;
    handovers.push_back({each.group, *best});
  }
  return handovers;
}

}  // namespace belfry::replicas
