// SPDX-License-Identifier: Apache-2.0
//
// The map that a client keeps of a subscription with the start `state`, by the rules of the client
// libraries. It checks the invariants V3 and V4 of replay_values.h.
//
// Threads: Confined to its run.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/core/replay/replay_start.h"
#include "tests/sim/replay_truth.h"
#include "tests/sim/replay_values.h"

namespace belfry::sim {

class ReplayMirror {
 public:
  ReplayMirror(ReplayTruth& truth, const ReplayValues& values) : truth_(truth), values_(values) {}

  void OnAttached(const core::TopicAttached& attached);
  void OnMessage(const wire::MessageView& message, const core::Position& at);
  // At the end of the run, when the log ends at `head`.
  void CheckAtRest(const std::string& name, const core::Position& head);

  uint64_t comparisons() const { return comparisons_; }

 private:
  struct Topic {
    std::map<std::string, core::Position> entries;
    // Keys that have not come since the values began again. They go when all values were sent.
    std::set<std::string> unconfirmed;
    bool complete = false;
  };

  void Compare(const std::string& name, const core::Position& next);

  ReplayTruth& truth_;
  const ReplayValues& values_;
  std::map<std::string, Topic> topics_;
  // By log and key, removals included.
  std::map<std::pair<core::Epoch, std::string>, core::Offset> newest_;
  uint64_t comparisons_ = 0;
};

}  // namespace belfry::sim
