// SPDX-License-Identifier: Apache-2.0
//
// Reading a replay topic's history without a subscription: what Client::Fetch takes and returns.
//
// Threads: Immutable values.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "belfry/error.h"
#include "belfry/message.h"
#include "belfry/position.h"
#include "belfry/start.h"

namespace belfry {

struct FetchOptions {
  // Anything but Resume. Now gives nothing.
  Start start = Start::Earliest();
  // Exclusive; 0: up to where the log ends when the broker is asked.
  uint64_t to_offset = 0;
  // 0: no bound.
  uint32_t max_messages = 0;
  uint64_t max_bytes = 0;
  // The longest wait for what comes next, the connection included.
  std::chrono::milliseconds patience = std::chrono::seconds(10);
};

// Called for each message in order; false ends the fetch.
using FetchVisitor = std::function<bool(const Message&)>;

// Called in place of requested messages that the log no longer has. After a Start at a time, their
// number may be unknown.
using FetchGapVisitor = std::function<void(const Gap&)>;

struct FetchResult {
  // Set if it ended before its end; what was visited before is good, and `next` is where to go on.
  Error error;
  // False: the topic has no log (yet).
  bool found = true;
  uint64_t messages = 0;
  // Where it goes on: after the last message that was visited, and after those behind it that
  // retention has removed.
  std::optional<Position> next;

  bool ok() const { return error.ok(); }
};

}  // namespace belfry
