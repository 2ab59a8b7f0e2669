// SPDX-License-Identifier: Apache-2.0
//
// The gaps that a session owes its client for an interruption before the session began. Each gap is
// due when the client resubscribes, because only then does the loss end. Owed gaps move with the
// session.
//
// Threads: a value.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <optional>

#include "broker/core/routing/overflow_policy.h"
#include "common/fnv1a.h"
#include "common/topic/filter.h"

namespace belfry::core {

// Identifies a subscription that a client repeats in another session. All nodes compute the same
// key.
inline uint64_t SubscriptionKey(FilterView filter, OverflowPolicy policy, bool is_replay) {
  return Fnv1a(filter.text) * 64 + static_cast<uint64_t>(filter.kind) * 16 +
         static_cast<uint64_t>(policy) * 2 + (is_replay ? 1 : 0);
}

struct OwedGaps {
  static constexpr uint32_t kAllLanes = (1U << kOverflowPolicies) - 1;

  // Returns true if the lane is owed a gap, but only for the lane's first subscription.
  bool TakeLane(uint32_t lane) {
    const bool is_owed = (lanes >> lane & 1) != 0;
    lanes &= ~(1U << lane);
    return is_owed;
  }
  // With an `id`, a new subscription to the same filter is not mistaken for this one.
  void AddLate(uint64_t key, std::optional<uint32_t> id) { late.insert(id ? With(key, *id) : key); }
  bool TakeLate(uint64_t key, uint32_t id) {
    return late.erase(key) + late.erase(With(key, id)) != 0;
  }
  static uint64_t With(uint64_t key, uint32_t id) { return key * 0x9e3779b97f4a7c15 + id + 1; }

  // A bit mask of the live lanes that have had no subscription since the interruption.
  uint32_t lanes = 0;
  // The subscriptions that the client did not repeat in time after a move.
  absl::flat_hash_set<uint64_t> late{};
  // Set once the metrics have counted the move as late.
  bool is_late_counted = false;
};

}  // namespace belfry::core
