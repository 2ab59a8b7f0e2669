// SPDX-License-Identifier: Apache-2.0
//
// The first start of nodes with cluster.nodes and no shared settings. A new cluster gets three
// copies. One that comes from a release without copies keeps one, in whatever order nodes start.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/replicas/remote/shard_map.h"
#include "tests/sim/folder.h"
#include "tests/sim/settings/settings_node.h"

namespace belfry::sim {
namespace {

class InitialReplication : public testing::Test {
 protected:
  using Cluster = test::HandDrivenCluster;

  InitialReplication() { cluster_.seeds.push_back(Cluster::AddressOf("c")); }

  // One letter for each node. Returns when the nodes have stopped waiting for others.
  void Start(const std::string& letters) {
    cluster_.extend = [this](Cluster::Node& node, const std::string& id) {
      const SettingsNode::Options options = {.id = id,
                                             .folder = FolderOf(id),
                                             .seeds = ids_,
                                             .nodes = cluster_nodes_,
                                             .stored_topic = id == with_log_ ? TopicOf(id) : "",
                                             .file = file_};
      auto made = std::make_unique<SettingsNode>(node, options, random_);
      nodes_[id] = made.get();
      return made;
    };
    for (const char letter : letters) cluster_.Start(std::string(1, letter));
    Settle();
  }
  void Settle() { cluster_.Run(cluster_.options.join_timeout + std::chrono::seconds(10)); }
  void Wipe(const std::string& id) {
    cluster_.Kill(id);
    nodes_.erase(id);
    std::filesystem::remove_all(FolderOf(id));
  }
  void ExpectCopies(uint64_t copies) const {
    for (const auto& [id, node] : nodes_) {
      EXPECT_EQ(node->exchange().copies(), copies) << id;
      EXPECT_EQ(node->rules()->For("log.1").settings.replicas, copies) << id;
      EXPECT_EQ(node->changes().file_problem(), "") << id;
      EXPECT_TRUE(node->exchange().agreed()) << id;
    }
  }
  std::string FolderOf(const std::string& id) const { return folder_.path() + "/" + id; }
  std::string TopicOf(const std::string& home) const {
    std::string topic = "log.x";
    while (replicas::ShardMap(ids_).OwnerOf(topic) != home) topic += 'x';
    return topic;
  }

  const std::vector<std::string> ids_ = {"a", "b", "c"};
  std::vector<std::string> cluster_nodes_ = ids_;
  std::vector<store::FilterSettings> file_ = {
      {"log.>", {.replay = ReplayKind::kDisk, .replicas = 0}}};
  std::string with_log_;
  Prng random_{1};
  const Folder folder_;
  std::map<std::string, SettingsNode*> nodes_;
  Cluster cluster_;
};

TEST_F(InitialReplication, AreThreeInANewCluster) {
  Start("a");
  EXPECT_TRUE(nodes_.at("a")->exchange().forming());
  Start("bc");
  ExpectCopies(3);
}

TEST_F(InitialReplication, AreUnknownWhileANodeThatMayHaveABackupHasNotStarted) {
  file_.front().settings.replicas = 1;
  Start("ab");
  EXPECT_FALSE(nodes_.at("a")->exchange().ReplicasOf("log.1").known());
  EXPECT_TRUE(cluster_.nodes.at("a")->Publish("orders.eu", "").unknown);
  Start("c");
  cluster_.Kill("c");
  cluster_.Kill("a");
  Start("a");
  EXPECT_TRUE(nodes_.at("a")->exchange().ReplicasOf("log.1").decided());
  EXPECT_TRUE(cluster_.nodes.at("a")->Publish("orders.eu", "").ok());
}

TEST_F(InitialReplication, AreOneIfANodeHasLogsAndAllStartTogether) {
  with_log_ = "b";
  Start("abc");
  ExpectCopies(1);
}

TEST_F(InitialReplication, AreOneIfANodeHasLogsInAnyOrderOfStarts) {
  with_log_ = "b";
  std::string order = "abc";
  do {
    SCOPED_TRACE(order);
    for (const char letter : order) Start(std::string(1, letter));
    ExpectCopies(1);
    for (const std::string& id : ids_) Wipe(id);
  } while (std::ranges::next_permutation(order).found);
}

TEST_F(InitialReplication, AreThreeIfLogsWereCreatedWhileTheClusterFormed) {
  file_.insert(file_.begin(), {TopicOf("b"), {.replay = ReplayKind::kDisk, .replicas = 1}});
  Start("ab");
  cluster_.Kill("b");
  with_log_ = "b";
  Start("bc");
  ExpectCopies(3);
}

TEST_F(InitialReplication, StayThreeIfANodeWithLogsLosesItsSettings) {
  file_.insert(file_.begin(), {TopicOf("b"), {.replay = ReplayKind::kDisk, .replicas = 1}});
  Start("abc");
  Wipe("b");
  with_log_ = "b";
  Start("b");
  ExpectCopies(3);
}

TEST_F(InitialReplication, AreNotAwaitedWhenTheFilesOfARunningClusterChange) {
  const auto next = file_;
  file_.front().settings.replicas = 1;
  for (const bool founded_by_seeds : {false, true}) {
    if (founded_by_seeds) cluster_nodes_.clear();
    Start("abc");
    for (const auto& [id, node] : nodes_) {
      node->changes().SetFile(next);
      EXPECT_TRUE(node->exchange().ReplicasOf("log.1").decided())
          << "publishes would wait at " << id;
    }
    Settle();
    ExpectCopies(3);
    for (const std::string& id : ids_) Wipe(id);
  }
}

}  // namespace
}  // namespace belfry::sim
