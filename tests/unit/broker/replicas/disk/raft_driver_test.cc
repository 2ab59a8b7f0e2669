// SPDX-License-Identifier: Apache-2.0
//
// Three nodes in one process that keep a group's topics together: what was acknowledged is there
// for the next leader. The rules of agreement have a simulation of their own
// (tests/unit/broker/replicas/raft); that a copy is a log as every other, tests/contract.
#include "broker/replicas/disk/raft_driver.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <filesystem>
#include <future>
#include <set>

#include "tests/contract/log_harness.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using test::WaitFor;
using testing::AnyOf;
using testing::ElementsAre;

constexpr GroupId kGroup = 5;

class RaftDriverTest : public testing::Test {
 protected:
  static constexpr size_t kNodes = 3;
  // With one that has no copy at first.
  static constexpr size_t kAll = 4;

  RaftDriverTest() {
    for (size_t node = 0; node < kAll; ++node) owners_.emplace_back(*this, node);
    for (size_t node = 0; node < kNodes; ++node) Open(node);
    for (size_t node = 0; node < kNodes; ++node) {
      members_.push_back(drivers_[node]->self());
      first_.push_back({.node = std::to_string(node), .id = members_.back()});
    }
    for (size_t node = 0; node < kNodes; ++node) Start(node);
  }
  ~RaftDriverTest() override {
    for (size_t node = 0; node < kAll; ++node) Stop(node);
  }

  void Open(size_t node) {
    auto opened = RaftDriver::Open({.directory = fmt::format("{}/{}", folder_.path(), node),
                                    .tick = std::chrono::milliseconds(50),
                                    .disk = {.free_min = 1 << 20, .ballast = 0},
                                    .log_bytes = log_bytes_,
                                    .log_bytes_max = log_bytes_,
                                    .log_ticks = log_ticks_,
                                    .owner = owners_.at(node),
                                    .listener = around_.listener,
                                    .clock = around_.clock,
                                    .log = around_.log});
    ASSERT_TRUE(opened.ok()) << opened.status();
    MutexLock lock(mutex_);
    drivers_.at(node) = std::move(*opened);
  }
  void Start(size_t node) {
    const Status started =
        drivers_.at(node)->Start({{.id = kGroup, .members = first_, .keepers = keepers_}});
    ASSERT_TRUE(started.ok()) << started;
    MutexLock lock(mutex_);
    there_.insert(node);
  }
  // Its directory is gone. Returns when it has everything again, and a vote.
  void Replace(size_t node) {
    Stop(node);
    Meet();
    EXPECT_TRUE(WaitFor([&] { return Lacking() == std::vector{std::to_string(node)}; }));
    std::filesystem::remove_all(fmt::format("{}/{}", folder_.path(), node));
    Open(node);
    {
      MutexLock lock(mutex_);
      members_.at(node) = drivers_.at(node)->self();
    }
    Start(node);
    Meet();
    EXPECT_TRUE(WaitFor([&] { return Lacking().empty(); }));
  }
  // Those that are there hear who is.
  void Meet() {
    std::map<std::string, MemberId> nodes;
    for (const size_t node : there_) nodes.emplace(std::to_string(node), members_[node]);
    for (const size_t node : there_) drivers_.at(node)->Meet(nodes);
  }
  std::vector<std::string> Lacking() {
    MutexLock lock(mutex_);
    return known_.lacking;
  }
  RaftHost::LeaderView View() {
    MutexLock lock(mutex_);
    return known_;
  }
  // These nodes are to keep the group; returns when they do.
  void SetKeepers(std::vector<std::string> keepers) {
    keepers_ = std::move(keepers);
    for (const size_t node : there_) drivers_.at(node)->SetKeepers({{kGroup, keepers_}}, true);
    std::set<MemberId> members;
    for (const std::string& keeper : keepers_) members.insert(members_.at(std::stoul(keeper)));
    EXPECT_TRUE(WaitFor([&] {
      MutexLock lock(mutex_);
      return std::set(known_.members.begin(), known_.members.end()) == members &&
             known_.lacking.empty();
    }));
  }
  // As if it had been killed: nobody hears of it.
  void Stop(size_t node) {
    std::shared_ptr<RaftDriver> driver;
    {
      MutexLock lock(mutex_);
      there_.erase(node);
      driver.swap(drivers_.at(node));
      terms_.at(node) = 0;
    }
    // Another one may be handing it a message.
    EXPECT_TRUE(WaitFor([&] { return driver.use_count() <= 1; }));
  }
  void Deliver(size_t from, GroupId group, MemberId to, std::string_view message) {
    std::shared_ptr<RaftDriver> driver;
    MemberId sender = 0;
    {
      MutexLock lock(mutex_);
      if (IsLost(from, to, message)) return;
      for (const size_t node : there_) {
        if (members_.at(node) == to && there_.contains(from)) driver = drivers_.at(node);
      }
      sender = members_.at(from);
    }
    if (driver) driver->Receive(group, sender, std::string(message));
  }
  // What dies_when_whole_ says of the vote of `late_`, but for the entry itself.
  bool IsLost(size_t from, MemberId to, std::string_view message) BELFRY_REQUIRES(mutex_) {
    if (!dies_when_whole_) return false;
    const bool from_it = from == *dies_when_whole_;
    if (dead_) return from_it || to == members_.at(*dies_when_whole_);
    if (!from_it || SnapshotTransfer::IsPart(message)) return false;
    const bool has_entry = message.size() >= 64;
    // On the thread of this driver.
    const MemberList& members = drivers_.at(from)->Find(kGroup)->members();
    if (has_entry && to != members_.at(late_)) votes_ |= Contains(members, members_.at(late_));
    return votes_ && !has_entry && lost_++ < 16;
  }
  // The node that leads and has the greatest term.
  size_t Leader() {
    size_t leader = kNodes;
    EXPECT_TRUE(WaitFor([&] {
      MutexLock lock(mutex_);
      leader = kNodes;
      for (const size_t node : there_) {
        if (terms_[node] != 0 && (leader == kNodes || terms_[node] > terms_[leader])) leader = node;
      }
      return leader != kNodes;
    }));
    return leader;
  }
  ReplicaStore& LogOf(size_t node) { return *drivers_.at(node)->Find(kGroup); }
  // Null also if the node does not lead.
  Ref<const core::ReplayTopic> TopicAt(size_t node, std::string_view name) {
    const auto log = LogOf(node).led();
    return log == nullptr ? Ref<const core::ReplayTopic>() : log->Find(name);
  }

  // Sends it again until it has an outcome that is certain, as clients do.
  std::string Publish(std::string_view topic, uint64_t first, uint32_t count) {
    std::string text;
    EXPECT_TRUE(WaitFor([&] {
      ReplicaStore& log = LogOf(Leader());
      Ref<const core::ReplayTopic> handle;
      if (const auto led = log.led())
        handle = led->Create(topic, {.replay = core::ReplayKind::kDisk});
      if (!handle) return false;
      core::Append append{.topic = handle, .producer_id = "p", .sequences = {{first, count}}};
      for (uint32_t i = 0; i < count; ++i) {
        const std::string payload = fmt::format("payload {}", first + i);
        wire::PublishView publish;
        publish.topic = topic;
        publish.payload = payload;
        append.records.push_back(core::Record::Encode(publish, {}));
      }
      append.owner.waiter = ++last_waiter_;
      log.Append(std::move(append));
      text = store::TextOf(around_.listener.WaitFor(last_waiter_));
      return text.find("OWNER") == std::string::npos;
    }));
    return text;
  }
  // As the leader has it.
  std::vector<std::string> ReadAll(std::string_view topic) {
    core::ReadAnswer read;
    EXPECT_TRUE(WaitFor([&] {
      const auto handle = TopicAt(Leader(), topic);
      if (!handle) return false;
      std::promise<core::ReadAnswer> answer;
      handle->log().Read({.topic = handle},
                         [&](core::ReadAnswer got) { answer.set_value(std::move(got)); });
      read = answer.get_future().get();
      return static_cast<bool>(read.chunk);
    }));
    return store::PayloadsOf(*read.chunk);
  }

  struct Owner final : RaftHost::Owner {
    Owner(RaftDriverTest& test, size_t node) : test(test), node(node) {}
    void Send(GroupId group, MemberId to, std::string_view message) override {
      test.Deliver(node, group, to, message);
    }
    void OnLeading(GroupId group, Term term, bool) override {
      if (group != kGroup) return;
      MutexLock lock(test.mutex_);
      test.terms_.at(node) = term;
    }
    void OnMembers(GroupId, const RaftDriver::LeaderView& known) override {
      MutexLock lock(test.mutex_);
      test.known_ = known;
      if (known.lacking.empty() && test.dies_when_whole_) test.dead_ = true;
    }
    RaftDriverTest& test;
    const size_t node;
  };

  test::TempFolder folder_;
  store::LogSurroundings around_;
  std::deque<Owner> owners_;
  std::vector<MemberId> members_;
  MemberList first_;
  uint64_t log_bytes_ = 64 << 20;
  uint64_t log_ticks_ = 1'000'000;
  uint64_t last_waiter_ = 0;
  Mutex mutex_;
  std::array<std::shared_ptr<RaftDriver>, kAll> drivers_;
  std::array<Term, kAll> terms_{};
  std::vector<std::string> keepers_ = {"0", "1", "2"};
  std::set<size_t> there_;
  // As a leader said last.
  RaftDriver::LeaderView known_;
  // This one is silent from the moment when it says that all have everything.
  std::optional<size_t> dies_when_whole_;
  bool dead_ = false;
  size_t late_ = 0;
  bool votes_ = false;
  size_t lost_ = 0;
};

TEST_F(RaftDriverTest, EachNodeReadsItsOwnCopy) {
  Publish("a", 1, 3);
  const size_t leader = Leader();
  const auto handle = TopicAt(leader, "a");
  for (size_t node = 0; node < kNodes; ++node) {
    std::optional<core::ReadAnswer> read;
    EXPECT_TRUE(WaitFor([&] {
      read = LogOf(node).ReadCopy({.topic = handle, .from = 1});
      return read.has_value();
    }));
    EXPECT_THAT(store::PayloadsOf(*read->chunk), ElementsAre("payload 2", "payload 3"));
    EXPECT_FALSE(LogOf(node).ReadCopy({.topic = handle, .from = 3})) << "the leader knows";
  }
  std::promise<void> deleted;
  ASSERT_TRUE(LogOf(leader).led()->Delete("a", [&] { deleted.set_value(); }));
  deleted.get_future().wait();
  Publish("a", 4, 1);
  for (size_t node = 0; node < kNodes; ++node) {
    EXPECT_TRUE(WaitFor([&] { return !LogOf(node).ReadCopy({.topic = handle}); }));
    const auto next = TopicAt(leader, "a");
    EXPECT_TRUE(WaitFor([&] { return LogOf(node).ReadCopy({.topic = next}).has_value(); }));
  }
}

TEST_F(RaftDriverTest, WhoeverLeadsNextHasAllThatWasAcknowledged) {
  EXPECT_EQ(Publish("a", 1, 2), "1..2=0");
  const size_t first = Leader();
  core::Epoch epoch = 0;
  EXPECT_TRUE(WaitFor([&] {
    const auto topic = TopicAt(Leader(), "a");
    if (topic) epoch = topic->epoch();
    return epoch != 0;
  }));
  Stop(first);
  // Sent again, for its answer may have been lost.
  EXPECT_EQ(Publish("a", 2, 2), "2..3=1");
  const size_t second = Leader();
  EXPECT_NE(second, first);
  EXPECT_TRUE(WaitFor([&] {
    const auto topic = TopicAt(Leader(), "a");
    return topic && topic->epoch() == epoch;
  }));
  EXPECT_EQ(LogOf(second).committed().store, LogOf((first + 1) % kNodes).committed().store);
  EXPECT_THAT(ReadAll("a"), ElementsAre("payload 1", "payload 2", "payload 3"));
}

TEST_F(RaftDriverTest, AnotherGroupBeginsWhileThisOneIsInUse) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  constexpr GroupId kNext = kGroup + 1;
  for (size_t node = 0; node < kNodes; ++node) {
    const Status started =
        drivers_.at(node)->Start({{.id = kNext, .members = first_, .keepers = keepers_}});
    EXPECT_TRUE(started.ok()) << started;
    EXPECT_THAT(drivers_.at(node)->groups(), ElementsAre(kGroup, kNext));
  }
  EXPECT_TRUE(WaitFor([&] {
    return std::any_of(drivers_.begin(), drivers_.begin() + kNodes,
                       [](const auto& driver) { return driver->Find(kNext)->leads(); });
  }));
  EXPECT_EQ(Publish("a", 2, 1), "2=1");
}

TEST_F(RaftDriverTest, OneThatWasAwayCatchesUp) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  const size_t away = (Leader() + 1) % kNodes;
  Stop(away);
  for (uint64_t i = 2; i <= 50; ++i) Publish("a", i, 1);
  Open(away);
  Start(away);
  const size_t leader = Leader();
  EXPECT_TRUE(WaitFor([&] { return LogOf(away).applied() == LogOf(leader).applied(); }));
  // With the third one gone it is needed, and may have to lead.
  Stop(leader);
  EXPECT_EQ(Publish("a", 51, 1), "51=50");
  EXPECT_EQ(ReadAll("a").size(), 51u);
}

TEST_F(RaftDriverTest, OneThatEndedBeforeItsCopyWasDeletedStillHasAVote) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  const size_t leader = Leader();
  const size_t node = (leader + 1) % kNodes;
  // With an empty copy it would count as one that has deleted it.
  EXPECT_TRUE(WaitFor([&] { return LogOf(node).applied() != 0; }));
  Stop(node);
  Open(node);
  // The first thing that RaftHost::DropIfRemoved does.
  drivers_.at(node)->SetNote(fmt::format("dropped {}", kGroup), "yes");
  Start(node);
  // Without this one its vote is needed.
  Stop(leader);
  EXPECT_EQ(Publish("a", 2, 1), "2=1");
}

TEST_F(RaftDriverTest, OneWithANewDiskGetsACopyAndAVote) {
  for (uint64_t i = 1; i <= 20; ++i) Publish("a", i, 1);
  // One after the other, so that in the end none has the directory that it began with.
  for (size_t node = 0; node < kNodes; ++node) {
    Replace(node);
    // Without this one its vote is needed.
    const size_t other = (node + 1) % kNodes;
    Stop(other);
    const uint64_t next = 21 + node;
    EXPECT_EQ(Publish("a", next, 1), fmt::format("{}={}", next, next - 1));
    Open(other);
    Start(other);
    Meet();
    EXPECT_TRUE(WaitFor([&] { return Lacking().empty(); }));
  }
  EXPECT_EQ(ReadAll("a").size(), 23u);
}

TEST_F(RaftDriverTest, ACopyIsWholeWhenTheOthersKnowOfItsVote) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  const size_t leader = Leader();
  const size_t node = (leader + 1) % kNodes;
  {
    MutexLock lock(mutex_);
    dies_when_whole_ = leader;
    late_ = node;
  }
  Replace(node);
  {
    MutexLock lock(mutex_);
    terms_.at(leader) = 0;
  }
  EXPECT_EQ(Publish("a", 2, 1), "2=1");
}

TEST_F(RaftDriverTest, AnotherNodeTakesTheCopyOfOne) {
  for (uint64_t i = 1; i <= 20; ++i) Publish("a", i, 1);
  Open(3);
  {
    MutexLock lock(mutex_);
    members_.push_back(drivers_.at(3)->self());
  }
  Start(3);
  Meet();
  const size_t leader = Leader();
  const size_t stays = (leader + 1) % kNodes;
  const size_t leaves = (leader + 2) % kNodes;
  // There and back.
  for (const auto& [from, to] : {std::pair(leaves, size_t{3}), std::pair(size_t{3}, leaves)}) {
    SetKeepers({std::to_string(leader), std::to_string(stays), std::to_string(to)});
    EXPECT_TRUE(WaitFor([&, from = from] {
      drivers_.at(from)->DropIfRemoved(kGroup, View());
      return LogOf(from).applied() == 0;
    }));
  }
  // It does not come back as what it was.
  Stop(3);
  Open(3);
  Start(3);
  EXPECT_EQ(LogOf(3).applied(), 0u);
  Meet();
  Stop(stays);
  EXPECT_EQ(Publish("a", 21, 1), "21=20");
  EXPECT_EQ(ReadAll("a").size(), 21u);
}

TEST_F(RaftDriverTest, ANodeThatWasAddedAgainIgnoresTheNewsOfItsRemoval) {
  Publish("a", 1, 1);
  Meet();
  const size_t leader = Leader();
  const size_t stays = (leader + 1) % kNodes;
  const size_t returns = (leader + 2) % kNodes;
  SetKeepers({std::to_string(leader), std::to_string(stays)});
  const RaftHost::LeaderView removed = View();
  SetKeepers({"0", "1", "2"});
  // Only the leader and the node that has returned store this message.
  Stop(stays);
  EXPECT_EQ(Publish("a", 2, 1), "2=1");

  drivers_.at(returns)->DropIfRemoved(kGroup, removed);
  std::promise<LogIndex> last;
  drivers_.at(returns)->InspectReplicas([&](const auto& all) { last.set_value(all.at(0).last); });
  EXPECT_GT(last.get_future().get(), removed.as_of);
}

class RaftDriverThatForgets : public RaftDriverTest {
 protected:
  RaftDriverThatForgets() {
    log_bytes_ = 1;
    for (size_t node = 0; node < kNodes; ++node) {
      Stop(node);
      Open(node);
      Start(node);
    }
  }
};

TEST_F(RaftDriverThatForgets, OneThatWasAwayForTooLongGetsACopy) {
  Publish("a", 1, 1);
  const size_t away = (Leader() + 1) % kNodes;
  Stop(away);
  for (uint64_t i = 2; i <= 50; ++i) Publish("a", i, 1);
  Open(away);
  Start(away);
  const size_t leader = Leader();
  EXPECT_TRUE(WaitFor([&] { return LogOf(away).applied() == LogOf(leader).applied(); }));
  // While it takes one, the beginning of what follows may be forgotten, too.
  EXPECT_GE(around_.lines.Count("received a shard snapshot"), 1u);
  Stop(leader);
  EXPECT_EQ(Publish("a", 51, 1), "51=50");
  EXPECT_EQ(ReadAll("a").size(), 51u);
}

TEST_F(RaftDriverTest, ALogThatFillsSlowlyIsTruncatedInTime) {
  log_ticks_ = 4;
  for (size_t node = 0; node < kNodes; ++node) {
    Stop(node);
    Open(node);
    Start(node);
  }
  const auto tables = [this] {
    std::set<std::filesystem::path> found;
    std::error_code vanished;
    for (std::filesystem::recursive_directory_iterator at(folder_.path(), vanished), end;
         !vanished && at != end; at.increment(vanished)) {
      if (at->path().extension() == ".sst") found.insert(at->path());
    }
    return found;
  };
  Publish("a", 1, 1);
  const auto before = tables();
  for (uint64_t first = 2; first < 10'000; first += 500) Publish("a", first, 500);
  // A replica flushes its memtables for a truncation; they are far from full.
  EXPECT_TRUE(WaitFor([&] { return !std::ranges::includes(before, tables()); }));
  EXPECT_EQ(ReadAll("a").front(), "payload 1");
}

// As an operator does who puts back last night's copy of the folder.
TEST_F(RaftDriverTest, AnOldDirectoryTakesNoPart) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  const size_t node = (Leader() + 1) % kNodes;
  const std::string directory = fmt::format("{}/{}", folder_.path(), node);
  Stop(node);
  std::filesystem::copy(directory, directory + "-old", std::filesystem::copy_options::recursive);
  Open(node);
  Start(node);
  for (uint64_t i = 2; i <= 20; ++i) Publish("a", i, 1);
  EXPECT_TRUE(WaitFor([&] { return LogOf(node).applied() >= 20; }));
  Stop(node);
  std::filesystem::remove_all(directory);
  std::filesystem::rename(directory + "-old", directory);
  Open(node);
  Start(node);
  // One that leads since then has nothing to hold against it, and brings it up to date.
  EXPECT_TRUE(WaitFor([&] {
    return drivers_.at(node)->outdated() || LogOf(node).applied() == LogOf(Leader()).applied();
  }));
  EXPECT_EQ(Publish("a", 21, 1), "21=20");
  if (!drivers_.at(node)->outdated()) return;
  // Nor does it after another start.
  Stop(node);
  const auto again = RaftDriver::Open({.directory = directory,
                                       .owner = owners_.at(node),
                                       .listener = around_.listener,
                                       .clock = around_.clock,
                                       .log = around_.log});
  EXPECT_EQ(again.status().code(), StatusCode::kDataLoss);
}

TEST_F(RaftDriverTest, ALeaderWithoutAMajorityStoresNothing) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  size_t leader = 0;
  Ref<const core::ReplayTopic> topic;
  EXPECT_TRUE(WaitFor([&] {
    leader = Leader();
    topic = TopicAt(leader, "a");
    return static_cast<bool>(topic);
  }));
  ReplicaStore& log = LogOf(leader);
  {
    MutexLock lock(mutex_);
    there_ = {leader};
  }
  wire::PublishView publish;
  publish.topic = "a";
  core::Append append{.topic = topic, .producer_id = "q", .sequences = {{1, 1}}};
  append.records.push_back(core::Record::Encode(publish, {}));
  append.owner.waiter = ++last_waiter_;
  log.Append(std::move(append));
  // It may have been deposed a moment before.
  EXPECT_THAT(store::TextOf(around_.listener.WaitFor(last_waiter_)),
              AnyOf("1!OWNER_LOST", "1!OWNER_AWAY"));
  EXPECT_TRUE(WaitFor([&] { return !log.leads(); }));
}

TEST_F(RaftDriverTest, HandsItsGroupsOver) {
  EXPECT_EQ(Publish("a", 1, 1), "1=0");
  const size_t leader = Leader();
  const size_t next = (leader + 1) % kNodes;
  // Raft gives up a hand-over that takes longer than an election.
  const auto hand_over = [this](size_t from, size_t to) {
    EXPECT_TRUE(WaitFor([&] {
      drivers_.at(from)->HandOver(kGroup, members_.at(to));
      return Leader() == to;
    }));
  };
  hand_over(leader, next);
  EXPECT_EQ(Publish("a", 2, 1), "2=1");
  // A message counts where it was stored, and a topic where it is led.
  EXPECT_TRUE(WaitFor([&] { return drivers_.at(leader)->stats().topics == 0; }));
  EXPECT_EQ(drivers_.at(leader)->stats().records, 1u);
  EXPECT_EQ(drivers_.at(next)->stats().records, 1u);
  EXPECT_EQ(drivers_.at(next)->stats().topics, 1u);

  hand_over(next, leader);
  EXPECT_EQ(Publish("a", 3, 1), "3=2");
  EXPECT_EQ(drivers_.at(leader)->stats().records, 2u);
}

// All disks but one are lost, or so their operator says.
class RaftDriverThatIsRecovered : public RaftDriverTest {
 protected:
  RaftDriverThatIsRecovered() {
    EXPECT_EQ(Publish("a", 1, 2), "1..2=0");
    const size_t leader = Leader();
    epoch_ = TopicAt(leader, "a")->epoch();
    left_ = (leader + 1) % kNodes;
    EXPECT_TRUE(WaitFor([&] { return LogOf(left_).applied() == LogOf(leader).applied(); }));
    for (const size_t node : gone()) Stop(node);
    EXPECT_TRUE(WaitFor([&] { return Recover(); }));
  }
  std::array<size_t, 2> gone() const { return {(left_ + 1) % kNodes, (left_ + 2) % kNodes}; }
  // False: not yet.
  bool Recover() {
    std::promise<Status> recovered;
    drivers_.at(left_)->Recover(kGroup, std::to_string(left_),
                                [&](const Status& how) { recovered.set_value(how); });
    return recovered.get_future().get().ok();
  }
  void Return(size_t node) {
    Open(node);
    Start(node);
  }
  void AwaitCopies() {
    Meet();
    EXPECT_TRUE(WaitFor([&] {
      const auto [one, other] = gone();
      const LogIndex applied = LogOf(left_).applied();
      return LogOf(one).applied() == applied && LogOf(other).applied() == applied &&
             Lacking().empty();
    }));
  }

  core::Epoch epoch_ = 0;
  size_t left_ = 0;
};

TEST_F(RaftDriverThatIsRecovered, TheLastCopyIsThereInANewEpoch) {
  EXPECT_THAT(ReadAll("a"), ElementsAre("payload 1", "payload 2"));
  EXPECT_NE(TopicAt(left_, "a")->epoch(), epoch_);
  EXPECT_EQ(Publish("a", 3, 1), "3=2");
  Stop(left_);
  Return(left_);
  EXPECT_THAT(ReadAll("a"), ElementsAre("payload 1", "payload 2", "payload 3"));
  EXPECT_FALSE(Recover()) << "it has a leader";
}

TEST_F(RaftDriverThatIsRecovered, OthersGetItsCopy) {
  const auto [replaced, old] = gone();
  std::filesystem::remove_all(fmt::format("{}/{}", folder_.path(), replaced));
  Open(replaced);
  {
    MutexLock lock(mutex_);
    members_.at(replaced) = drivers_.at(replaced)->self();
  }
  Start(replaced);
  Return(old);
  AwaitCopies();
  EXPECT_EQ(around_.lines.Count("recovered a shard without this node"), 1u);
  Stop(left_);
  EXPECT_EQ(Publish("a", 3, 1), "3=2");
  EXPECT_THAT(ReadAll("a"), ElementsAre("payload 1", "payload 2", "payload 3"));
}

TEST_F(RaftDriverThatIsRecovered, OldDisksThatWentOnTogetherGiveWay) {
  EXPECT_EQ(Publish("a", 3, 1), "3=2");
  Stop(left_);
  for (const size_t node : gone()) Return(node);
  EXPECT_EQ(Publish("a", 4, 3), "4..6=2");
  Return(left_);
  AwaitCopies();
  EXPECT_THAT(ReadAll("a"), ElementsAre("payload 1", "payload 2", "payload 3"));
}

}  // namespace
}  // namespace belfry::replicas
