// SPDX-License-Identifier: Apache-2.0
//
// The state that a log keeps for one idempotency key of one topic.
//
// Threads: values.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "broker/core/message/position.h"

namespace belfry::store {

// How long a key deduplicates after its first publish. A duplicate does not extend the window.
inline constexpr std::chrono::microseconds kIdempotencyWindow = std::chrono::hours(1);

// The publish that has used the key.
struct FirstPublish {
  // A digest of its payload, message key and increment.
  uint64_t content = 0;
  core::Offset offset = 0;
  // See core::AppendPart::sum.
  std::optional<int64_t> sum{};

  bool operator==(const FirstPublish&) const = default;
};

struct IdempotencyEntry {
  enum class State : uint8_t {
    // The key is unknown, or has expired.
    kUnused,
    // PlanAppend has used the key, and its row is still to be written.
    kUnwritten,
    kWritten,
    // The row cannot be read.
    kDamaged,
  };

  State state = State::kUnused;
  FirstPublish first{};

  bool is_used() const { return state == State::kUnwritten || state == State::kWritten; }
};

}  // namespace belfry::store
