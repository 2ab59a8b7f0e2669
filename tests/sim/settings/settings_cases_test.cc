// SPDX-License-Identifier: Apache-2.0
//
// Cases that few seeds reach, step by step: commands while a cluster is founded, and changes in
// separated parts of one.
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
  for (const auto& [id, node] : nodes_) {
    node->changes().SetFile({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 5}}});
  }
  cluster_.Run(std::chrono::seconds(2));
  EXPECT_EQ(Add("d", "a"), "");
  EXPECT_EQ(Add("e", "a"), "");
  cluster_.Run(std::chrono::seconds(10));
  EXPECT_EQ(CopiesAt("b"), 5u);
}

TEST_F(SettingsCases, AFileThatIsNotInForceUndoesNoRemoval) {
  Start({"a", "b", "c", "d"}, {"a", "b", "c"});
  cluster_.RunUntil([this] { return nodes_.at("c")->exchange().forming(); });
  cluster_.Kill("c");
  cluster_.Kill("a");
  cluster_.Run(std::chrono::seconds(5));
  ASSERT_EQ(Add("d", "b"), "");
  ASSERT_EQ(Remove("a", "b"), "");
  cluster_.Start("c");
  nodes_.at("c")->changes().SetFile({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 1}}});
  cluster_.Run(std::chrono::seconds(10));
  EXPECT_THAT(nodes_.at("c")->exchange().nodes(), ElementsAre("b", "c", "d"));
}

// With the number of copies, and the node that it needs.
class ARemovalInAnotherPart : public SettingsCases,
                              public testing::WithParamInterface<std::pair<uint32_t, std::string>> {
};

TEST_P(ARemovalInAnotherPart, IsUndoneIfTopicsNeedTheNode) {
  const auto& [copies, needed] = GetParam();
  const std::vector<std::string> all = {"a", "b", "c", "d", "e"};
  Start(all, {"a", "b", "c"});
  cluster_.RunUntil([this] { return CopiesAt("a") == 3; });
  ASSERT_EQ(Add("d", "a"), "");
  ASSERT_EQ(Add("e", "a"), "");
  v1::TopicSettings settings;
  settings.set_replicas(copies);
  BeginToSet(settings, "a");
  cluster_.RunUntil([this] { return CopiesAt("a") != 3; });
  cluster_.Kill("a");
  cluster_.Run(std::chrono::seconds(1));
  ASSERT_EQ(Remove(needed, "b"), "");

  cluster_.Start("a");
  cluster_.Run(std::chrono::seconds(10));
  for (const std::string& id : all) {
    EXPECT_EQ(nodes_.at(id)->exchange().problem(), "") << id;
    EXPECT_EQ(CopiesAt(id), copies) << id;
    EXPECT_THAT(nodes_.at(id)->exchange().nodes(), testing::UnorderedElementsAreArray(all)) << id;
  }
}

INSTANTIATE_TEST_SUITE_P(Each, ARemovalInAnotherPart,
                         testing::Values(std::pair(5u, "e"), std::pair(1u, "c")));

}  // namespace
}  // namespace belfry::sim
