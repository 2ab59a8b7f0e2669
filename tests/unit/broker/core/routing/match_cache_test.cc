// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/match_cache.h"

#include <gtest/gtest.h>

#include <random>
#include <string>

namespace belfry::core {
namespace {

TEST(MatchCache, AnswersAsTheTableAfterEveryKindOfChange) {
  constexpr DestinationId kPeer = 5;
  InterestTable table(2);
  table.JoinCluster([] {});
  MatchCache cache(table);
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  const auto some_topic = [&] { return "a." + std::to_string(random() % 6); };
  for (int step = 0; step < 3000; ++step) {
    const std::string topic = some_topic();
    const FilterView filter = random() % 4 == 0 ? FilterView{FilterKind::kWildcard, "a.*"}
                                                : FilterView{FilterKind::kLiteral, topic};
    const uint32_t count = random() % 3;
    switch (random() % 5) {
      case 0:
        table.Change(filter, static_cast<DestinationId>(count % 2), {.routed = 1, .active = 1});
        break;
      case 1:
        table.SetAway(kPeer, count == 0);
        break;
      case 2:
        table.BeginResync(kPeer);
        for (InterestWalk walk; table.ForgetOld(kPeer, &walk);) {
        }
        break;
      default:
        table.Set(filter, kPeer, {.routed = count + 1, .active = count});
    }
    for (int i = 0; i < 12; ++i) {
      const std::string asked = some_topic();
      const InterestTable::Match cached = cache.Find(asked, TopicHash(asked));
      const InterestTable::Match found = table.Find(asked);
      ASSERT_EQ(cached.subscribers, found.subscribers) << step;
      ASSERT_EQ(cached.nodes, found.nodes) << step;
      ASSERT_EQ(cached.version, found.version) << step;
      ASSERT_EQ(cached.destinations.Contains(kPeer), found.destinations.Contains(kPeer)) << step;
    }
  }
}

}  // namespace
}  // namespace belfry::core
