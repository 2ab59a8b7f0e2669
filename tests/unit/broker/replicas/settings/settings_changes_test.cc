// SPDX-License-Identifier: Apache-2.0
//
// Changes of settings that come while another one is made. The nodes are driven by hand, and the
// disk of the one that makes changes holds the first one up for as long as the test wants.
#include "broker/replicas/settings/settings_changes.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "broker/store/log/memory_log.h"
#include "broker/store/settings/settings_file.h"
#include "tests/support/hand_driven_cluster.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using test::HandDrivenCluster;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

class NoListener final : public core::CommitListener {
 public:
  void OnCommits(std::vector<core::Commit>) override {}
};

// What a node has besides its mesh. Its logs are in memory, also those "on disk".
class Settings final : public HandDrivenCluster::Extension,
                       private MovableLogs,
                       private ServiceAnnouncer {
 public:
  Settings(HandDrivenCluster::Node& node, const std::string& id, const std::string& folder,
           const std::vector<store::FilterSettings>& file)
      : node_(node),
        log_(node.core.clock, observability::LogLevel::kError, observability::LogFormat::kText),
        memory_(listener_, node.core.clock,
                {.dispatcher = workers_.executor(), .readers = workers_.executor()}),
        topics_({.memory = &memory_,
                 .open_disk =
                     [this](const auto&) {
                       opening = true;
                       disk_.get_future().wait();
                       return &memory_;
                     },
                 .settings_path = store::SettingsFilePath(folder)}) {
    EXPECT_TRUE(topics_.Start(file, /*disk_exists=*/false).ok());
    auto opened = SettingsExchange::Open({.node_id = id,
                                          .nodes = {"a", "b", "c"},
                                          .file = file,
                                          .data_dir = folder,
                                          .topics = topics_,
                                          .announcer = *this,
                                          .clock = node.core.clock,
                                          .log = log_,
                                          .post =
                                              [this](std::function<void()> work) {
                                                const MutexLock lock(mutex_);
                                                posted_.push_back(std::move(work));
                                              }},
                                         *this);
    EXPECT_TRUE(opened.ok());
    exchange = *std::move(opened);
    changes = std::make_unique<SettingsChanges>(*exchange);
    changes->Join(*node.mesh);
    node.mesh->AnswerLooksBy([this](const peer::v1::LookQuestion& question, const auto& reply) {
      changes->Answer(question.settings(), reply);
    });
    AnnounceService();
  }

  void BeginToStop() {
    stops = true;
    AnnounceService();
  }
  // The disk that a topic needs is there from now on.
  void OpenDisk() { disk_.set_value(); }
  void AwaitCatalog() {
    std::promise<void> done;
    topics_.Post([&] { done.set_value(); });
    done.get_future().wait();
  }
  bool Run() override {
    if (node_.core.clock.Now() != ticked_) {
      ticked_ = node_.core.clock.Now();
      if (!ready_ && node_.mesh->ready()) {
        ready_ = true;
        changes->OnReady();
      }
      changes->Tick();
      AnnounceService();
    }
    std::vector<std::function<void()>> posted;
    {
      const MutexLock lock(mutex_);
      posted.swap(posted_);
    }
    for (const auto& work : posted) work();
    return !posted.empty();
  }
  // None: they have no log.
  static uint64_t CopiesOf(const store::TopicRules& rules, const std::string& topic = "log.1") {
    const TopicSettings settings = rules.For(topic).settings;
    return settings.replay == ReplayKind::kNone ? 0 : settings.replicas;
  }
  std::shared_ptr<const store::TopicRules> rules() const { return topics_.rules(); }
  uint64_t copies(const std::string& topic = "log.1") const {
    return CopiesOf(*topics_.rules(), topic);
  }

  std::unique_ptr<SettingsExchange> exchange;
  std::unique_ptr<SettingsChanges> changes;
  // A change is being made, and goes on with OpenDisk.
  std::atomic<bool> opening{false};
  // For how many copies this node was made ready last.
  uint64_t prepared = 0;
  // That takes as long as this is so.
  bool copies_logs = false;
  // Other nodes may keep copies from now on.
  bool may_move = true;
  bool stops = false;

 private:
  void ForEachLed(const std::function<void(const store::TopicStore&)>&) const override {}
  uint64_t Served() const override { return (uint64_t{2} << ShardMap::kGroups) - 1; }
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) override { done(shards); }
  void Conform(const store::TopicScope&) override {}
  Status CheckStorageNodeChange(const std::vector<std::string>&) const override {
    return may_move ? Status() : Unavailable("no leader");
  }
  bool settled() const override { return true; }
  Status Prepare(const store::TopicRules& next, bool) override {
    prepared = CopiesOf(next);
    return copies_logs ? Unavailable("copies") : Status();
  }

  void AnnounceService() override {
    peer::v1::Service service;
    service.set_clients(!stops);
    service.set_arrivals(1);
    changes->FillService(service);
    node_.mesh->SetService(std::move(service));
  }

  HandDrivenCluster::Node& node_;
  observability::Log log_;
  NoListener listener_;
  store::Workers workers_{"test", 1};
  store::MemoryLog memory_;
  std::promise<void> disk_;
  bool ready_ = false;
  Instant ticked_{};
  Mutex mutex_;
  std::vector<std::function<void()>> posted_ BELFRY_GUARDED_BY(mutex_);
  // Last: its thread posts until it is destroyed.
  store::TopicCatalog topics_;
};

class SettingsChangesTest : public testing::Test {
 protected:
  // First: the nodes write to it until they are destroyed.
  test::TempFolder folder_;

  void Begin(const std::vector<store::FilterSettings>& file) {
    town_.extend = [this, file](HandDrivenCluster::Node& node, const std::string& id) {
      auto settings = std::make_unique<Settings>(node, id, folder_.path() + "/" + id, file);
      nodes_[id] = settings.get();
      return settings;
    };
    town_.StartTogether({"a", "b", "c"});
    RunUntil([this] {
      return std::all_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
        return node.second->exchange->agreed() && node.second->exchange->local().vote().counts;
      });
    });
    for (const auto& [id, node] : nodes_) {
      if (id != "a") node->OpenDisk();
    }
  }

  // The topics get one copy each, which needs a disk here.
  void KeepAlone(const std::string& node, const std::string& filter = "log.>") {
    v1::SetTopicRequest request;
    request.mutable_settings()->set_replay("disk");
    request.mutable_settings()->set_replicas(1);
    Ask(node, filter, std::move(request));
  }
  void KeepMessages(const std::string& node, uint64_t messages) {
    v1::SetTopicRequest request;
    request.mutable_settings()->set_retain_messages(messages);
    Ask(node, "log.>", std::move(request));
  }
  void CopyTo(const std::string& node, uint32_t replicas, const std::string& filter) {
    v1::SetTopicRequest request;
    request.mutable_settings()->set_replicas(replicas);
    Ask(node, filter, std::move(request));
  }
  void KeepNothing(const std::string& node) {
    v1::SetTopicRequest request;
    request.mutable_settings()->set_replay("none");
    request.set_delete_messages(true);
    Ask(node, "log.>", std::move(request));
  }
  void Remove(const std::string& node, const std::string& keeper) {
    v1::ChangeNodesRequest request;
    request.set_remove(keeper);
    nodes_.at(node)->changes->ChangeNodes(request, [this](const auto& nodes) {
      answers_.push_back(nodes.ok() ? "removed" : MessageOf(nodes.status()));
    });
  }
  void Reset(const std::string& node) {
    v1::SetTopicRequest request;
    request.set_reset(true);
    Ask(node, "log.>", std::move(request));
  }
  // "a", which makes all changes, has begun one.
  void AwaitMaking() {
    while (!nodes_.at("a")->opening) {
      ASSERT_THAT(answers_, IsEmpty());
      town_.Settle();
      std::this_thread::yield();
    }
  }
  void AwaitAnswers(size_t count) {
    // What has been asked reaches it before.
    town_.Run(std::chrono::milliseconds(200));
    nodes_.at("a")->OpenDisk();
    RunUntil([&] { return answers_.size() == count; });
  }

  void RunUntil(const std::function<bool()>& done) {
    bool is_done = false;
    for (int step = 0; step < 5000 && !is_done; ++step) {
      for (const auto& [id, node] : nodes_) node->AwaitCatalog();
      town_.Run(std::chrono::milliseconds(50));
      is_done = done();
    }
    EXPECT_TRUE(is_done);
  }

  HandDrivenCluster town_;
  std::map<std::string, Settings*> nodes_;
  // What the commands got, in that order.
  std::vector<std::string> answers_;

 private:
  void Ask(const std::string& node, const std::string& filter, v1::SetTopicRequest request) {
    request.set_topic(filter);
    request.set_wildcard(true);
    nodes_.at(node)->changes->Change(std::move(request), [this](const auto& answer) {
      answers_.push_back(answer.ok() ? "done" : MessageOf(answer.status()));
    });
  }
};

TEST_F(SettingsChangesTest, AResetUndoesTheChangeThatIsBeingMade) {
  Begin({});
  KeepAlone("b");
  AwaitMaking();
  Reset("c");
  AwaitAnswers(2);
  EXPECT_THAT(answers_, ElementsAre("done", "done"));
  for (const auto& [id, node] : nodes_) EXPECT_EQ(node->copies(), 0u) << id;
}

TEST_F(SettingsChangesTest, NodesPrepareWhatMovesAfterTheChangeThatIsBeingMade) {
  Begin({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 3}}});
  KeepAlone("b");
  AwaitMaking();
  Reset("c");
  AwaitAnswers(2);
  EXPECT_THAT(answers_, ElementsAre("done", "done"));
  for (const auto& [id, node] : nodes_) {
    EXPECT_EQ(node->copies(), 3u) << id;
    EXPECT_EQ(node->prepared, 3u) << id;
  }
}

TEST_F(SettingsChangesTest, ANodeIsSentOnlyWhatItLacks) {
  Begin({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 3}}});
  KeepAlone("b", "chat.>");
  AwaitMaking();
  AwaitAnswers(1);
  peer::v1::Service before;
  nodes_["c"]->exchange->FillService(before);
  KeepMessages("c", 7);
  RunUntil([&] { return answers_.size() == 2; });
  const SettingsExchange& a = *nodes_["a"]->exchange;
  EXPECT_EQ(a.all(before.settings()).settings_size(), 1);
  EXPECT_EQ(a.all(before.settings() + 2).settings_size(), 2) << "for a digest that it never had";
}

TEST_F(SettingsChangesTest, ManyChangesAtOnceAreAllMade) {
  Begin({});
  // More than questions that a node can ask at once.
  constexpr int kChanges = 150;
  for (int i = 0; i < kChanges; ++i) KeepAlone(i % 2 == 0 ? "b" : "c", fmt::format("log.{}.>", i));
  AwaitMaking();
  AwaitAnswers(kChanges);
  EXPECT_THAT(answers_, Each("done"));
  for (const auto& [id, node] : nodes_) {
    for (int i = 0; i < kChanges; ++i)
      EXPECT_EQ(node->copies(fmt::format("log.{}.x", i)), 1u) << id;
  }
}

TEST_F(SettingsChangesTest, ALaterNumberOfCopiesLeavesRetentionAsItWasSet) {
  Begin({{"log.>", {.replay = ReplayKind::kDisk, .replicas = 3}}});
  KeepAlone("b", "chat.>");
  AwaitMaking();
  KeepMessages("c", 7);
  town_.Settle();
  KeepAlone("b");
  AwaitAnswers(3);
  EXPECT_THAT(answers_, Each("done"));
  for (const auto& [id, node] : nodes_) {
    EXPECT_EQ(node->rules()->For("log.1").settings.retain_messages, 7u) << id;
  }
}

TEST_F(SettingsChangesTest, NodesArePreparedForOneChangeAtATime) {
  const TopicSettings copies = {.replay = ReplayKind::kDisk, .replicas = 3};
  Begin({{"log.>", copies}, {"chat.>", copies}});
  nodes_.at("c")->copies_logs = true;
  KeepAlone("b");
  town_.Run(std::chrono::milliseconds(200));
  KeepAlone("c", "chat.>");
  int looks = 0;
  RunUntil([&] { return ++looks == 200; });
  EXPECT_THAT(answers_, IsEmpty());
  nodes_.at("c")->copies_logs = false;
  AwaitAnswers(2);
  EXPECT_THAT(answers_, Each("done"));
}

TEST_F(SettingsChangesTest, ANodeThatStopsLeavesChangesToTheNextOne) {
  Begin({});
  nodes_.at("a")->OpenDisk();
  nodes_.at("a")->BeginToStop();
  town_.Run(std::chrono::milliseconds(200));
  KeepAlone("a");
  RunUntil([this] { return answers_.size() == 1; });
  EXPECT_THAT(answers_, ElementsAre("done"));
  EXPECT_EQ(nodes_.at("a")->exchange->all().settings(0).node_id(), "b");
}

TEST_F(SettingsChangesTest, ANodeThatStopsWhileItAsksLeavesTheChangeToTheNextOne) {
  Begin({});
  nodes_.at("a")->OpenDisk();
  KeepAlone("a");
  // Its questions are on their way.
  nodes_.at("a")->Run();
  nodes_.at("a")->BeginToStop();
  RunUntil([this] { return answers_.size() == 1; });
  EXPECT_THAT(answers_, ElementsAre("done"));
  EXPECT_EQ(nodes_.at("a")->exchange->all().settings(0).node_id(), "b");
}

TEST_F(SettingsChangesTest, AChangeEndsWhenAnotherOneMakesItImpossible) {
  Begin({});
  nodes_.at("a")->OpenDisk();
  KeepAlone("a");
  RunUntil([this] { return answers_.size() == 1; });
  nodes_.at("c")->copies_logs = true;
  CopyTo("a", 3, "log.large.>");
  town_.Run(std::chrono::milliseconds(200));
  KeepNothing("a");
  RunUntil([this] { return answers_.size() == 3; });
  EXPECT_THAT(answers_, UnorderedElementsAre("done", "done", HasSubstr("does not store messages")));
}

TEST_F(SettingsChangesTest, AChangeOfNodesThatWaitsHoldsUpNoOther) {
  Begin({});
  nodes_.at("a")->OpenDisk();
  nodes_.at("a")->may_move = false;
  Remove("a", "c");
  town_.Run(std::chrono::milliseconds(200));
  KeepAlone("b");
  RunUntil([this] { return answers_.size() == 2; });
  // It has not waited until the other one gave up.
  EXPECT_THAT(answers_, UnorderedElementsAre("done", HasSubstr("may have the only replica")));
}

}  // namespace
}  // namespace belfry::replicas
