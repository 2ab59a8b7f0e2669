// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/wanted_placement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/random_rules.h"

namespace belfry::replicas {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TopicSettings Kept(uint64_t replicas, uint64_t messages = 0) {
  return {.replay = ReplayKind::kDisk, .retain_messages = messages, .replicas = replicas};
}

store::TopicRules With(std::vector<store::FilterSettings> configuration) {
  store::TopicRules rules;
  rules.SetConfiguration(std::move(configuration));
  return rules;
}

TEST(WantedPlacement, ChangeWithWhatMovesLogs) {
  const store::TopicRules one = With({{"log.>", Kept(1)}});
  const store::TopicRules three = With({{"log.>", Kept(3)}});
  EXPECT_THAT(WantedBy(one).replicas, IsEmpty());
  EXPECT_THAT(WantedBy(three).replicas, ElementsAre(3));
  EXPECT_NE(WantedBy(one).places, WantedBy(three).places);
  EXPECT_NE(WantedBy(three).places, WantedBy(With({{"a", Kept(1)}, {"log.>", Kept(3)}})).places);
}

TEST(WantedPlacement, StayTheSameWhenOnlyRetentionChanges) {
  const store::TopicRules three = With({{"log.>", Kept(3)}});
  store::TopicRules next = three;
  next.SetFilter("log.*", Kept(3, 7));
  next.SetTopic("log.a", Kept(3, 8));
  EXPECT_EQ(WantedBy(three).places, WantedBy(next).places);
  next.SetTopic("log.b", Kept(1));
  EXPECT_NE(WantedBy(three).places, WantedBy(next).places);
}

TEST(WantedPlacement, ATopicConcernsItsGroupsAlone) {
  const store::TopicRules three = With({{"log.>", Kept(3)}});
  store::TopicRules next = three;
  next.SetTopic("log.b", Kept(1));
  size_t changed = 0;
  for (size_t group = 1; group <= ShardMap::kGroups; ++group) {
    changed += WantedBy(three).places.at(group) == WantedBy(next).places.at(group) ? 0 : 1;
  }
  EXPECT_EQ(changed, 2u) << "of three nodes, and of five";
}

TEST(WantedPlacement, OfAFilter) {
  const store::TopicRules rules = With({{"log.eu.>", Kept(1)}, {"log.>", Kept(3)}});
  const auto of = [&](std::string_view filter) {
    return ReplicationFactorOf(rules, RuleFilter::Of(filter));
  };
  EXPECT_EQ(of("log.eu.*"), 1u);
  EXPECT_EQ(of("log.us.>"), 3u);
  EXPECT_EQ(of("log.>"), std::nullopt);
  EXPECT_EQ(of("chat.>"), 0u);
}

TEST(PlacementCache, GiveWhatANodeThatHasJustStartedWorksOut) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    store::TopicRules rules;
    PlacementCache cache;
    for (int step = 0; step < 30; ++step) {
      test::ChangeAtRandom(rules, random);
      const WantedPlacement wanted = WantedBy(rules);
      ASSERT_EQ(cache.Of(rules)->places, wanted.places) << "seed " << seed << " step " << step;
      ASSERT_EQ(cache.Of(rules)->replicas, wanted.replicas) << "seed " << seed << " step " << step;
    }
  }
}

TEST(PlacementCache, AreNotWorkedOutAgainForAChangeThatMovesNothing) {
  store::TopicRules rules = With({{"log.>", Kept(3)}});
  PlacementCache cache;
  const auto first = cache.Of(rules);
  rules.SetTopic("log.1", Kept(3, 7), store::field::kReplay | store::field::kRetainMessages);
  rules.SetFilter("log.*", Kept(3, 9), store::field::kRetainMessages);
  EXPECT_EQ(cache.Of(rules), first);
}

}  // namespace
}  // namespace belfry::replicas
