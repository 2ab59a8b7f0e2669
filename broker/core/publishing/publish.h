// SPDX-License-Identifier: Apache-2.0
//
// The outcome of a publish, and the outcomes of a session's publishes gathered
// during a turn: success is told by one cumulative number, only exceptions and those asked for
// stand beside it, in runs.
//
// Threads: values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/message/idempotency_key.h"
#include "broker/core/message/position.h"
#include "common/error_code.h"

namespace belfry::core {

struct PublishOutcome {
  uint64_t sequence = 0;
  // Of a run of so many: the same is true of the sequences that follow, and their offsets rise by
  // one.
  uint32_t count = 1;
  // kNone: taken in and handed to every queue concerned. Otherwise certainly not there, unless
  // `unknown`.
  ErrorCode error = ErrorCode::kNone;
  // It waits for a log: the outcome comes through an AppendWaiter.
  bool pending = false;
  bool unknown = false;
  // In a log, as well as its durability promises; otherwise accepted.
  bool stored = false;
  // Besides, on a majority of the nodes that keep copies.
  bool replicated = false;
  uint32_t subscribers = 0;
  uint32_t nodes = 0;
  Idempotency idempotency = Idempotency::kNone;
  // Of replay topics. kConditionFailed: of the value that is there, if there is one.
  Position position{};
  // What an addition to a value came to.
  std::optional<int64_t> sum{};

  bool ok() const { return error == ErrorCode::kNone; }
  // Of a message that waits for no log: subscribers have it, but the node cannot tell whether it
  // should have been stored (Node::informed_until).
  bool delivered_in_doubt() const { return error == ErrorCode::kOwnerLost; }
  // Takes `next` into the run. False: it does not continue it.
  bool Join(const PublishOutcome& next);
};

struct PublishResults {
  // Every sequence up to here without an outcome of its own is OK. 0: none yet.
  uint64_t ok_through = 0;
  std::vector<PublishOutcome> outcomes;

  void Add(const PublishOutcome& outcome) {
    if (outcomes.empty() || !outcomes.back().Join(outcome)) outcomes.push_back(outcome);
  }
};

}  // namespace belfry::core
