// SPDX-License-Identifier: Apache-2.0
//
// The state that a log keeps for one idempotency key of one topic.
//
// Threads: values.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/message/position.h"
#include "common/wire/restored_key.h"

namespace belfry::store {

using wire::kIdempotencyWindow;

// The publish that has used the key.
struct FirstPublish {
  // A digest of its payload, message key and increment.
  uint64_t content = 0;
  core::Offset offset = 0;
  // See core::AppendPart::sum.
  std::optional<int64_t> sum{};
  // See core::IdempotencyKey.
  bool is_chosen = false;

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
  // Of an unwritten key: the part of its window that passed before it was restored.
  int64_t age_us = 0;

  bool is_used() const { return state == State::kUnwritten || state == State::kWritten; }
};

// The entries of a core::IdempotencyKey.
struct IdempotencyEntries {
  IdempotencyEntry* own = nullptr;
  const IdempotencyEntry* alias = nullptr;
};

}  // namespace belfry::store
