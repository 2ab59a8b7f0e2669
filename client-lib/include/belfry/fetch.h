// SPDX-License-Identifier: Apache-2.0
//
// Reading a replay topic's history without a subscription: what Client::Fetch and
// Client::FetchAsync take and return.
//
// Threads: Immutable values.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "belfry/error.h"
#include "belfry/message.h"
#include "belfry/position.h"
#include "belfry/start.h"

namespace belfry {

// Called in place of requested messages that the log no longer has. After a Start at a time, their
// number may be unknown.
using FetchGapVisitor = std::function<void(const Gap&)>;

// Which messages a fetch reads.
struct FetchOptions {
  // Anything but Resume. Now gives nothing.
  Start start = Start::Earliest();
  // Exclusive; 0: up to where the log ends when the broker is asked.
  uint64_t to_offset = 0;
  // The most messages to read; 0: no limit.
  uint32_t max_messages = 0;
  // The most bytes to read; 0: no limit.
  uint64_t max_bytes = 0;
  // The longest wait for what comes next, the connection included.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  // Only messages with one of these keys; empty: all messages.
  std::vector<std::string> keys{};
  // Only messages before this position. With Start::LastMatching, this pages backwards.
  std::optional<Position> before{};
  // Gets each gap, in order with the messages. An asynchronous fetch calls it just before its
  // callback, on the same thread. With a future, that is a thread of the library: do not block.
  FetchGapVisitor on_gap{};
};

// Called for each message in order; false ends the fetch.
using FetchVisitor = std::function<bool(const Message&)>;

// How a fetch ended.
struct FetchResult {
  // Set if it ended before its end; what was visited before is good, and `next` is where to go on.
  Error error{};
  // False: the topic has no log (yet).
  bool found = true;
  // How many messages were visited.
  uint64_t messages = 0;
  // Where it goes on: after the last message that was visited, and after those behind it that
  // retention has removed.
  std::optional<Position> next{};

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// What Client::FetchAsync has read.
struct History {
  // Set if the fetch ended early; `messages` is still good, and `next` is where to go on.
  Error error{};
  // False: the topic has no log (yet).
  bool found = true;
  // Oldest first.
  std::vector<Message> messages{};
  // Requested messages that the log no longer has.
  std::vector<Gap> gaps{};
  // As FetchResult::next.
  std::optional<Position> next{};

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// Gets the result of Client::FetchAsync.
using HistoryCallback = std::function<void(const History&)>;

// Ends an operation with kCancelled, unless it has ended already. Thread-safe.
using CancelFunction = std::function<void()>;

}  // namespace belfry
