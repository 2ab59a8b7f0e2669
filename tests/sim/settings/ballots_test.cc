// SPDX-License-Identifier: Apache-2.0
//
// Explores every state that the product's Ballots can reach in a small cluster. Several
// nodes coordinate at once; any question or answer may be lost or late; nodes merge each
// other's settings at any time; a node may lose its disk. In each state, the latest version
// anywhere has to include every change that has succeeded, because all nodes end up with it.
//
// The settings are one topic and the list of storage nodes. Each command sets a bit of its own in
// one of them, on top of the bits that its coordinator has.
#include "broker/replicas/settings/ballots.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

constexpr size_t kNodesMax = 5;
constexpr size_t kCommandsMax = 4;

struct Command {
  enum class Kind : uint8_t { kTopic, kUnconfirmed, kAddOrRemove };
  Kind kind;
  // Its coordinator, and the node that it adds or removes.
  size_t at;
  size_t node = 0;
};

struct Scenario {
  std::string name;
  size_t nodes;
  // The first so many.
  size_t storage;
  std::vector<Command> commands;
  // This node may lose its disk once.
  std::optional<size_t> loses_disk{};
  // The commands begin in their order, and each interrupts the one before it at any point.
  bool is_in_order = false;
};

void PrintTo(const Scenario& scenario, std::ostream* out) { *out << scenario.name; }

std::string IdOf(size_t node) { return {static_cast<char>('a' + node)}; }

// Values that states share; a state holds their numbers.
template <class Value>
class Table {
 public:
  uint16_t Add(const Value& value) {
    const auto [found, is_new] = numbers_.try_emplace(value, static_cast<uint16_t>(values_.size()));
    if (is_new) values_.push_back(&found->first);
    return found->second;
  }
  const Value& operator[](uint16_t number) const { return *values_[number]; }

 private:
  std::map<Value, uint16_t> numbers_;
  std::vector<const Value*> values_;
};

class Explorer {
 public:
  explicit Explorer(Scenario scenario) : scenario_(std::move(scenario)) {}

  // Returns the first violation; empty: there is none.
  std::string Run() {
    State first{};
    const Record record = {.nodes = {.version = 1, .storage = (1U << scenario_.storage) - 1}};
    for (size_t node = 0; node < scenario_.nodes; ++node) {
      first.records.at(node) = records_.Add(record);
      first.ballots.at(node) =
          ballots_.Add(node < scenario_.storage ? Ballots({1, true}) : Ballots());
    }
    first.runs.fill(runs_.Add({}));
    Visit(first);
    while (!open_.empty()) {
      const State state = open_.front();
      open_.pop_front();
      if (std::string lost = Check(state); !lost.empty()) return lost;
      Expand(state);
    }
    return "";
  }
  size_t states() const { return seen_.size(); }
  bool each_can_succeed() const { return ever_succeeded_ == Confirmable(); }

 private:
  struct Entry {
    uint64_t version = 0;
    size_t writer = 0;
    uint32_t commands = 0;
    uint32_t storage = 0;

    auto operator<=>(const Entry&) const = default;
  };
  struct Record {
    Entry topic{};
    Entry nodes{};

    auto operator<=>(const Record&) const = default;
    uint64_t version() const { return std::max(topic.version, nodes.version); }
  };
  // Of one command.
  struct Progress {
    enum class Phase : uint8_t { kNew, kAsking, kReplicating, kSucceeded, kOver };
    Phase phase = Phase::kNew;
    std::optional<Ballots::Round> round{};
    // The coordinator's record when it asked, then as it wrote it.
    uint16_t record = 0;
    // The nodes whose connection has ended since the question, which they cannot get any more.
    uint32_t cut = 0;

    auto operator<=>(const Progress&) const = default;
  };
  using Phase = Progress::Phase;
  struct State {
    std::array<uint16_t, kNodesMax> records;
    std::array<uint16_t, kNodesMax> ballots;
    std::array<uint16_t, kCommandsMax> runs;
    uint16_t succeeded;
    uint16_t has_lost_disk;

    bool operator==(const State&) const = default;
  };
  struct Hash {
    size_t operator()(const State& state) const {
      // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): a State has no padding.
      return std::hash<std::string_view>()({reinterpret_cast<const char*>(&state), sizeof(state)});
    }
  };

  static Ballots::Nodes NodesOf(uint32_t bits) {
    Ballots::Nodes nodes;
    for (size_t node = 0; node < kNodesMax; ++node) {
      if ((bits >> node & 1) != 0) nodes.push_back(IdOf(node));
    }
    return nodes;
  }
  uint16_t Merged(uint16_t one, uint16_t other) {
    return records_.Add({std::max(records_[one].topic, records_[other].topic),
                         std::max(records_[one].nodes, records_[other].nodes)});
  }
  void Visit(const State& state) {
    if (seen_.insert(state).second) open_.push_back(state);
  }

  std::string Check(const State& state) {
    uint16_t latest = state.records[0];
    for (size_t node = 1; node < scenario_.nodes; ++node) {
      latest = Merged(latest, state.records.at(node));
    }
    ever_succeeded_ |= state.succeeded;
    const uint32_t lost =
        state.succeeded & ~(records_[latest].topic.commands | records_[latest].nodes.commands);
    return lost == 0 ? "" : fmt::format("the commands {:b} have succeeded, and are lost", lost);
  }
  uint32_t Confirmable() const {
    uint32_t commands = 0;
    for (size_t i = 0; i < scenario_.commands.size(); ++i) {
      if (scenario_.commands[i].kind != Command::Kind::kUnconfirmed) commands |= 1U << i;
    }
    return commands;
  }

  void Expand(const State& state) {
    for (size_t node = 0; node < scenario_.nodes; ++node) {
      for (size_t other = 0; other < scenario_.nodes; ++other) {
        if (other == node) continue;
        if (state.records.at(node) != state.records.at(other)) {
          State merged = state;
          merged.records.at(node) = Merged(state.records.at(node), state.records.at(other));
          Visit(merged);
        }
        if (ballots_[state.ballots.at(node)].vote().promise == 0) Report(state, node, other);
      }
    }
    if (scenario_.loses_disk && state.has_lost_disk == 0) LoseDisk(state, *scenario_.loses_disk);
    for (size_t i = 0; i < scenario_.commands.size(); ++i) {
      const Phase phase = runs_[state.runs.at(i)].phase;
      if (phase == Phase::kNew) Begin(state, i);
      if (phase == Phase::kNew || phase == Phase::kOver) continue;
      for (size_t node = 0; node < scenario_.nodes; ++node) {
        phase == Phase::kAsking ? Ask(state, i, node) : Confirm(state, i, node);
      }
      if (phase != Phase::kSucceeded) Write(state, i);
    }
  }

  void Report(State state, size_t node, size_t other) {
    const uint32_t storage = records_[state.records.at(node)].nodes.storage;
    if ((storage >> node & 1) == 0 || (storage >> other & 1) == 0) return;
    Ballots ballots = ballots_[state.ballots.at(node)];
    ballots.OnReport(IdOf(other), state.records.at(node) == state.records.at(other),
                     ballots_[state.ballots.at(other)].reported_promise());
    ballots.Recover(IdOf(node), NodesOf(storage), {IdOf(other)});
    state.ballots.at(node) = ballots_.Add(ballots);
    Visit(state);
  }

  void LoseDisk(State state, size_t node) {
    state.has_lost_disk = 1;
    state.records.at(node) = 0;
    state.ballots.at(node) = ballots_.Add({});
    for (size_t i = 0; i < scenario_.commands.size(); ++i) {
      Progress run = runs_[state.runs.at(i)];
      if (run.phase == Phase::kNew || run.phase == Phase::kOver) continue;
      run.cut |= 1U << node;
      if (scenario_.commands[i].at == node) run = {.phase = Phase::kOver};
      state.runs.at(i) = runs_.Add(run);
    }
    Visit(state);
  }

  void Begin(State state, size_t i) {
    const Command& command = scenario_.commands[i];
    if (scenario_.is_in_order && i != 0) {
      if (runs_[state.runs.at(i - 1)].phase == Phase::kNew) return;
      state.runs.at(i - 1) = runs_.Add({.phase = Phase::kOver});
    }
    Record record = records_[state.records.at(command.at)];
    // The clock of a later command is behind, except for one that needs no majority.
    const auto wall = static_cast<int64_t>((kCommandsMax - i) * Ballots::kStep);
    if (command.kind == Command::Kind::kUnconfirmed) {
      record.topic = {Ballots::Unconfirmed(100 * wall, record.version()), command.at,
                      record.topic.commands | 1U << i};
      state.records.at(command.at) = records_.Add(record);
      state.runs.at(i) = runs_.Add({.phase = Phase::kOver});
      return Visit(state);
    }
    const uint32_t storage = record.nodes.storage;
    const uint32_t next =
        command.kind == Command::Kind::kTopic ? storage : storage ^ (1U << command.node);
    if ((storage >> command.at & 1) == 0 || next == 0) return;
    Ballots ballots = ballots_[state.ballots.at(command.at)];
    // In order, a command stands for its last attempt, which outbids the others.
    for (size_t node = 0; node < scenario_.nodes && scenario_.is_in_order; ++node) {
      ballots.OnPromiseSeen(ballots_[state.ballots.at(node)].vote().promise);
    }
    const uint64_t ballot = ballots.Begin(wall, record.version());
    state.ballots.at(command.at) = ballots_.Add(ballots);
    state.runs.at(i) = runs_.Add({.phase = Phase::kAsking,
                                  .round = Ballots::Round(ballot, NodesOf(storage), NodesOf(next)),
                                  .record = state.records.at(command.at)});
    Visit(state);
  }

  bool Votes(const Progress& run, size_t node) const {
    return std::ranges::count(run.round->nodes(), IdOf(node)) != 0 ||
           std::ranges::count(run.round->next(), IdOf(node)) != 0;
  }

  void Ask(State state, size_t i, size_t node) {
    Progress run = runs_[state.runs.at(i)];
    if (!Votes(run, node) || (run.cut >> node & 1) != 0) return;
    Ballots ballots = ballots_[state.ballots.at(node)];
    if (ballots.Promise(run.round->ballot(), state.records.at(node) == run.record)) {
      run.round->OnPromise(IdOf(node));
    }
    state.ballots.at(node) = ballots_.Add(ballots);
    state.runs.at(i) = runs_.Add(run);
    Visit(state);
  }

  void Write(State state, size_t i) {
    const Command& command = scenario_.commands[i];
    Progress run = runs_[state.runs.at(i)];
    Ballots::Round& round = *run.round;
    if (run.phase == Phase::kAsking ? !round.promised() : !round.confirmed()) return;
    if (state.records.at(command.at) != run.record) return;
    if (ballots_[state.ballots.at(command.at)].vote().promise > round.ballot()) return;
    round.BeginWrite();
    Record record = records_[run.record];
    Entry& entry = command.kind == Command::Kind::kTopic ? record.topic : record.nodes;
    entry.version = round.version();
    entry.writer = command.at;
    if (round.writes_change()) entry.commands |= 1U << i;
    if (round.writes_change() && command.kind != Command::Kind::kTopic) {
      entry.storage ^= 1U << command.node;
    }
    run.phase = Phase::kReplicating;
    run.cut = 0;
    run.record = state.records.at(command.at) = records_.Add(record);
    state.runs.at(i) = runs_.Add(run);
    Visit(state);
  }

  void Confirm(State state, size_t i, size_t node) {
    Progress run = runs_[state.runs.at(i)];
    if (!Votes(run, node)) return;
    state.records.at(node) = Merged(state.records.at(node), run.record);
    Ballots ballots = ballots_[state.ballots.at(node)];
    if (run.round->succeeded()) ballots.OnSucceeded(run.round->ballot());
    if (run.phase == Phase::kReplicating && ballots.Confirms(run.round->ballot())) {
      run.round->OnConfirmed(IdOf(node), run.round->version());
    }
    if (run.round->done()) {
      run.phase = Phase::kSucceeded;
      state.succeeded |= 1U << i;
    }
    state.ballots.at(node) = ballots_.Add(ballots);
    state.runs.at(i) = runs_.Add(run);
    Visit(state);
  }

  const Scenario scenario_;
  Table<Record> records_;
  Table<Ballots> ballots_;
  Table<Progress> runs_;
  std::unordered_set<State, Hash> seen_;
  std::deque<State> open_;
  uint32_t ever_succeeded_ = 0;
};

std::vector<Scenario> Scenarios() {
  using enum Command::Kind;
  return {
      {"TwoNodes", 2, 2, {{kTopic, 0}, {kTopic, 1}, {kUnconfirmed, 1}}, 0},
      {"ThreeCoordinators", 3, 3, {{kTopic, 0}, {kTopic, 1}, {kTopic, 2}}},
      {"Unconfirmed", 3, 3, {{kTopic, 0}, {kTopic, 1}, {kUnconfirmed, 2}}},
      {"VoterLosesDisk", 3, 3, {{kTopic, 0}, {kTopic, 1}}, 2},
      {"CoordinatorLosesDisk", 3, 3, {{kTopic, 0}, {kTopic, 1}}, 0},
      {"AdditionAndTopic", 4, 3, {{kAddOrRemove, 0, 3}, {kTopic, 1}}},
      {"AdditionAndRemoval", 4, 3, {{kAddOrRemove, 0, 3}, {kAddOrRemove, 1, 2}}},
      {"InterruptedRemovals",
       4,
       4,
       {{kAddOrRemove, 0, 3}, {kAddOrRemove, 1, 0}, {kTopic, 0}, {kTopic, 1}},
       {},
       true},
      {"InterruptedAdditions",
       4,
       2,
       {{kAddOrRemove, 0, 2}, {kAddOrRemove, 1, 3}, {kTopic, 0}},
       {},
       true},
  };
}

class AllStatesOfBallots : public testing::TestWithParam<Scenario> {};

TEST_P(AllStatesOfBallots, KeepEveryChangeThatHasSucceeded) {
  Explorer explorer(GetParam());
  EXPECT_EQ(explorer.Run(), "");
  std::cout << explorer.states() << " states\n";
  EXPECT_TRUE(explorer.each_can_succeed());
}

INSTANTIATE_TEST_SUITE_P(Each, AllStatesOfBallots, testing::ValuesIn(Scenarios()),
                         [](const auto& scenario) { return scenario.param.name; });

#ifdef BELFRY_MUTANTS
class BallotsWithAMutant : public testing::TestWithParam<core::Mutant> {
 protected:
  void TearDown() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(BallotsWithAMutant, LoseAChange) {
  core::planted_mutant = GetParam();
  EXPECT_TRUE(std::ranges::any_of(
      Scenarios(), [](const Scenario& scenario) { return !Explorer(scenario).Run().empty(); }));
}

INSTANTIATE_TEST_SUITE_P(
    Each, BallotsWithAMutant,
    testing::Values(core::Mutant::kPromiseWithOtherSettings, core::Mutant::kConfirmedBelowPromise,
                    core::Mutant::kMinorityConfirms, core::Mutant::kEmptyNodeCounts,
                    core::Mutant::kUnchangedNodesNotConfirmed, core::Mutant::kUnconfirmedByClock));
#endif

}  // namespace
}  // namespace belfry::replicas
