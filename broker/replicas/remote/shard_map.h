// SPDX-License-Identifier: Apache-2.0
//
// Which node keeps the log of a topic. Topics are spread over 16 shards by their names, and each
// shard belongs to the node with the highest weight for it, so that a node more or less moves its
// own shards and no others. All nodes with the same list come to the same answer.
//
// Source: rendezvous hashing; Thaler, Ravishankar, "Using name-based mappings to increase hit
// rates", 1998. Threads: Immutable. The hashes are for ever: with others a topic would be looked
// for where it is not.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::replicas {

class ShardMap {
 public:
  static constexpr uint32_t kShards = 16;

  // Of node ids; their order does not matter. Without any, nobody owns or keeps anything.
  // A node that is not in `zones` shares a zone with no other.
  using Zones = std::map<std::string, std::string>;
  explicit ShardMap(std::vector<std::string> nodes, Zones zones = {});

  const std::string& OwnerOf(std::string_view topic) const {
    return nodes_[owners_[ShardOf(topic)]];
  }
  // Sorted.
  const std::vector<std::string>& nodes() const { return nodes_; }
  const Zones& zones() const { return zones_; }

  bool Has(std::string_view node) const {
    return std::binary_search(nodes_.begin(), nodes_.end(), node);
  }

  static uint32_t ShardOf(std::string_view topic);

  // Topics with copies: the group of nodes that keeps one, from 1 on, and who is in it when it
  // begins.
  static uint32_t GroupOf(std::string_view topic, uint64_t replicas) {
    return ShardOf(topic) + 1 + (replicas > 3 ? kShards : 0);
  }
  static constexpr uint32_t kGroups = 2 * kShards;
  static uint64_t ReplicasOf(uint32_t group) { return group > kShards ? 5 : 3; }
  // Where a topic's log is: in a group or, behind those, with a single copy at its home.
  static constexpr uint32_t kPlaces = kGroups + kShards;
  static uint32_t PlaceOf(std::string_view topic, uint64_t replicas) {
    return replicas == 1 ? kGroups + 1 + ShardOf(topic) : GroupOf(topic, replicas);
  }
  // Logs only leave this place: the store of the node on which a cluster's backup was restored.
  static constexpr uint32_t kRestoredPlace = kPlaces + 1;
  static bool IsHome(uint32_t place) { return place > kGroups; }
  std::vector<std::string> MembersOf(uint32_t group) const;
  // Who is to keep it: in as many zones as there are, and so that all nodes have about as many. The
  // first of them is to lead.
  const std::vector<std::string>& KeepersOf(uint32_t group) const { return keepers_.at(group - 1); }
  // Who keeps the same topics without copies.
  const std::string& OwnerOf(uint32_t place) const {
    return nodes_[owners_[(place - 1) % kShards]];
  }

 private:
  // The groups with as many copies as this one, the first of them.
  void Spread(uint32_t first);
  // Moves `count` nodes to the front: each time the first of those whose zone has the fewest.
  void PreferOtherZones(std::vector<std::string>& nodes, size_t count) const;

  std::vector<std::string> nodes_;
  Zones zones_;
  std::array<uint16_t, kShards> owners_{};
  std::array<std::vector<std::string>, kGroups> keepers_;
};

}  // namespace belfry::replicas
