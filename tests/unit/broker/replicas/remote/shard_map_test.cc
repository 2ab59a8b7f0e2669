// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/shard_map.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

namespace belfry::replicas {
namespace {

// Other answers would look for logs where they are not: these hold for ever.
TEST(ShardMap, AnswersAsItAlwaysHas) {
  const ShardMap map({"a", "b", "c"});
  std::string owners;
  for (int i = 0; i < 16; ++i) owners += map.OwnerOf("log." + std::to_string(i));
  EXPECT_EQ(owners, "acbcbacacaabaaca");
  EXPECT_EQ(ShardMap::ShardOf("log.0"), 10u);
}

TEST(ShardMap, GroupsHaveTheMembersTheyAlwaysHad) {
  const ShardMap map({"a", "b", "c", "d", "e"});
  std::string first;
  for (uint32_t group = 1; group <= ShardMap::kShards; ++group) {
    const std::vector<std::string> members = map.MembersOf(group);
    EXPECT_EQ(members.size(), 3u);
    EXPECT_EQ(map.MembersOf(group + ShardMap::kShards).size(), 5u);
    first += members.front();
  }
  EXPECT_EQ(first, "cdeacceebeadabed");
  EXPECT_EQ(ShardMap::GroupOf("log.0", 3), 11u);
  EXPECT_EQ(ShardMap::GroupOf("log.0", 5), 27u);
}

TEST(ShardMap, CopiesAndLeadersAreSpread) {
  std::vector<std::string> nodes = {"a", "b", "c"};
  while (nodes.size() < 9) {
    const ShardMap map(nodes);
    std::map<std::string, size_t> keeps;
    std::map<std::string, size_t> leads;
    for (uint32_t group = 1; group <= ShardMap::kShards; ++group) {
      const std::vector<std::string>& keepers = map.KeepersOf(group);
      EXPECT_EQ(std::set(keepers.begin(), keepers.end()).size(), 3u);
      ++leads[keepers.front()];
      for (const std::string& node : keepers) ++keeps[node];
    }
    for (const std::string& node : nodes) {
      EXPECT_LE(leads[node], ShardMap::kShards / nodes.size() + 1) << node;
      EXPECT_GE(leads[node] + 1, ShardMap::kShards / nodes.size()) << node;
      EXPECT_LE(keeps[node], 3 * ShardMap::kShards / nodes.size() + 2) << node;
    }
    nodes.push_back(std::string(1, static_cast<char>('a' + nodes.size())));
  }
}

TEST(ShardMap, TheOrderOfTheListDoesNotMatter) {
  const ShardMap one({"a", "b", "c"});
  const ShardMap other({"c", "a", "b"});
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(one.OwnerOf(std::to_string(i)), other.OwnerOf(std::to_string(i)));
  }
}

TEST(ShardMap, EachNodeOfThreeHasSome) {
  const ShardMap map({"belfry-1", "belfry-2", "belfry-3"});
  std::map<std::string, int> topics;
  for (int i = 0; i < 3000; ++i) ++topics[map.OwnerOf("room." + std::to_string(i))];
  EXPECT_EQ(topics.size(), 3u);
  for (const auto& [node, count] : topics) EXPECT_GT(count, 300) << node;
}

TEST(ShardMap, AnotherNodeTakesShardsAndMovesNoOthers) {
  const ShardMap before({"a", "b", "c"});
  const ShardMap after({"a", "b", "c", "d"});
  for (int i = 0; i < 1000; ++i) {
    const std::string topic = std::to_string(i);
    if (after.OwnerOf(topic) == "d") continue;
    EXPECT_EQ(after.OwnerOf(topic), before.OwnerOf(topic));
  }
}

TEST(ShardMap, ReplicasLieInAsManyZonesAsThereAre) {
  const ShardMap::Zones zones = {{"a", "1"}, {"b", "1"}, {"c", "1"}, {"d", "2"}, {"e", "2"}};
  // "f" has a zone to itself.
  const ShardMap map({"a", "b", "c", "d", "e", "f"}, zones);
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    std::map<std::string, uint64_t> in_zone;
    for (const std::string& node : map.KeepersOf(group)) {
      ++in_zone[zones.contains(node) ? zones.at(node) : node];
    }
    EXPECT_EQ(in_zone.size(), 3u);
    for (const auto& [zone, count] : in_zone) EXPECT_LE(count, ShardMap::ReplicasOf(group) / 2);
  }
}

}  // namespace
}  // namespace belfry::replicas
