// SPDX-License-Identifier: Apache-2.0
//
// The registry of one reactor's replay lanes. Routes the answers of logs to the lanes, budgets
// their reads, and finds the readers that lag in a topic.
//
// Threads: Confined to its reactor, but for what AtHome returns. Ownership: lanes belong to their
// sessions, and unregister themselves.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/node/broker_context.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/replay/read_gate.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/core/replay/replay_pace.h"
#include "common/clock.h"

namespace belfry::core {

class ReplayLane;

class ReplayLanes {
 public:
  explicit ReplayLanes(const BrokerContext& context)
      : context_(context), pace_(context.node.live_at), gate_(context) {}
  ReplayLanes(const ReplayLanes&) = delete;
  ReplayLanes& operator=(const ReplayLanes&) = delete;

  // Registers the lane, and returns its key.
  uint64_t Add(ReplayLane& lane, FilterView filter);
  void Remove(uint64_t key, FilterView filter);
  // Schedules the lane's next checkpoint, replacing any earlier schedule.
  void PlanCheckpoint(uint64_t key, Instant at);
  // Calls the lane's OnPositionDue some seconds from now.
  void PlanPosition(uint64_t key);
  // Call about once a second.
  void Tick();
  // Returns a callback for an answer of a log or the catalog, which may come on any thread. The
  // callback runs `function` with the answer on the lane's reactor, if the lane still exists.
  template <class Function>
  auto AtHome(uint64_t key, Function function) {
    return [this, control = context_.node.control, reactor = context_.self, key,
            function = std::move(function)](auto... answer) {
      control(reactor, [this, key, function, ... answer = std::move(answer)](Broker&) mutable {
        if (ReplayLane* lane = Find(key)) function(*lane, std::move(answer)...);
      });
    };
  }

  ReplayCatalog& catalog() const { return *context_.node.replay; }
  Instant now() const { return context_.now(); }
  int64_t WallUnixMicros() const { return context_.clock.WallUnixMicros(); }
  MemoryBudget* memory() const { return &context_.node.memory; }
  ReplayPace& pace() { return pace_; }
  const ReplayPace& pace() const { return pace_; }
  ReadGate& gate() { return gate_; }
  // Calls the lane's OnRested when the gate is open.
  void WaitAtGate(uint64_t key);
  // Returns the size limit of one read from `log`, which shrinks as more lanes may read.
  size_t ReadBytes(const MessageLog& log, bool gives_way) const;
  // Counts a read of a far log as in flight while the result lives.
  std::shared_ptr<void> CountFarRead() { return far_reads_; }
  // Resumes the lanes whose pause is over.
  void GoOnReading();

  // Tells all lanes that a storage node is back, so that they read what they missed, or is away.
  void OnLogsBack(std::string_view node_id);
  void OnLogsAway(std::string_view node_id);
  void OnLogDeleted(const std::string& topic);

  // The number of lanes with a cursor in a topic, and the lane that lags most.
  struct Readers {
    uint32_t count = 0;
    uint64_t behind = 0;
    SessionId slowest = 0;
    std::string client_id{};
  };
  // Scans the lanes of this topic, and all lanes that have a pattern.
  Readers ReadersOf(std::string_view topic) const;

 private:
  ReplayLane* Find(uint64_t key) const;
  // Returns the lanes of this topic, and all lanes that have a pattern.
  std::vector<ReplayLane*> MayRead(std::string_view topic) const;

  const BrokerContext& context_;
  absl::flat_hash_map<uint64_t, ReplayLane*> lanes_;
  // Pairs of a literal filter's hash (0 for a pattern) and a lane's key.
  std::set<std::pair<uint64_t, uint64_t>> by_topic_;
  // The scheduled checkpoints, indexed by lane and by time.
  absl::flat_hash_map<uint64_t, Instant> checkpoint_of_;
  std::set<std::pair<Instant, uint64_t>> checkpoints_;
  // Lanes that have skipped messages, by when they report their position.
  std::deque<std::pair<Instant, uint64_t>> positions_;
  // Logs that checkpoints have listed beyond the budget of the ticks so far.
  size_t listed_ = 0;
  uint64_t next_key_ = 1;
  ReplayPace pace_;
  ReadGate gate_;
  // Each far read holds a copy.
  const std::shared_ptr<void> far_reads_ = std::make_shared<char>();
};

}  // namespace belfry::core
