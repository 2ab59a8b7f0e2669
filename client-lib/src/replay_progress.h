// SPDX-License-Identifier: Apache-2.0
//
// How far a replay subscription has come, topic by topic, at two places:
//
//     log ... | handled | waits in this process | next ...
//             ^ Handled                         ^ NextStart
//
// NextStart is what the broker is asked for, the first time and after each loss of the lane: what
// waits here is still handed over, so it goes on behind that. Handled is what another process may
// go on from.
//
// Threads: Confined to the holder of LocalSubscription's mutex.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "belfry/message.h"
#include "belfry/position.h"
#include "belfry/start.h"
#include "belfry/topic_attached.h"
#include "belfry/v1/broker.pb.h"

namespace belfry::client {

class ReplayProgress {
 public:
  explicit ReplayProgress(Start start);

  v1::Start NextStart() const;
  Positions Handled() const;
  // Whether Handled says more than when this was last asked.
  bool TakeNews() { return std::exchange(news_, false); }

  // The start was accepted before, and is asked for as if it had not been: of what came meanwhile
  // the last ones alone are read.
  bool begins_anew() const {
    return accepted_ && !took_all_ && topics_.empty() && checkpoints_ == 0 && counts_back();
  }
  // The broker has accepted the start; what it counts "now" from, and whether the start takes all
  // of the logs that were there. So many topics begin with values.
  void OnResult(std::vector<StorePosition> as_of, bool nothing_left_out,
                uint32_t topics_with_values = 0);
  void OnAttached(const TopicAttached& attached);
  // The next result is that of a start with all values, whatever has come before.
  void OnSnapshotBegun() { ++snapshots_; }
  // The topics that the last of those starts has not attached again, each as a deleted topic.
  std::vector<TopicAttached> GoneSinceEarlierSnapshots() const;

  enum class Arrival {
    kNext,
    // Had before.
    kRepeated,
    // Messages between this one and the one before are missing, and no Gap has said so.
    kHole,
    // The same, but the log is another one.
    kOtherLog,
  };
  Arrival Look(std::string_view topic, const Position& position);
  // The next position wanted of the topic that was looked at last.
  const Position& next() const { return last_->received; }
  // The topic that was looked at last goes on there.
  void SkipTo(const Position& position) { last_->received = position; }
  // It is taken in: the topic that was looked at last goes on behind it.
  void Take(const Position& position) { last_->received = {position.epoch, position.offset + 1}; }
  void OnGap(const TopicGap& gap);
  // The messages before `next` have keys that the subscription does not want.
  void OnPassed(std::string_view topic, const Position& next);

  // All values of a topic have come. True: those of all topics have.
  bool OnValuesSent(const TopicAttached& sent);

  // Returns its number, for CheckpointHandled.
  uint32_t OnCheckpoint(const v1::Checkpoint& checkpoint);
  const std::vector<StorePosition>& others_after() const { return others_after_; }

  // Also all before it.
  void CheckpointHandled(uint32_t number, std::vector<StorePosition> as_of);
  void MessageHandled(std::string_view topic, const Position& position);
  void GapHandled(const Gap& gap);
  void AttachedHandled(const TopicAttached& attached);
  // All of them.
  void ValuesHandled(const TopicAttached& sent);

 private:
  struct Progress {
    // The next that is wanted.
    Position received;
    Position handled;
    // What comes before this offset are values. 0: all have come.
    uint64_t values_end = 0;
    // Some of the values have not been handled.
    bool values_due = false;
    // The last result after which all values have come.
    uint32_t complete_since = 0;
    uint32_t snapshot = 0;
    // The checkpoint that has dropped it; 0: none has.
    uint32_t forgotten_by = 0;
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view topic) const { return std::hash<std::string_view>()(topic); }
  };
  using Topics = std::unordered_map<std::string, Progress, Hash, std::equal_to<>>;

  bool counts_back() const {
    return start_.kind() == Start::Kind::kLast || start_.kind() == Start::Kind::kLastMatching;
  }
  Progress* Find(std::string_view topic);

  const Start start_;
  bool others_from_earliest_;
  // As received, and as handled.
  std::vector<StorePosition> others_after_;
  std::vector<StorePosition> handled_after_;
  uint32_t checkpoints_ = 0;
  bool accepted_ = false;
  bool took_all_ = false;
  bool news_ = false;
  uint32_t results_ = 0;
  uint32_t snapshots_ = 0;
  // Those whose values are to come since the last result.
  uint32_t topics_due_ = 0;
  // Topics whose values are on their way. The count alone would take a new topic for a late one.
  std::set<std::string> loading_;
  Topics topics_;
  // Most messages are of the same topic as the one before. Nodes stay where they are.
  std::string_view last_topic_;
  Progress* last_ = nullptr;
};

}  // namespace belfry::client
