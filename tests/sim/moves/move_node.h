// SPDX-License-Identifier: Apache-2.0
//
// One simulated node whose logs move: the product's TopicCatalog, LedTopics, ArrivingLogs and
// LeavingLogs, over its stores. This class does what ReplicaHost does in the broker.
//
//     publishers, readers ─▶ LedTopics ─▶ own store (node 0 alone), GroupCopy
//     a task: ArrivingLogs::Turn ── Network ──▶ a task of another node: LeavingLogs::Answer
//
// Threads: under a Scheduler. The own store has the product's threads; each step waits until they
// are idle. Ownership: what Around refers to outlives the node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/replicas/led_topics.h"
#include "broker/replicas/moves/leaving_logs.h"
#include "broker/replicas/remote/shard_map.h"
#include "tests/sim/group_copy.h"

namespace belfry::sim {

// All simulated topics are in the first shard.
inline constexpr uint32_t kThreeCopies = 1;
inline constexpr uint32_t kFiveCopies = replicas::ShardMap::kShards + 1;
inline constexpr uint32_t kOneCopy = replicas::ShardMap::kGroups + 1;

class MoveNode final : private replicas::Places {
 public:
  class Network {
   public:
    // The node that `asker` takes for the one that serves the place; null: it reaches none.
    virtual MoveNode* ServerOf(const MoveNode& asker, uint32_t place) = 0;
    virtual bool Reaches(const MoveNode& from, const MoveNode& to) const = 0;

   protected:
    ~Network() = default;
  };
  struct Around {
    // Node 0 is the home of the shard.
    size_t number = 0;
    std::string folder;
    std::map<uint32_t, AgreedLog>& groups;
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
    Prng& random;
    Network& network;
  };
  // `version` counts the changes of the cluster's settings.
  struct Settings {
    uint64_t version = 0;
    std::vector<store::FilterSettings> rules{};
  };

  MoveNode(Around around, Settings settings);
  ~MoveNode();

  size_t number() const { return around_.number; }
  bool runs() const { return process_ != nullptr && !ending_; }
  void Start();
  void Kill();

  const Settings& settings() const { return settings_; }
  // The catalog takes the settings over. The movers learn of them in the next Tick.
  void Adopt(const Settings& settings);
  // `agreed`: all nodes that this one reaches have its settings.
  void Tick(bool agreed);

  GroupCopy& copy(uint32_t group) const { return *copies_.at(group); }
  void Lead(uint32_t group);
  void Depose(uint32_t group);

  // One step of the task that fetches logs, and of the task that hands them over.
  void Fetch();
  void HandOver();
  // Returns when the own store has stored and reported all that it was given.
  void AwaitOwnStore() const;

  // Of a node that runs.
  store::TopicCatalog& catalog() const;
  replicas::LedTopics& topics() const;
  replicas::ArrivingLogs& arriving() const;
  replicas::LeavingLogs& leaving() const;

 private:
  struct Process;
  struct Question {
    enum class State : uint8_t { kOpen, kAnswered, kLost };
    peer::v1::LookLeaving asked;
    State state = State::kOpen;
    peer::v1::LeavingLogs answer{};
  };

  std::vector<uint32_t> Groups() const override { return {kThreeCopies, kFiveCopies}; }
  replicas::ReplicaStore* FindReplica(uint32_t group) const override;
  bool sure_of_leadership() const override { return true; }
  std::string NameOf(uint32_t place) const override { return std::to_string(place); }
  bool agreed() const override;
  replicas::ReplicaCount ReplicasOf(std::string_view topic) const override {
    return replicas::ReplicaCount::Decided(catalog().Find(topic).replicas);
  }
  bool decided() const override { return true; }
  // This simulation reads no values.
  void ConfirmLeadership(uint32_t, std::function<void(bool)> done) override { done(true); }
  void Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) override;
  Ref<const core::ReplayTopic> HandleAtLeader(std::string_view, uint64_t) override { return {}; }
  void OnServed(uint32_t place) override;

  const Around around_;
  // These survive the process.
  Settings settings_;
  std::map<uint32_t, std::unique_ptr<GroupCopy>> copies_;

  std::unique_ptr<Process> process_;
  bool ending_ = false;
  // Versions of the settings: which the movers know of, and which all other nodes had, too.
  uint64_t conformed_ = 0;
  uint64_t agreed_ = 0;
  std::deque<std::shared_ptr<Question>> questions_;
  Task fetching_;
  Task handing_over_;
};

}  // namespace belfry::sim
