// SPDX-License-Identifier: Apache-2.0
//
// Four nodes, three of which keep a group at first. The test gives them their turns and messages;
// what their threads would do happens at once, or in Deliver.
#include "broker/replicas/disk/raft_host.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <functional>
#include <memory>

#include "tests/contract/log_harness.h"
#include "tests/support/run_at_once.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

class RaftHostTest : public testing::Test {
 protected:
  static constexpr GroupId kGroup = 5;
  static constexpr size_t kNodes = 4;

  RaftHostTest() {
    for (size_t node = 0; node < kNodes; ++node) {
      owners_.emplace_back(*this, node);
      hosts_.emplace_back(OptionsOf(node), threads_);
      EXPECT_TRUE(hosts_.at(node).Open().ok());
      const RaftMember member = {.node = std::to_string(node), .id = hosts_.at(node).self()};
      nodes_.emplace(member.node, member.id);
      if (node < 3) first_.push_back(member);
    }
    for (RaftHost& host : hosts_) Start(host);
  }
  ~RaftHostTest() override {
    for (RaftHost& host : hosts_) End(host);
  }

  void Start(RaftHost& host) {
    const auto good = [](const Status& started) { EXPECT_TRUE(started.ok()) << started; };
    host.Start({{.id = kGroup, .members = first_, .keepers = {"0", "1", "2"}}}, good);
    host.Meet(nodes_);
    host.Turn();
  }
  void End(RaftHost& host) {
    RunCopies();
    ends_ = true;
    host.End();
    ends_ = false;
  }
  // `meanwhile` may change its directory.
  void Restart(
      size_t node, const std::function<void()>& meanwhile = [] {}) {
    Host* const host = &hosts_.at(node);
    End(*host);
    std::destroy_at(host);
    meanwhile();
    std::construct_at(host, OptionsOf(node), threads_);
    EXPECT_TRUE(host->Open().ok());
    Start(*host);
  }

  RaftHost::Options OptionsOf(size_t node) {
    return {.directory = fmt::format("{}/{}", folder_.path(), node),
            .disk = {.free_min = 1 << 20, .ballast = 0},
            .owner = owners_.at(node),
            .listener = around_.listener,
            .clock = clock_,
            .log = around_.log};
  }
  size_t NodeOf(MemberId member) const {
    const auto is_it = [member](const auto& host) { return host.self() == member; };
    return static_cast<size_t>(std::find_if(hosts_.begin(), hosts_.end(), is_it) - hosts_.begin());
  }
  bool Leads(size_t node) const { return hosts_.at(node).Find(kGroup)->leads(); }
  size_t Leader() const {
    size_t node = 0;
    while (node < kNodes && !Leads(node)) ++node;
    return node;
  }

  // Until nothing is left to do. What `is_lost` says does not arrive.
  void Deliver() {
    for (RaftHost& host : hosts_) host.Turn();
    while (!messages_.empty() || !copies_.empty() || std::exchange(woken_, false)) {
      RunCopies();
      for (const Message& message : std::exchange(messages_, {})) {
        const size_t to = NodeOf(message.to);
        if (is_lost_ && is_lost_(message.from, to)) continue;
        hosts_.at(to).Receive(kGroup, hosts_.at(message.from).self(), message.bytes);
      }
      for (RaftHost& host : hosts_) host.Turn();
    }
  }
  void RunCopies() {
    for (; !copies_.empty(); copies_.pop_front()) copies_.front()();
  }
  // False: it does not come to that.
  bool TickUntil(const std::function<bool()>& done) {
    for (int tick = 0; tick < 200 && !done(); ++tick) {
      clock_.Advance(std::chrono::milliseconds(125));
      Deliver();
    }
    return done();
  }

  struct Owner final : RaftHost::Owner {
    Owner(RaftHostTest& test, size_t node) : test(test), node(node) {}
    void Send(GroupId, MemberId to, std::string_view message) override {
      if (test.on_send_) test.on_send_(node);
      test.messages_.push_back({node, to, std::string(message)});
    }
    void OnLeading(GroupId, Term, bool unheard) override { test.unheard_ |= unheard; }
    void OnMembers(GroupId, const RaftHost::LeaderView& known) override { test.known_ = known; }
    RaftHostTest& test;
    const size_t node;
  };
  struct Host final : RaftHost {
    using RaftHost::RaftHost;
  };
  struct Message {
    size_t from = 0;
    MemberId to = 0;
    std::string bytes;
  };

  test::TempFolder folder_;
  store::LogSurroundings around_;
  ManualClock clock_;
  // Has no thread.
  store::KeeperThread keepers_;
  bool woken_ = false;
  std::deque<std::function<void()>> copies_;
  bool ends_ = false;
  bool unheard_ = false;
  const store::GroupThreads threads_{.wake = [this] { woken_ = true; },
                                     .leads = test::RunAtOnce,
                                     .copies =
                                         [this](std::function<void()> work) {
                                           if (ends_) return work();
                                           copies_.push_back(std::move(work));
                                         },
                                     .dispatch = test::RunAtOnce,
                                     .read = test::RunAtOnce,
                                     .keepers = keepers_,
                                     .clock = clock_};
  std::deque<Message> messages_;
  std::function<bool(size_t from, size_t to)> is_lost_;
  std::function<void(size_t from)> on_send_;
  MemberList first_;
  std::map<std::string, MemberId> nodes_;
  RaftHost::LeaderView known_;
  std::deque<Owner> owners_;
  std::deque<Host> hosts_;
};

class CommitNoticeTest : public RaftHostTest {
 protected:
  void SetUp() override {
    ASSERT_TRUE(TickUntil([&] { return known_.members.size() == 3 && known_.lacking.empty(); }));
    leader_ = Leader();
    follower_ = (leader_ + 1) % 3;
  }
  // Commits one entry.
  void CreateTopic(std::string_view name) {
    const LogIndex before = Applied(leader_);
    hosts_.at(leader_).Find(kGroup)->led()->Create(name, {.replay = core::ReplayKind::kDisk});
    Deliver();
    ASSERT_EQ(Applied(leader_), before + 1);
  }
  LogIndex Applied(size_t node) const { return hosts_.at(node).Find(kGroup)->applied(); }

  size_t leader_ = 0;
  size_t follower_ = 0;
};

TEST_F(CommitNoticeTest, TheNextAppendReplacesIt) {
  CreateTopic("a");
  int to_follower = 0;
  is_lost_ = [&](size_t, size_t to) {
    to_follower += to == follower_ ? 1 : 0;
    return false;
  };
  CreateTopic("b");
  CreateTopic("c");
  is_lost_ = {};
  EXPECT_EQ(to_follower, 2);
  EXPECT_EQ(Applied(follower_), Applied(leader_) - 1);
}

TEST_F(CommitNoticeTest, IsSentSoonWhenNothingFollows) {
  CreateTopic("a");
  EXPECT_EQ(hosts_.at(leader_).next_turn(), clock_.Now() + RaftHost::kCommitNoticeDelay);
  clock_.Advance(RaftHost::kCommitNoticeDelay);
  Deliver();
  EXPECT_EQ(Applied(follower_), Applied(leader_));
  EXPECT_GT(hosts_.at(leader_).next_turn(), clock_.Now() + RaftHost::kCommitNoticeDelay);
}

TEST_F(CommitNoticeTest, ComesBeforeAHandOverSoThatSubscribersGetNoGap) {
  CreateTopic("a");
  hosts_.at(leader_).HandOver(kGroup, hosts_.at(follower_).self());
  Deliver();
  EXPECT_TRUE(Leads(follower_));
  EXPECT_FALSE(unheard_);
}

TEST_F(CommitNoticeTest, ALeaderAppliesItsLastBatchBeforeItHandsOver) {
  const LogIndex before = Applied(leader_);
  RaftHost& leader = hosts_.at(leader_);
  leader.Find(kGroup)->led()->Create("a", {.replay = core::ReplayKind::kDisk});
  leader.Turn();
  leader.HandOver(kGroup, hosts_.at(follower_).self());
  leader.Turn();
  int sent_too_early = 0;
  on_send_ = [&](size_t from) {
    if (from == leader_ && Applied(leader_) == before) ++sent_too_early;
  };
  Deliver();
  on_send_ = {};
  EXPECT_TRUE(Leads(follower_));
  EXPECT_EQ(sent_too_early, 0);
}

TEST_F(RaftHostTest, ALeaderThatIsNoMemberAnyMoreStepsDown) {
  ASSERT_TRUE(TickUntil([&] { return Leader() != kNodes; }));
  const size_t leader = Leader();
  const size_t leaves = (leader + 1) % 3;
  std::vector<std::string> keepers = {"0", "1", "2", "3"};
  std::erase(keepers, std::to_string(leaves));
  const auto set_keepers = [&](bool agreed) {
    for (RaftHost& host : hosts_) host.SetKeepers({{kGroup, keepers}}, agreed);
  };
  set_keepers(false);
  ASSERT_TRUE(TickUntil([&] { return known_.members.size() == 4 && known_.lacking.empty(); }));
  // Nobody but the node that leaves hears that it does, and then that one is to lead.
  is_lost_ = [&](size_t from, size_t to) { return from == leader && to != leaves; };
  set_keepers(true);
  clock_.Advance(std::chrono::milliseconds(125));
  Deliver();
  hosts_.at(leader).HandOver(kGroup, hosts_.at(leaves).self());
  Deliver();
  is_lost_ = {};
  EXPECT_TRUE(TickUntil([&] { return known_.members.size() == 3 && known_.lacking.empty(); }));
  EXPECT_FALSE(Leads(leaves));
}

TEST_F(RaftHostTest, ANodeWithAnotherNameStaysTheMemberThatItWas) {
  ASSERT_TRUE(TickUntil([&] { return known_.members.size() == 3 && known_.lacking.empty(); }));
  std::map<std::string, MemberId> nodes;
  for (size_t node = 0; node < 3; ++node) nodes.emplace(std::to_string(node), hosts_[node].self());
  auto renamed = nodes.extract(std::to_string((Leader() + 1) % 3));
  renamed.key() = "new";
  nodes.insert(std::move(renamed));
  std::vector<std::string> keepers;
  for (const auto& [node_id, member] : nodes) keepers.push_back(node_id);
  for (RaftHost& host : hosts_) {
    host.Meet(nodes);
    host.SetKeepers({{kGroup, keepers}}, /*agreed=*/true);
  }
  EXPECT_FALSE(TickUntil([&] { return known_.members.size() != 3; })) << "it was taken out";
  EXPECT_TRUE(known_.lacking.empty());
}

// As an operator does who puts back last night's copy of the folder.
TEST_F(RaftHostTest, AnOldDirectoryIsKnownHoweverOftenItStartsAlone) {
  ASSERT_TRUE(TickUntil([&] { return Leader() != kNodes; }));
  const size_t node = (Leader() + 1) % 3;
  const std::string directory = OptionsOf(node).directory;
  const std::string old = directory + "-old";
  Restart(node,
          [&] { std::filesystem::copy(directory, old, std::filesystem::copy_options::recursive); });
  hosts_.at(Leader()).HandOver(kGroup, hosts_.at(node).self());
  ASSERT_TRUE(TickUntil([&] { return Leads(node); }));
  const uint64_t heard = hosts_.at(node).mark();
  is_lost_ = [&](size_t from, size_t to) { return from == node || to == node; };
  Restart(node, [&] {
    std::filesystem::remove_all(directory);
    std::filesystem::rename(old, directory);
  });
  for (int start = 0; start < 3; ++start) {
    EXPECT_FALSE(TickUntil([&] { return Leads(node); }));
    EXPECT_LE(hosts_.at(node).began(), heard);
    Restart(node);
  }
}

TEST_F(RaftHostTest, TheLaterOfTwoRecoveriesReplacesALongerLog) {
  ASSERT_TRUE(TickUntil([&] { return known_.members.size() == 3 && known_.lacking.empty(); }));
  is_lost_ = [](size_t, size_t) { return true; };
  const auto recover = [this](size_t node) {
    EXPECT_FALSE(TickUntil([] { return false; }));
    hosts_.at(node).Recover(kGroup, std::to_string(node),
                            [](const Status& recovered) { EXPECT_TRUE(recovered.ok()); });
    EXPECT_TRUE(TickUntil([&] { return Leads(node); }));
  };
  const auto applied = [this](size_t node) { return hosts_.at(node).Find(kGroup)->applied(); };
  recover(0);
  for (int topic = 0; topic < 50; ++topic) {
    const std::string name = fmt::format("t{}", topic);
    hosts_.at(0).Find(kGroup)->led()->Create(name, {.replay = core::ReplayKind::kDisk});
    Deliver();
  }
  recover(1);
  ASSERT_GT(applied(0), applied(1) + 30);

  is_lost_ = {};
  EXPECT_TRUE(TickUntil([&] { return applied(0) == applied(1) && known_.lacking.empty(); }));
  EXPECT_EQ(Leader(), 1u);
}

TEST_F(RaftHostTest, ANodeThatHasGivenItsCopyAwayPromisesNothingWhenItStarts) {
  const size_t node = kNodes - 1;
  hosts_.at(node).SetNote(fmt::format("dropped {}", kGroup), "yes");
  Restart(node);
  Restart(node);
  EXPECT_EQ(hosts_.at(node).began(), 1u);
}

}  // namespace
}  // namespace belfry::replicas
