// SPDX-License-Identifier: Apache-2.0
//
// A slow follower returns and catches up in many shards, on a network that loses messages. The
// entries on their way to it must stay few, and it must get all of them.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "broker/core/node/mutant.h"
#include "broker/replicas/disk/stored_raft_log.h"
#include "broker/replicas/raft/multi_raft.h"
#include "tests/sim/folder.h"
#include "tests/sim/prng.h"

namespace belfry::sim {
namespace {

class CatchUp {
 public:
  explicit CatchUp(uint64_t seed) : random_(seed) {
    (*replicas::RaftLibrary::Load())->seed(static_cast<int64_t>(seed));
    for (const MemberId id : {1, 2, 3}) nodes_.try_emplace(id, *this, id);
  }

  // Returns what went wrong, or nothing.
  std::string Run() {
    for (GroupId group = 1; group <= kShards; ++group) Fill(group);
    is_follower_away_ = false;
    for (int step = 0; step < kStepsMax; ++step) {
      if (step % kStepsPerTick == 0) TickAll();
      DeliverToLeaders();
      const auto appends = std::ranges::count_if(
          to_follower_, [](const Packet& packet) { return packet.bytes.size() > kEntryBytes; });
      if (appends > kAppendsMax) return fmt::format("{} appends are in flight", appends);
      if (!to_follower_.empty()) Deliver(to_follower_, /*is_lost=*/random_.OneIn(50));
      if (nodes_.at(kFollower).applied == kShards * kEntries) return "";
    }
    return fmt::format("the follower has only {} entries", nodes_.at(kFollower).applied);
  }

 private:
  using GroupId = replicas::GroupId;
  using MemberId = replicas::MemberId;

  static constexpr MemberId kFollower = 3;
  static constexpr GroupId kShards = 16;
  static constexpr size_t kEntries = 40;
  static constexpr size_t kEntryBytes = 1000;
  static constexpr int kWindow = 8;
  // Half of what all shards together would send.
  static constexpr ptrdiff_t kAppendsMax = kShards * kWindow / 2;
  static constexpr int kStepsPerTick = 150;
  static constexpr int kStepsMax = 200 * kStepsPerTick;

  struct Packet {
    GroupId group = 0;
    MemberId to = 0;
    std::string bytes;
  };
  struct Node final : replicas::MultiRaft::Owner {
    Node(CatchUp& run, MemberId id)
        : run(run),
          log(*replicas::StoredRaftLog::Open(
              fmt::format("{}/{}", run.folder_.path(), id), [id] { return id; },
              /*segment_bytes=*/1 << 20, run.log_)),
          raft(**replicas::RaftLibrary::Load(), *log, *this,
               {.message_bytes_max = kEntryBytes,
                .messages_in_flight_max = kWindow,
                .catching_up_max = 1}) {
      for (GroupId group = 1; group <= kShards; ++group) {
        raft.Open(group, id, {.voters = {1, 2, 3}}, {});
      }
    }
    void Send(GroupId group, MemberId to, std::string_view message) override {
      if (to == kFollower && run.is_follower_away_) return;
      (to == kFollower ? run.to_follower_ : run.to_leaders_)
          .push_back({group, to, std::string(message)});
    }
    void Apply(GroupId /*group*/, std::span<const replicas::LogEntry> entries) override {
      for (const auto& entry : entries) applied += entry.data.size() == kEntryBytes ? 1 : 0;
    }
    void OnDropped(GroupId /*group*/, uint64_t /*token*/) override {}

    CatchUp& run;
    std::unique_ptr<replicas::StoredRaftLog> log;
    replicas::MultiRaft raft;
    size_t applied = 0;
  };

  void Fill(GroupId group) {
    replicas::MultiRaft& leader = nodes_.at(random_.Between(1, 2)).raft;
    leader.ExpireElectionTimer(group, /*run=*/true);
    leader.Turn();
    DeliverToLeaders();
    for (size_t i = 0; i < kEntries; ++i) leader.Propose(group, std::string(kEntryBytes, 'x'), i);
    leader.Turn();
    DeliverToLeaders();
  }
  void TickAll() {
    for (auto& [id, node] : nodes_) {
      node.raft.SendCommitNotices();
      node.raft.Tick();
      node.raft.Turn();
    }
  }
  void DeliverToLeaders() {
    while (!to_leaders_.empty()) Deliver(to_leaders_, /*is_lost=*/false);
  }
  void Deliver(std::deque<Packet>& packets, bool is_lost) {
    const Packet packet = std::move(packets.front());
    packets.pop_front();
    if (is_lost) return;
    nodes_.at(packet.to).raft.Step(packet.group, packet.bytes);
    nodes_.at(packet.to).raft.Turn();
  }

  Prng random_;
  const Folder folder_;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  bool is_follower_away_ = true;
  std::deque<Packet> to_follower_;
  std::deque<Packet> to_leaders_;
  std::map<MemberId, Node> nodes_;
};

std::string FirstCatchUpProblem() {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    const std::string problem = CatchUp(seed).Run();
    if (!problem.empty()) return fmt::format("seed {}: {}", seed, problem);
  }
  return "";
}

TEST(CatchingUp, IsPacedAndEnds) { EXPECT_EQ(FirstCatchUpProblem(), ""); }

#ifdef BELFRY_MUTANTS
TEST(CatchingUp, PlantedBugsAreFound) {
  for (const auto mutant : {core::Mutant::kCatchUpUnpaced, core::Mutant::kCatchUpTurnNeverEnds}) {
    core::planted_mutant = mutant;
    EXPECT_NE(FirstCatchUpProblem(), "") << static_cast<int>(mutant);
  }
  core::planted_mutant = core::Mutant::kNone;
}
#endif

}  // namespace
}  // namespace belfry::sim
