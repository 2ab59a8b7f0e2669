// SPDX-License-Identifier: Apache-2.0
//
// The node that is asked to recover topics, which has no copies itself. What the nodes with copies
// do, tests/sim/copies.h and tests/integration/recover_test.py.
#include "broker/replicas/group_recovery.h"

#include <gtest/gtest.h>

#include <sstream>

namespace belfry::replicas {
namespace {

class GroupRecoveryTest : public testing::Test, private GroupRecovery::Nodes {
 protected:
  // Nodes "1" and "2" have new disks: nobody has what was in the group.
  GroupRecoveryTest() {
    for (const uint64_t id : {1, 2}) {
      peer::v1::Remains& remains = there_[std::to_string(id)];
      remains.set_replica_id(id);
      peer::v1::GroupRemains& group = *remains.add_groups();
      group.set_group(7);
      for (const uint64_t lost : {10, 20, 30}) {
        peer::v1::ReplicaNode& member = *group.add_members();
        member.set_node_id(std::to_string(lost / 10));
        member.set_replica_id(lost);
      }
    }
  }

  // Returns the answer, or its error.
  std::string Recover() {
    v1::RecoverTopicsRequest request;
    for (const char* lost : {"1", "2", "3"}) request.add_give_up(lost);
    request.set_begin_empty(true);
    std::optional<std::string> result;
    recovery_.Recover(request, [&](const auto& answer) {
      result = answer.ok() ? std::to_string(answer->groups()) : MessageOf(answer.status());
    });
    while (!result) {
      clock_.Advance(std::chrono::milliseconds(100));
      recovery_.Tick();
    }
    return *result;
  }

  const std::string& self() const override { return self_; }
  std::vector<std::string> PeersWithReplicas() const override {
    std::vector<std::string> nodes;
    for (const auto& [node_id, remains] : there_) nodes.push_back(node_id);
    return nodes;
  }
  void Ask(const std::string& node_id, peer::v1::LookQuestion question,
           cluster::Looks::Done done) override {
    if (question.remains().recover().empty()) {
      peer::v1::LookAnswer answer;
      *answer.mutable_remains() = there_.at(node_id);
      return done(&answer);
    }
    ordered_.push_back(clock_.WallUnixMicros() / 1'000'000);
    if (loses_ordered_) {
      there_.erase(node_id);
      return done(nullptr);
    }
    peer::v1::GroupRemains& group = *there_.at(node_id).mutable_groups(0);
    group.set_has_leader(true);
    group.mutable_members()->DeleteSubrange(1, 2);
    group.mutable_members(0)->set_replica_id(there_.at(node_id).replica_id());
    group.set_term(1);
    peer::v1::LookAnswer answer;
    answer.mutable_remains();
    done(&answer);
  }
  RaftHost* groups() const override { return nullptr; }
  void Post(std::function<void()> work) override { work(); }

  const std::string self_ = "0";
  std::map<std::string, peer::v1::Remains> there_;
  // The second of each order.
  std::vector<int64_t> ordered_;
  bool loses_ordered_ = false;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  GroupRecovery::Nodes& nodes_ = *this;
  GroupRecovery recovery_{nodes_, clock_, log_};
};

TEST_F(GroupRecoveryTest, OneNodeBeginsAgainWithoutMessages) {
  EXPECT_EQ(Recover(), "1");
  EXPECT_EQ(ordered_.size(), 1u);
}

TEST_F(GroupRecoveryTest, NoOtherNodeContinuesWhatOneMayHaveBegun) {
  loses_ordered_ = true;
  EXPECT_NE(Recover().find("is also unavailable"), std::string::npos);
  EXPECT_EQ(ordered_.size(), 1u) << "two of them would have different messages";
}

TEST_F(GroupRecoveryTest, TwoCommandsNeverRecoverAGroupInTheSameSecond) {
  EXPECT_EQ(Recover(), "1");
  there_.erase("1");
  EXPECT_EQ(Recover(), "1");
  ASSERT_EQ(ordered_.size(), 2u);
  EXPECT_LT(ordered_[0], ordered_[1]) << "both copies would have the same terms";
}

}  // namespace
}  // namespace belfry::replicas
