// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/leader_balancer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::replicas {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::Field;
using testing::IsEmpty;
using testing::SizeIs;
using Handover = LeaderBalancer::Handover;

// Node a leads all groups with three copies.
class LeaderBalancerTest : public testing::Test {
 protected:
  LeaderBalancerTest() {
    for (const char* const node_id : {"b", "c", "d"}) {
      cluster::Member& peer = peers_[node_id];
      peer.dialled = true;
      peer.calling = 1;
      peer.service.set_logs(true);
      peer.service.set_clients(true);
      peer.service.add_reaches("a");
      peer.service.add_reaches("another");
    }
    for (uint32_t group = 1; group <= ShardMap::kShards; ++group) led_.push_back({.group = group});
  }

  std::vector<Handover> Plan(bool disk_full = false) {
    return balancer_.Plan(led_, peers_, keepers_, disk_full, clock_.Now());
  }
  void UseMemory() {
    for (LeaderBalancer::Led& each : led_) each.uses_memory = true;
  }

  ManualClock clock_;
  ShardMap keepers_{{"a", "b", "c"}};
  Peers peers_;
  std::vector<LeaderBalancer::Led> led_;
  LeaderBalancer balancer_{"a"};
};

TEST_F(LeaderBalancerTest, GroupsGoToTheirFirstKeeperOneAtATime) {
  for (std::vector<Handover> next = Plan(); !next.empty(); next = Plan()) {
    const uint32_t group = next.front().group;
    ASSERT_THAT(next, ElementsAre(Handover{group, keepers_.KeepersOf(group).front()}));
    std::erase_if(led_, [&](const auto& each) { return each.group == group; });
    EXPECT_THAT(Plan(), IsEmpty());
    clock_.Advance(LeaderBalancer::kBalanceEvery);
  }
  ASSERT_THAT(led_, SizeIs(testing::AnyOf(5, 6)));
  for (const auto& each : led_) EXPECT_EQ(keepers_.KeepersOf(each.group).front(), "a");
}

TEST_F(LeaderBalancerTest, MessagesInMemoryAreNotLostForBalance) {
  UseMemory();
  EXPECT_THAT(Plan(), IsEmpty());
}

TEST_F(LeaderBalancerTest, AllGroupsGoToANodeThatReachesMore) {
  peers_["c"].dialled = false;
  EXPECT_THAT(Plan(), testing::AllOf(SizeIs(led_.size()), Each(Field(&Handover::node_id, "b"))));
}

TEST_F(LeaderBalancerTest, MessagesInMemoryAreLostOnlyForALastingLackOfReach) {
  UseMemory();
  for (const bool is_reached : {false, true, false}) {
    peers_["c"].dialled = is_reached;
    EXPECT_THAT(Plan(), IsEmpty());
    clock_.Advance(LeaderBalancer::kReachPatience / 2);
    EXPECT_THAT(Plan(), IsEmpty());
  }
  clock_.Advance(LeaderBalancer::kReachPatience / 2);
  EXPECT_THAT(Plan(), testing::AllOf(SizeIs(led_.size()), Each(Field(&Handover::node_id, "b"))));
}

TEST_F(LeaderBalancerTest, AllGroupsGoWhileTheDiskIsFullAndAfterResigning) {
  UseMemory();
  EXPECT_THAT(Plan(/*disk_full=*/true), SizeIs(led_.size()));
  EXPECT_THAT(Plan(), IsEmpty());
  balancer_.Resign();
  EXPECT_THAT(Plan(), SizeIs(led_.size()));
}

TEST_F(LeaderBalancerTest, AllGroupsLeaveANodeThatIsRemoved) {
  UseMemory();
  keepers_ = ShardMap({"b", "c", "d"});
  EXPECT_THAT(Plan(), SizeIs(led_.size()));
}

TEST_F(LeaderBalancerTest, OnlyANodeWithACompleteCopyAndFreeSpaceTakesOver) {
  balancer_.Resign();
  for (LeaderBalancer::Led& each : led_) each.lacking = {"b"};
  EXPECT_THAT(Plan(), testing::AllOf(SizeIs(led_.size()), Each(Field(&Handover::node_id, "c"))));
  peers_["c"].service.set_replicas_full(true);
  EXPECT_THAT(Plan(), IsEmpty());
}

}  // namespace
}  // namespace belfry::replicas
