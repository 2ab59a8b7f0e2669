// SPDX-License-Identifier: Apache-2.0
//
// Cases that few seeds reach, step by step: commands while a cluster is founded, changes in
// separated parts of one, and leases.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/folder.h"
#include "tests/sim/settings/settings_node.h"

namespace belfry::sim {
namespace {

using test::HandDrivenCluster;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class SettingsCases : public testing::Test {
 protected:
  // No node forwards the command, as in the first moments of a link.
  void Start(const std::vector<std::string>& ids, const std::vector<std::string>& seeds) {
    cluster_.seeds.clear();
    for (const std::string& id : seeds) cluster_.seeds.push_back(HandDrivenCluster::AddressOf(id));
    cluster_.extend = [this, seeds](HandDrivenCluster::Node& node, const std::string& id) {
      const SettingsNode::Options options = {
          .id = id,
          .folder = folder_.path() + "/" + id,
          .seeds = seeds,
          .file = {{"log.>", {.replay = ReplayKind::kDisk, .replicas = 0}}},
          .announces_clients = false};
      auto made = std::make_unique<SettingsNode>(node, options, random_);
      nodes_[id] = made.get();
      return made;
    };
    for (const std::string& id : ids) cluster_.Start(id);
  }
  // These return the error; empty: there is none.
  std::string ChangeNodes(const v1::ChangeNodesRequest& request, const std::string& at) {
    answer_.reset();
    nodes_.at(at)->changes().ChangeNodes(request,
                                         [this](const auto& nodes) { answer_ = nodes.status(); });
    return AwaitAnswer();
  }
  std::string Add(const std::string& id, const std::string& at) {
    v1::ChangeNodesRequest request;
    request.set_add(id);
    return ChangeNodes(request, at);
  }
  std::string Remove(const std::string& id, const std::string& at) {
    v1::ChangeNodesRequest request;
    request.set_remove(id);
    return ChangeNodes(request, at);
  }
  std::string AwaitAnswer() {
    cluster_.RunUntil([this] { return answer_.has_value(); });
    return MessageOf(answer_.value_or(Unavailable("no answer")));
  }
  void BeginToSet(const v1::TopicSettings& settings, const std::string& at,
                  const std::string& filter = "log.>") {
    v1::SetTopicRequest request;
    request.set_topic(filter);
    request.set_wildcard(true);
    *request.mutable_settings() = settings;
    answer_.reset();
    nodes_.at(at)->changes().Change(request, [this](const auto& set) { answer_ = set.status(); });
  }
  void ReloadAll(const std::vector<store::FilterSettings>& file) {
    for (const auto& [id, node] : nodes_) node->changes().SetFile(file);
  }
  uint64_t CopiesAt(const std::string& id) const {
    return nodes_.at(id)->rules()->For("log.1").settings.replicas;
  }
  std::vector<std::string> HomesAt(const std::string& id) const {
    return nodes_.at(id)->exchange().homes();
  }

  Prng random_{1};
  std::optional<Status> answer_;
  const Folder folder_;
  std::map<std::string, SettingsNode*> nodes_;
  HandDrivenCluster cluster_;
};

TEST_F(SettingsCases, AnotherNodeTakesThePlaceOfASeedThatNeverCame) {
  Start({"b", "c", "d"}, {"a", "b", "c"});
  EXPECT_EQ(Add("d", "b"), "");
  EXPECT_THAT(HomesAt("b"), ElementsAre("b", "c", "d"));
}

TEST_F(SettingsCases, ANodeThatReachesNoSeedDoesNotBeginItsOwnCluster) {
  Start({"d"}, {"a", "b", "c"});
  Start({"e"}, {"a"});
  for (const std::string id : {"d", "e"}) {
    EXPECT_THAT(Add(id, id), HasSubstr("fewer than half of cluster.seeds"));
    EXPECT_THAT(HomesAt(id), IsEmpty());
  }
}

TEST_F(SettingsCases, ANodeThatIsAboutToJoinDoesNotBeginItsOwnCluster) {
  Start({"a"}, {"a"});
  ASSERT_EQ(Add("a", "a"), "");
  Start({"b"}, {"a"});
  nodes_.at("b")->StallDisk(std::chrono::seconds(10));
  EXPECT_EQ(Add("b", "b"), "");
  EXPECT_THAT(HomesAt("b"), ElementsAre("a"));
}

TEST_F(SettingsCases, TheCommandWaitsForSeedsThatAreAboutToDecide) {
  Start({"a", "b", "c", "d"}, {"a", "b", "c"});
  nodes_.at("a")->StallDisk(std::chrono::seconds(10));
  EXPECT_EQ(Add("d", "b"), "");
  EXPECT_THAT(HomesAt("b"), ElementsAre("a", "b", "c"));
}

TEST_F(SettingsCases, NoTopicKeepsTheSingleCopyOfAClusterThatIsForming) {
  Start({"a", "b", "c"}, {"a", "b", "c"});
  cluster_.RunUntil([this] { return nodes_.at("a")->exchange().forming(); });
  cluster_.Kill("c");
  v1::TopicSettings retention;
  retention.set_retain_messages(7);
  BeginToSet(retention, "a");
  EXPECT_THAT(AwaitAnswer(), HasSubstr("missing: c"));
  for (const auto& [filter, replay] : {std::pair("log.eu.>", "disk"), {"chat.>", "memory"}}) {
    v1::TopicSettings settings;
    settings.set_replay(replay);
    BeginToSet(settings, "a", filter);
    EXPECT_THAT(AwaitAnswer(), HasSubstr("missing: c")) << filter;
  }

  cluster_.Start("c");
  cluster_.Run(std::chrono::seconds(10));
  BeginToSet(retention, "a");
  EXPECT_EQ(AwaitAnswer(), "");
  EXPECT_EQ(CopiesAt("b"), 3u);
}

TEST_F(SettingsCases, NodesAreAddedOneByOneForAFileThatNeedsFive) {
  Start({"a", "b", "c", "d", "e"}, {"a", "b", "c"});
  ReloadAll({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 5}}});
  cluster_.Run(std::chrono::seconds(2));
  EXPECT_EQ(Add("d", "a"), "");
  EXPECT_EQ(Add("e", "a"), "");
  cluster_.Run(std::chrono::seconds(10));
  EXPECT_EQ(CopiesAt("b"), 5u);
}

TEST_F(SettingsCases, AllNodesExpectReloadedTablesHoweverLongTheChangeTakes) {
  Start({"a", "b", "c"}, {"a", "b", "c"});
  cluster_.Run(std::chrono::seconds(10));
  nodes_.at("a")->StallDisk(std::chrono::seconds(10));
  ReloadAll({{"log.>", {.replay = ReplayKind::kDisk, .retain_bytes = 1 << 29, .replicas = 0}}});
  cluster_.Run(std::chrono::seconds(8));
  for (const auto& [id, node] : nodes_) {
    ASSERT_NE(node->changes().file_problem(), "") << id;
    EXPECT_TRUE(node->changes().expects_file_change()) << id;
  }
  cluster_.Run(std::chrono::seconds(20));
  for (const auto& [id, node] : nodes_) {
    EXPECT_EQ(node->changes().file_problem(), "") << id;
    EXPECT_FALSE(node->changes().expects_file_change()) << id;
  }
}

TEST_F(SettingsCases, NoNodeExpectsTablesThatNeedAnOperator) {
  Start({"a", "b", "c"}, {"a", "b", "c"});
  cluster_.Run(std::chrono::seconds(10));
  ReloadAll({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 5}}});
  cluster_.Run(std::chrono::seconds(4));
  for (const auto& [id, node] : nodes_) {
    ASSERT_NE(node->changes().file_problem(), "") << id;
    EXPECT_FALSE(node->changes().expects_file_change()) << id;
  }
}

TEST_F(SettingsCases, TheRejectionOfEarlierTablesDoesNotDelayCorrectedOnes) {
  Start({"a", "b", "c"}, {"a", "b", "c"});
  cluster_.Run(std::chrono::seconds(10));
  nodes_.at("a")->StallDisk(std::chrono::seconds(2));
  ReloadAll({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 5}}});
  cluster_.Run(std::chrono::seconds(1));
  ReloadAll({{"log.>", {.replay = ReplayKind::kDisk, .retain_bytes = 1 << 29, .replicas = 0}}});
  cluster_.Run(std::chrono::seconds(4));
  for (const auto& [id, node] : nodes_) EXPECT_EQ(node->changes().file_problem(), "") << id;
}

// With the number of copies, and the node that it needs.
class AnInterruptedChange : public SettingsCases,
                            public testing::WithParamInterface<std::pair<uint32_t, std::string>> {};

TEST_P(AnInterruptedChange, ThatNeedsARemovedNodeIsReportedUntilTheNodeIsAdded) {
  const auto& [copies, needed] = GetParam();
  const std::vector<std::string> all = {"a", "b", "c", "d", "e"};
  Start(all, {"a", "b", "c"});
  cluster_.RunUntil([this] { return CopiesAt("a") == 3; });
  ASSERT_EQ(Add("d", "a"), "");
  ASSERT_EQ(Add("e", "a"), "");
  v1::TopicSettings settings;
  settings.set_replicas(copies);
  BeginToSet(settings, "a");
  nodes_.at("a")->DieAfterChange();
  cluster_.RunUntil([this] { return nodes_.at("a")->is_dead(); });
  cluster_.Kill("a");
  cluster_.Run(std::chrono::seconds(1));
  ASSERT_EQ(Remove(needed, "b"), "");

  cluster_.Start("a");
  cluster_.Run(std::chrono::seconds(10));
  for (const std::string& id : all) {
    EXPECT_EQ(CopiesAt(id), copies) << id;
    EXPECT_THAT(nodes_.at(id)->exchange().nodes(), testing::Not(testing::Contains(needed))) << id;
    EXPECT_THAT(nodes_.at(id)->exchange().storage_node_shortage(), HasSubstr("belfry cluster add"))
        << id;
  }
  EXPECT_EQ(Add(needed, "b"), "");
  EXPECT_EQ(nodes_.at("a")->exchange().storage_node_shortage(), "");
}

INSTANTIATE_TEST_SUITE_P(Each, AnInterruptedChange,
                         testing::Values(std::pair(5u, "e"), std::pair(1u, "c")));

// Three storage nodes, and the edge nodes d and e.
class WithEdgeNodes : public SettingsCases {
 protected:
  WithEdgeNodes() {
    cluster_.regions = {{"d", "far"}, {"e", "far"}};
    Start(all_, {"a", "b", "c"});
    cluster_.Run(std::chrono::seconds(5));
  }
  void Isolate(const std::string& one) {
    for (const std::string& id : all_) {
      cluster_.Cut(one, id);
      cluster_.Cut(id, one);
    }
    cluster_.Run(std::chrono::seconds(10));
  }
  void Reconnect() {
    for (const std::string& one : all_) {
      for (const std::string& other : all_) cluster_.Mend(one, other);
    }
    cluster_.Run(std::chrono::seconds(40));
  }
  // In steps, so that the nodes that reach each other go on renewing their leases.
  void Pass(std::chrono::minutes time) {
    for (; time.count() > 0; --time) {
      cluster_.clock.Advance(std::chrono::seconds(55));
      for (const auto& [id, node] : cluster_.nodes)
        node->core.clock.Advance(std::chrono::seconds(55));
      cluster_.Run(std::chrono::seconds(5));
    }
  }
  std::string Persist(const std::string& filter, const std::string& at = "a") {
    v1::TopicSettings settings;
    settings.set_replay("disk");
    BeginToSet(settings, at, filter);
    return AwaitAnswer();
  }
  core::PublishOutcome Publish(const std::string& at, const std::string& topic, uint32_t ack = 1) {
    wire::PublishView publish = test::Message(topic, "");
    publish.ack = ack;
    core::Broker& broker = cluster_.nodes.at(at)->core.broker();
    broker.EndTurn();
    return broker.Publish(publish, core::Publisher::Trusted());
  }

  const std::vector<std::string> all_ = {"a", "b", "c", "d", "e"};
};

TEST_F(WithEdgeNodes, ReplayChangesOnlyWhenTheLeaseOfACutOffNodeIsOver) {
  Isolate("d");
  Pass(std::chrono::minutes(45));
  EXPECT_TRUE(Publish("d", "orders.eu").ok());
  EXPECT_THAT(Persist("orders.>"), HasSubstr("belfry cluster remove d"));
  Pass(std::chrono::minutes(17));
  EXPECT_EQ(Persist("orders.>"), "");
  EXPECT_TRUE(Publish("d", "orders.eu").unknown);
  EXPECT_EQ(Publish("d", "orders.eu", /*ack=*/2).error, ErrorCode::kOwnerAway);
  EXPECT_THAT(nodes_.at("d")->changes().lease_problem(), HasSubstr("restore its link"));
  Reconnect();
  EXPECT_TRUE(Publish("d", "chat").ok());
}

TEST_F(WithEdgeNodes, ARemovedNodeHoldsUpAChangeOnlyUntilItsBriefLeaseIsOver) {
  ASSERT_EQ(Remove("d", "a"), "");
  cluster_.Kill("d");
  cluster_.Start("d");
  cluster_.Run(std::chrono::seconds(20));
  EXPECT_TRUE(Publish("d", "orders.eu").ok());
  for (const std::string& id : all_) {
    cluster_.Cut("d", id);
    cluster_.Cut(id, "d");
  }
  EXPECT_EQ(Persist("orders.>"), "");
  EXPECT_TRUE(Publish("d", "orders.eu").unknown);

  Reconnect();
  ASSERT_EQ(Add("d", "a"), "");
  Isolate("d");
  EXPECT_THAT(Persist("more.>"), HasSubstr("no link to d"));
}

TEST_F(WithEdgeNodes, ALeaseEndsWhileItsMachineIsSuspended) {
  Isolate("d");
  cluster_.nodes.at("d")->core.clock.Suspend(std::chrono::hours(1));
  EXPECT_TRUE(Publish("d", "orders.eu").unknown) << "before the node's next tick";
}

TEST_F(WithEdgeNodes, ANodeThatStartsCutOffAcknowledgesOnlyTablesWithoutReplay) {
  for (const auto& [id, node] : nodes_) {
    node->changes().SetFile(
        {{"log.>", {.replay = ReplayKind::kDisk, .replicas = 0}}, {"chat.>", {}}});
  }
  cluster_.Run(std::chrono::seconds(2));
  cluster_.Kill("d");
  Isolate("d");
  cluster_.Start("d");
  cluster_.Run(std::chrono::seconds(10));
  EXPECT_TRUE(Publish("d", "orders.eu").unknown);
  EXPECT_TRUE(Publish("d", "chat.eu").ok());
}

TEST_F(WithEdgeNodes, TheListOutlivesARestartOfAllStorageNodes) {
  Isolate("d");
  for (const std::string id : {"a", "b", "c"}) cluster_.Kill(id);
  for (const std::string id : {"a", "b", "c"}) cluster_.Start(id);
  Pass(std::chrono::minutes(3));
  EXPECT_THAT(Persist("orders.>"), HasSubstr("no link to d"));
  EXPECT_EQ(Remove("d", "e"), "");
  EXPECT_EQ(Persist("orders.>", "e"), "");
}

TEST_F(WithEdgeNodes, AGoodbyeReachesTheStorageNodesThroughAnotherNode) {
  for (const std::string id : {"a", "b", "c"}) {
    cluster_.Cut("d", id);
    cluster_.Cut(id, "d");
  }
  cluster_.Run(std::chrono::seconds(10));
  nodes_.at("d")->changes().Leave();
  cluster_.nodes.at("d")->mesh->Stop();
  cluster_.Run(std::chrono::seconds(5));
  cluster_.Kill("d");
  EXPECT_EQ(Persist("orders.>"), "");
}

TEST_F(WithEdgeNodes, TheTopicsOfGroupsWaitForNoEdgeNodeAndAreNeverAcknowledgedLive) {
  Isolate("d");
  EXPECT_EQ(Persist("belfry.dead.>"), "");
  cluster_.Run(std::chrono::seconds(1));
  EXPECT_TRUE(Publish("d", "belfry.dead.mail").unknown);
  EXPECT_TRUE(cluster_.nodes.at("d")->core.node.lacks_settings);
  EXPECT_FALSE(cluster_.nodes.at("e")->core.node.lacks_settings);
}

TEST_F(WithEdgeNodes, TwoOfThemLinkAgainAfterTheyHaveForgottenEachOther) {
  cluster_.Cut("d", "e");
  cluster_.Cut("e", "d");
  cluster_.Run(std::chrono::seconds(80));
  Reconnect();
  EXPECT_TRUE(cluster_.nodes.at("d")->mesh->membership().members().at("e").connected());
}

TEST_F(WithEdgeNodes, TwoOfThemLinkAgainAfterEachWasRemovedWhileItWasCutOff) {
  Isolate("e");
  ASSERT_EQ(Remove("e", "a"), "");
  Isolate("d");
  for (const std::string id : {"a", "b", "c"}) {
    cluster_.Mend("e", id);
    cluster_.Mend(id, "e");
  }
  cluster_.Run(std::chrono::seconds(10));
  ASSERT_EQ(Remove("d", "a"), "");
  Reconnect();
  EXPECT_TRUE(cluster_.nodes.at("d")->mesh->membership().members().at("e").connected());
}

TEST_F(WithEdgeNodes, WithoutAMajorityOnlyRetentionChangesAndTheMajorityPrevails) {
  Isolate("c");
  v1::TopicSettings keys;
  keys.set_keys(100);
  BeginToSet(keys, "a");
  ASSERT_EQ(AwaitAnswer(), "");
  BeginToSet(keys, "c");
  EXPECT_THAT(AwaitAnswer(), HasSubstr("no majority of the storage nodes"));
  v1::TopicSettings retention;
  retention.set_retain_messages(7);
  BeginToSet(retention, "c");
  ASSERT_EQ(AwaitAnswer(), "");
  EXPECT_EQ(nodes_.at("c")->rules()->For("log.1").settings.retain_messages, 7u);
  Reconnect();
  EXPECT_EQ(nodes_.at("c")->rules()->For("log.1").settings.keys, 100u);
}

TEST_F(WithEdgeNodes, ANodeThatIsCutOffRemovesNoEdgeNode) {
  Isolate("c");
  EXPECT_THAT(Remove("d", "c"), HasSubstr("no majority of the storage nodes"));
}

TEST_F(WithEdgeNodes, ACommandThatWaitsInAPausedCoordinatorUndoesNoLaterOne) {
  const auto retain = [this](uint64_t messages) {
    v1::TopicSettings settings;
    settings.set_retain_messages(messages);
    BeginToSet(settings, "d");
  };
  nodes_.at("a")->Pause(std::chrono::seconds(60));
  retain(1);
  cluster_.Run(std::chrono::seconds(1));
  Isolate("a");
  ASSERT_THAT(AwaitAnswer(), HasSubstr("did not respond"));
  retain(1000);
  ASSERT_EQ(AwaitAnswer(), "");
  Reconnect();
  cluster_.Run(std::chrono::seconds(30));
  for (const std::string& id : all_) {
    EXPECT_EQ(nodes_.at(id)->rules()->For("log.1").settings.retain_messages, 1000u) << id;
  }
}

}  // namespace
}  // namespace belfry::sim
