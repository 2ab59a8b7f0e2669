// SPDX-License-Identifier: Apache-2.0
//
// The data that two nodes exchange when a session moves (ADR 0042): first the session's image, from
// which the target builds a standby session, and finally the result.
//
// Threads: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/message/cut.h"
#include "broker/core/node/session_moves.h"
#include "broker/core/routing/overflow_policy.h"
#include "broker/core/session/owed_gaps.h"
#include "broker/rights/users.h"
#include "common/topic/filter.h"

namespace belfry::core {

struct MoveTarget {
  std::string node_id{};
  // The address at which clients reach the node.
  std::string address{};
};

// Names one attempt to move a session.
struct MoveId {
  // The resume token; for a session of the broker itself, its client id.
  std::string key{};
  bool internal = false;
  Cut cut = 0;
};

struct SessionImage {
  // A subscription that can receive live messages.
  struct Subscription {
    uint32_t id = 0;
    Filter filter;
    OverflowPolicy policy = OverflowPolicy::kDropOldest;
    // True if the subscription has a start, and resumes its replay topics by position.
    bool is_replay = false;
  };

  MoveId id;
  std::string target{};
  std::string principal{};
  std::string client_id{};
  uint64_t incarnation = 0;
  // Holds only the identity's names. Empty if the session has no login.
  std::optional<rights::Identity> identity{};
  std::vector<Subscription> subscriptions{};
  OwedGaps owed_gaps{};
};

struct EndedMove {
  MoveId id;
  // Empty if no target was chosen.
  std::string target{};
  MoveResult result = MoveResult::kCancelled;
  // With kWhole: the numbered frames that hold all messages before the cut, the subscriptions of
  // the image that have ended since, and Session::set_cargo.
  uint64_t frames = 0;
  std::vector<uint32_t> unsubscribed{};
  std::string cargo{};
};

}  // namespace belfry::core
