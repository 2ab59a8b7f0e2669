// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/lost_groups.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::replicas {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

// Nodes "1" to "5", of which each is the member of that number.
class LostGroupsTest : public testing::Test {
 protected:
  void Add(uint64_t node, uint32_t group, uint64_t term, uint64_t index,
           const std::vector<uint64_t>& members, bool has_leader = false) {
    peer::v1::Remains& remains = remains_[std::to_string(node)];
    remains.set_replica_id(node);
    peer::v1::GroupRemains& own = *remains.add_groups();
    own.set_group(group);
    own.set_term(term);
    own.set_index(index);
    own.set_has_leader(has_leader);
    for (const uint64_t member : members) {
      peer::v1::ReplicaNode& one = *own.add_members();
      one.set_node_id(std::to_string(member));
      one.set_replica_id(member);
    }
  }
  LostGroups Find() const { return FindLostGroups(remains_); }

  std::map<std::string, peer::v1::Remains> remains_;
};

TEST_F(LostGroupsTest, AGroupWithAMajorityIsNotLost) {
  Add(1, 7, 1, 10, {1, 2, 3}, /*has_leader=*/true);
  Add(2, 7, 1, 10, {1, 2, 3}, /*has_leader=*/true);
  EXPECT_THAT(Find().at, IsEmpty());
  EXPECT_EQ(Find().undecided, 0u);
  EXPECT_EQ(Find().groups_in_all, 1u);
}

TEST_F(LostGroupsTest, TheNewestCopyIsThatOfTheLastTermAndThenTheLongest) {
  Add(1, 7, 3, 10, {1, 2, 3, 4, 5});
  Add(2, 7, 2, 50, {1, 2, 3, 4, 5});
  Add(1, 8, 3, 10, {1, 2, 3, 4, 5});
  Add(2, 8, 3, 11, {1, 2, 3, 4, 5});
  EXPECT_THAT(Find().at, ElementsAre(Pair("1", ElementsAre(7)), Pair("2", ElementsAre(8))));
  EXPECT_THAT(Find().missing, ElementsAre("3", "4", "5"));
  EXPECT_EQ(LostGroups::CountOf(Find().at), 2u);
}

TEST_F(LostGroupsTest, ANodeThatIsBackWithAnotherDiskIsMissing) {
  Add(1, 7, 1, 10, {1, 2, 3});
  Add(2, 7, 0, 0, {1, 2, 3});
  remains_["2"].set_replica_id(22);
  EXPECT_THAT(Find().at, ElementsAre(Pair("1", ElementsAre(7))));
  EXPECT_THAT(Find().missing, ElementsAre("2", "3"));
}

TEST_F(LostGroupsTest, WithNewDisksAloneNoCopyIsLeft) {
  Add(1, 7, 0, 0, {1, 2, 3});
  remains_["1"].set_replica_id(11);
  EXPECT_THAT(Find().at, IsEmpty());
  EXPECT_THAT(Find().empty, ElementsAre(Pair("1", ElementsAre(7))));
  EXPECT_THAT(Find().missing, ElementsAre("1", "2", "3"));
}

// The members that the newest copy knows count: others may have left since.
TEST_F(LostGroupsTest, AGroupThatWasRecoveredHasAMajorityAgain) {
  Add(1, 7, 1, 10, {1, 2, 3});
  Add(2, 7, 5, 11, {2}, /*has_leader=*/true);
  EXPECT_THAT(Find().at, IsEmpty());
  EXPECT_EQ(Find().undecided, 0u);
}

TEST_F(LostGroupsTest, OldCopiesOfARecoveredGroupHaveNoVote) {
  Add(1, 7, 1, 10, {1, 2, 3});
  Add(2, 7, 1, 10, {1, 2, 3});
  for (auto& [node_id, node] : remains_) node.mutable_groups(0)->set_replaced(true);
  EXPECT_THAT(Find().at, ElementsAre(Pair("1", ElementsAre(7))));
  EXPECT_THAT(Find().missing, ElementsAre("3"));
}

TEST_F(LostGroupsTest, WhoStillKnowsOfALeaderOrIsAboutToHaveOneIsUndecided) {
  Add(1, 7, 1, 10, {1, 2, 3}, /*has_leader=*/true);
  Add(1, 8, 1, 10, {1});
  EXPECT_THAT(Find().at, IsEmpty());
  EXPECT_EQ(Find().undecided, 2u);
}

}  // namespace
}  // namespace belfry::replicas
