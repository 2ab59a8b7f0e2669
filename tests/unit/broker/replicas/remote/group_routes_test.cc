// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/group_routes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_connection.h"

namespace belfry::replicas {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class GroupRoutesTest : public testing::Test {
 protected:
  GroupRoutesTest() {
    routes_.OnUp("a", &a_, Now());
    routes_.OnUp("b", &b_, Now());
  }

  Instant Now() { return node_.clock.Now(); }
  // That node says which term it leads the topic's group in; 0: it does not.
  bool Leads(std::string_view node, uint64_t term) {
    peer::v1::Service service;
    if (term != 0) {
      service.add_leads()->set_group(ShardMap::GroupOf("t", 3));
      service.mutable_leads(0)->set_term(term);
    }
    return routes_.OnService(node, service, Now());
  }
  void AskForHistory() {
    routes_.Of("t", 3).List({FilterKind::kLiteral, "t"}, core::ReplayCatalog::Want::kLogs,
                            [this](const core::ReplayCatalog::Listing& listing) {
                              answers_.push_back(std::string(ErrorCodeName(listing.error)));
                            });
    node_.Settle();
  }
  size_t Asked(test::RecordingConnection& connection) {
    routes_.EndTurn();
    return connection.Take(cluster::PeerStream::kLogs).size();
  }

  test::HandDrivenNode node_;
  GroupRoutes routes_{node_.node, node_.clock, seconds(3)};
  test::RecordingConnection a_;
  test::RecordingConnection b_;
  std::vector<std::string> answers_;
};

TEST_F(GroupRoutesTest, WhatIsAskedGoesWhereTheLeaderIs) {
  AskForHistory();
  EXPECT_EQ(Asked(a_) + Asked(b_), 0u) << "nobody leads yet";
  EXPECT_TRUE(Leads("a", 1));
  EXPECT_EQ(routes_.LeaderOf("t", 3), "a");
  EXPECT_EQ(Asked(a_), 1u);
  EXPECT_TRUE(Leads("b", 2));
  EXPECT_EQ(Asked(b_), 1u) << "it had no answer";
  EXPECT_FALSE(Leads("a", 1)) << "old news";
  EXPECT_EQ(routes_.LeaderOf("t", 3), "b");
  EXPECT_THAT(answers_, IsEmpty());
}

TEST_F(GroupRoutesTest, ARequestNamesTheLeadershipThatItIsFor) {
  AskForHistory();
  for (const uint64_t term : {1, 3}) {
    Leads("a", term);
    routes_.EndTurn();
    const std::vector<std::string> sent = a_.Take(cluster::PeerStream::kLogs);
    ASSERT_EQ(sent.size(), 1u);
    peer::v1::LogsRequest request;
    ASSERT_TRUE(request.ParseFromString(sent.front()));
    EXPECT_EQ(request.term(), term);
    EXPECT_EQ(request.again(), term != 1) << "the first one may have done it";
    EXPECT_TRUE(request.has_list());
  }
}

TEST_F(GroupRoutesTest, OneThatLeadsAgainIsAskedAgain) {
  Leads("a", 1);
  AskForHistory();
  EXPECT_EQ(Asked(a_), 1u);
  Leads("a", 3);
  EXPECT_EQ(Asked(a_), 1u);
}

TEST_F(GroupRoutesTest, WithoutALeaderNobodyWaitsForLong) {
  // However long this node has been there, the first leader may just be being chosen.
  node_.clock.Advance(seconds(10));
  routes_.Tick(Now());
  AskForHistory();
  routes_.Tick(Now());
  EXPECT_THAT(answers_, IsEmpty());
  Leads("a", 1);
  EXPECT_EQ(routes_.ServerOf(ShardMap::GroupOf("t", 3)), "a");
  Leads("a", 0);
  EXPECT_EQ(routes_.ServerOf(ShardMap::GroupOf("t", 3)), "");
  EXPECT_EQ(routes_.Problems({3}).size(), 1u);
  node_.clock.Advance(seconds(3));
  routes_.Tick(Now());
  EXPECT_THAT(answers_, ElementsAre("OWNER_AWAY"));
  AskForHistory();
  EXPECT_THAT(answers_, ElementsAre("OWNER_AWAY", "OWNER_AWAY")) << "at once";
}

}  // namespace
}  // namespace belfry::replicas
