// SPDX-License-Identifier: Apache-2.0
#include "broker/core/node/interest_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace belfry::core {
namespace {

constexpr FilterView kLiteral{FilterKind::kLiteral, "a.b"};
constexpr FilterView kWildcard{FilterKind::kWildcard, "a.*"};
constexpr FilterView kGlob{FilterKind::kGlob, "a*"};

TEST(InterestTable, RoutedDecidesWhereAndActiveIsWhatIsShown) {
  InterestTable table(2);
  table.Change(kLiteral, 0, {.routed = 1, .active = 1});
  table.Change(kWildcard, 1, {.routed = 3, .active = 2});
  table.Change(kGlob, 5, {.routed = 1, .active = 0});  // a peer, with a parked session only

  const InterestTable::Match match = table.Find("a.b");
  EXPECT_TRUE(match.destinations.Contains(0));
  EXPECT_TRUE(match.destinations.Contains(1));
  EXPECT_TRUE(match.destinations.Contains(5));
  EXPECT_FALSE(match.destinations.Contains(2));
  EXPECT_EQ(match.subscribers, 3u);
  EXPECT_EQ(match.nodes, 1u);
}

TEST(InterestTable, NodesCountsThisOneAndEachPeerOnce) {
  InterestTable table(2);
  table.Change(kLiteral, 0, {.routed = 1, .active = 1});
  table.Change(kLiteral, 1, {.routed = 1, .active = 1});
  table.Change(kLiteral, 7, {.routed = 1, .active = 4});
  table.Change(kGlob, 7, {.routed = 1, .active = 1});
  table.Change(kGlob, 200, {.routed = 1, .active = 1});
  const InterestTable::Match match = table.Find("a.b");
  EXPECT_EQ(match.nodes, 3u);
  EXPECT_EQ(match.subscribers, 8u);
}

TEST(InterestTable, IsEmptyAgainWhenAllAreGone) {
  InterestTable table(4);
  for (const FilterView filter : {kLiteral, kWildcard, kGlob}) {
    for (DestinationId d = 0; d < 4; ++d) table.Change(filter, d, {.routed = 2, .active = 1});
  }
  EXPECT_EQ(table.size(), 3u);
  for (const FilterView filter : {kLiteral, kWildcard, kGlob}) {
    for (const DestinationId d : {2, 0, 3, 1})
      table.Change(filter, d, {.routed = -2, .active = -1});
  }
  EXPECT_EQ(table.size(), 0u);
  EXPECT_TRUE(table.Find("a.b").destinations.empty());
}

TEST(InterestTable, ManyThreadsChangeAndFind) {
  InterestTable table(4);
  std::vector<std::thread> threads;
  for (DestinationId d = 0; d < 4; ++d) {
    threads.emplace_back([&table, d] {
      for (int i = 0; i < 2000; ++i) {
        const std::string text = "t" + std::to_string(i % 7);
        const FilterView literal{FilterKind::kLiteral, text};
        table.Change(literal, d, {.routed = 1, .active = 1});
        table.Change(kWildcard, d, {.routed = 1, .active = 1});
        // What this thread has put in is visible to it at once.
        EXPECT_TRUE(table.Find(text).destinations.Contains(d));
        EXPECT_TRUE(table.Find("a.x").destinations.Contains(d));
        table.Change(literal, d, {.routed = -1, .active = -1});
        table.Change(kWildcard, d, {.routed = -1, .active = -1});
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(table.size(), 0u);
}

// ---- in a cluster: reactors 0 and 1, peers from 2 on

using Changes = InterestTable::Changes;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

std::vector<std::string> Lines(const std::vector<OwnInterest>& all) {
  std::vector<std::string> lines;
  for (const OwnInterest& own : all) {
    lines.push_back(own.filter.text + " " + std::to_string(own.counts.routed) + "/" +
                    std::to_string(own.counts.active));
  }
  return lines;
}

class ClusterInterest : public testing::Test {
 protected:
  ClusterInterest() {
    table_.JoinCluster([this] { ++told_; });
    EXPECT_THAT(ReadOwn(), IsEmpty());
  }
  std::vector<std::string> Take(Changes which, uint64_t* version = nullptr) {
    std::vector<OwnInterest> changes;
    const uint64_t through = table_.TakeChanges(which, &changes);
    if (version != nullptr) *version = through;
    return Lines(changes);
  }
  std::vector<std::string> ReadOwn() {
    std::vector<OwnInterest> own;
    InterestWalk walk;
    while (table_.ReadOwn(&walk, &own)) {
    }
    return Lines(own);
  }
  void Forget(DestinationId peer) {
    InterestWalk walk;
    while (table_.ForgetOld(peer, &walk)) {
    }
  }
  bool Routed(std::string_view topic, DestinationId peer) {
    return table_.Find(topic).destinations.Contains(peer);
  }

  InterestTable table_{2};
  std::atomic<int> told_{0};
};

TEST_F(ClusterInterest, WhatRoutesIsTakenAtOnceAndMereCountsWhenAskedFor) {
  table_.Change(kLiteral, 0, {.routed = 1, .active = 1});
  table_.Change(kGlob, 1, {.routed = 1, .active = 1});
  EXPECT_THAT(Take(Changes::kRouted), UnorderedElementsAre("a.b 1/1", "a* 1/1"));
  table_.Change(kLiteral, 1, {.routed = 2, .active = 1});
  table_.Change(kLiteral, 1, {.routed = 0, .active = 1});
  table_.Change(kGlob, 1, {.routed = 0, .active = -1});
  EXPECT_THAT(Take(Changes::kRouted), IsEmpty());
  EXPECT_THAT(Take(Changes::kAll), UnorderedElementsAre("a.b 3/3", "a* 1/0"));
  table_.Change(kLiteral, 0, {.routed = -1, .active = -1});
  table_.Change(kLiteral, 1, {.routed = -2, .active = -2});
  table_.Change(kGlob, 1, {.routed = -1, .active = 0});
  EXPECT_THAT(Take(Changes::kRouted), UnorderedElementsAre("a.b 0/0", "a* 0/0"));
}

TEST_F(ClusterInterest, NothingIsGatheredUntilSomebodyHasReadAll) {
  InterestTable alone(2);
  int told = 0;
  alone.JoinCluster([&] { ++told; });
  alone.Change(kLiteral, 0, {.routed = 1, .active = 1});
  EXPECT_EQ(told, 1);
  std::vector<OwnInterest> own;
  EXPECT_EQ(alone.TakeChanges(Changes::kAll, &own), 2u);
  EXPECT_THAT(own, IsEmpty());
  InterestWalk walk;
  alone.ReadOwn(&walk, &own);
  alone.Change(kWildcard, 0, {.routed = 1, .active = 1});
  while (alone.ReadOwn(&walk, &own)) {
  }
  EXPECT_THAT(Lines(own), ElementsAre("a.b 1/1", "a.* 1/1"));
  own.clear();
  alone.TakeChanges(Changes::kAll, &own);
  EXPECT_THAT(Lines(own), ElementsAre("a.* 1/1"));
}

TEST_F(ClusterInterest, ItIsToldOfTheFirstChangeAfterEachTakeAlone) {
  uint64_t version = 0;
  table_.Change(kLiteral, 0, {.routed = 1, .active = 1});
  table_.Change(kWildcard, 0, {.routed = 1, .active = 1});
  EXPECT_EQ(told_.load(), 1);
  Take(Changes::kRouted, &version);
  EXPECT_EQ(version, 3u);
  // A peer's interest is no news for peers.
  table_.Set(kLiteral, 2, {.routed = 1, .active = 1});
  EXPECT_EQ(told_.load(), 1);
  // Nothing that routes, but a version that somebody may wait for.
  EXPECT_EQ(table_.Change(kLiteral, 0, {.routed = 1, .active = 1}), 5u);
  EXPECT_EQ(told_.load(), 2);
  EXPECT_THAT(Take(Changes::kRouted, &version), IsEmpty());
  EXPECT_EQ(version, 5u);
}

TEST_F(ClusterInterest, APeerSaysWhatItWantsInAbsoluteCounts) {
  table_.Set(kLiteral, 2, {.routed = 3, .active = 2});
  table_.Set(kLiteral, 3, {.routed = 1, .active = 0});
  table_.Change(kLiteral, 0, {.routed = 1, .active = 1});
  const uint64_t version = table_.Set(kLiteral, 2, {.routed = 2, .active = 2});
  const InterestTable::Match match = table_.Find("a.b");
  EXPECT_EQ(match.version, version);
  EXPECT_EQ(match.subscribers, 3u);
  EXPECT_EQ(match.nodes, 2u);
  EXPECT_TRUE(match.destinations.Contains(3));
  EXPECT_THAT(ReadOwn(), ElementsAre("a.b 1/1"));
  table_.Set(kLiteral, 2, {});
  table_.Set(kLiteral, 3, {});
  table_.Change(kLiteral, 0, {.routed = -1, .active = -1});
  EXPECT_EQ(table_.size(), 0u);
}

TEST_F(ClusterInterest, AResyncNeverLeavesAMomentWithoutRoutes) {
  for (const FilterView filter : {kLiteral, kWildcard, kGlob}) {
    table_.Set(filter, 2, {.routed = 1, .active = 1});
    table_.Set(filter, 3, {.routed = 1, .active = 1});
  }
  table_.Set({FilterKind::kLiteral, "old"}, 2, {.routed = 1, .active = 1});
  table_.Set({FilterKind::kWildcard, "old.>"}, 2, {.routed = 1, .active = 1});
  table_.BeginResync(2);
  EXPECT_TRUE(Routed("old", 2));
  table_.Set(kLiteral, 2, {.routed = 1, .active = 1});
  table_.Set(kGlob, 2, {.routed = 1, .active = 1});
  EXPECT_TRUE(Routed("old.x", 2));
  Forget(2);
  EXPECT_FALSE(Routed("old", 2));
  EXPECT_FALSE(Routed("old.x", 2));
  EXPECT_TRUE(Routed("a.b", 2));
  EXPECT_EQ(table_.Find("a.b").subscribers, 5u);
  // Another that tells nothing: the peer is forgotten.
  table_.BeginResync(2);
  Forget(2);
  EXPECT_FALSE(Routed("a.b", 2));
  EXPECT_TRUE(Routed("a.b", 3));
  EXPECT_EQ(table_.size(), 3u);
}

TEST_F(ClusterInterest, ManyFiltersAreReadAndForgottenInSteps) {
  constexpr int kMany = 100'000;
  constexpr int kPatterns = 5'000;
  const auto each = [&](auto&& visit) {
    for (int i = 0; i < kMany; ++i) visit(Filter(FilterKind::kLiteral, "t" + std::to_string(i)));
    for (int i = 0; i < kPatterns; ++i) {
      visit(Filter(FilterKind::kWildcard, "t" + std::to_string(i) + ".*"));
    }
  };
  each([&](const Filter& filter) {
    table_.Set(filter, 2, {.routed = 1, .active = 1});
    table_.Change(filter, 0, {.routed = 1, .active = 1});
  });
  std::map<std::string, int> seen;
  for (const std::string& line : ReadOwn()) ++seen[line];
  EXPECT_EQ(seen.size(), static_cast<size_t>(kMany + kPatterns));
  EXPECT_EQ(Take(Changes::kAll).size(), static_cast<size_t>(kMany + kPatterns));
  each([&](const Filter& filter) { table_.Change(filter, 0, {.routed = -1, .active = -1}); });
  table_.BeginResync(2);
  size_t steps = 0;
  for (InterestWalk walk; table_.ForgetOld(2, &walk);) ++steps;
  EXPECT_GT(steps, InterestTable::kParts);
  EXPECT_EQ(table_.size(), 0u);
}

// What a taker has seen, up to the version that it was told, is what there was.
TEST_F(ClusterInterest, NoChangeUpToTheToldVersionIsMissing) {
  constexpr int kRounds = 20'000;
  std::array<std::atomic<uint64_t>, 2> version_of_last{};
  std::array<std::thread, 2> threads;
  for (DestinationId reactor = 0; reactor < 2; ++reactor) {
    threads[reactor] = std::thread([&, reactor] {
      for (int i = 0; i < kRounds; ++i) {
        const Filter filter(reactor == 0 ? FilterKind::kLiteral : FilterKind::kGlob,
                            std::to_string(reactor) + "-" + std::to_string(i));
        version_of_last[reactor] = table_.Change(filter, reactor, {.routed = 1, .active = 1});
      }
    });
  }
  std::array<int, 2> taken{};
  while (taken[0] + taken[1] < 2 * kRounds) {
    const std::array<uint64_t, 2> done{version_of_last[0], version_of_last[1]};
    std::vector<OwnInterest> changes;
    const uint64_t version = table_.TakeChanges(Changes::kRouted, &changes);
    for (const OwnInterest& own : changes) ++taken[own.filter.text[0] == '0' ? 0 : 1];
    // Each change has a version of its own, from 2 on.
    EXPECT_GE(version, std::max(done[0], done[1]));
    EXPECT_EQ(static_cast<uint64_t>(taken[0] + taken[1]) + 1, version);
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace belfry::core
