// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/shard_map.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/fnv1a.h"

namespace belfry::replicas {
namespace {

// FNV-1a leaves similar names near each other. Source: the finalizer of MurmurHash3, public domain.
uint64_t Mixed(uint64_t hash) {
  hash = (hash ^ (hash >> 33)) * 0xff51afd7ed558ccd;
  hash = (hash ^ (hash >> 33)) * 0xc4ceb9fe1a85ec53;
  return hash ^ (hash >> 33);
}

uint64_t WeightOf(const std::string& node, uint32_t shard) {
  return Mixed(Fnv1a(node) ^ Mixed(shard + 1));
}

// The node with the highest one first.
std::vector<std::string> ByWeight(std::vector<std::string> nodes, uint32_t shard) {
  std::sort(nodes.begin(), nodes.end(), [shard](const std::string& a, const std::string& b) {
    return WeightOf(a, shard) > WeightOf(b, shard);
  });
  return nodes;
}

}  // namespace

ShardMap::ShardMap(std::vector<std::string> nodes, Zones zones)
    : nodes_(std::move(nodes)), zones_(std::move(zones)) {
  if (nodes_.empty()) return;
  std::sort(nodes_.begin(), nodes_.end());
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    uint64_t highest = 0;
    for (size_t node = 0; node < nodes_.size(); ++node) {
      const uint64_t weight = WeightOf(nodes_[node], shard);
      if (weight < highest) continue;
      highest = weight;
      owners_[shard] = static_cast<uint16_t>(node);
    }
  }
  for (uint32_t first = 1; first <= kGroups; first += kShards) Spread(first);
}

std::vector<std::string> ShardMap::MembersOf(uint32_t group) const {
  std::vector<std::string> members = ByWeight(nodes_, (group - 1) % kShards);
  members.resize(std::min<size_t>(members.size(), ReplicasOf(group)));
  return members;
}

void ShardMap::Spread(uint32_t first) {
  const size_t replicas = std::min<size_t>(ReplicasOf(first), nodes_.size());
  const size_t most = (kShards * replicas + nodes_.size() - 1) / nodes_.size();
  std::map<std::string, size_t> keeps;
  std::map<std::string, size_t> leads;
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    std::vector<std::string> nodes = ByWeight(nodes_, shard);
    // Those that have enough come last.
    std::stable_partition(nodes.begin(), nodes.end(),
                          [&](const std::string& node) { return keeps[node] < most; });
    PreferOtherZones(nodes, replicas);
    nodes.resize(replicas);
    const auto leader = std::min_element(
        nodes.begin(), nodes.end(),
        [&](const std::string& a, const std::string& b) { return leads[a] < leads[b]; });
    std::rotate(nodes.begin(), leader, leader + 1);
    ++leads[nodes.front()];
    for (const std::string& node : nodes) ++keeps[node];
    keepers_.at(first - 1 + shard) = std::move(nodes);
  }
}

void ShardMap::PreferOtherZones(std::vector<std::string>& nodes, size_t count) const {
  std::map<std::string, size_t> taken;
  const auto taken_in_zone_of = [&](const std::string& node) {
    const auto zone = zones_.find(node);
    return zone == zones_.end() ? 0 : taken[zone->second];
  };
  for (auto next = nodes.begin(); count != 0; ++next, --count) {
    const auto best = std::ranges::min_element(next, nodes.end(), {}, taken_in_zone_of);
    std::rotate(next, best, best + 1);
    if (const auto zone = zones_.find(*next); zone != zones_.end()) ++taken[zone->second];
  }
}

uint32_t ShardMap::ShardOf(std::string_view topic) { return Mixed(Fnv1a(topic)) % kShards; }

}  // namespace belfry::replicas
