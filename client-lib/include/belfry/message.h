// SPDX-License-Identifier: Apache-2.0
//
// A received message, and a Gap: the announcement that some were lost.
//
// A Message is a cheap handle (one reference count) on the bytes as they arrived; its views stay
// valid while any copy of it lives. A kept copy may hold the whole frame it came in (up to 256
// KiB): to keep a small message for long, copy out what you need.
//
// Threads: Immutable; copies may be used from any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/export.h"
#include "belfry/position.h"

namespace belfry {

namespace client {
struct Record;
class LocalSubscription;
class MirrorTable;
class RequestEnvelope;
}  // namespace client

// A received message.
class BELFRY_API Message {
 public:
  // Made by the library.
  explicit Message(std::shared_ptr<const client::Record> record) : record_(std::move(record)) {}

  // The topic that it was published to.
  std::string_view topic() const;
  // The bytes that were published.
  std::string_view payload() const;
  // The key; empty if the publisher gave none.
  std::string_view key() const;
  // Who published it, as the broker authenticated them; empty without authentication.
  std::string_view publisher() const;
  // When the broker took it in.
  std::chrono::system_clock::time_point time() const;
  // Its place in the log. Replay topics only, in live subscriptions too.
  std::optional<Position> position() const;
  // In a consumer group, the number of this delivery attempt. Otherwise 1.
  uint32_t attempt() const;
  // Identifies a stored message for good, also after a restore, so use it as the idempotency key.
  // Empty for a live message.
  std::string uid() const;

  // For a worker of a group: when the group delivers the message again. A long handler should check
  // past_deadline() and return. Otherwise time_point::max().
  std::chrono::steady_clock::time_point deadline() const;
  // Whether the deadline has passed.
  bool past_deadline() const;
  // Sets the deadline to `time` from now: by default the group's deadline, at most 1 day. Has no
  // effect once the deadline has passed.
  void ExtendDeadline(std::optional<std::chrono::milliseconds> time = std::nullopt) const;

  // Calls visit(name, value) for each header, in order.
  void ForEachHeader(
      const std::function<void(std::string_view name, std::string_view value)>& visit) const;
  // The first header of that name.
  std::optional<std::string_view> Header(std::string_view name) const;

 private:
  // Goes from message to message of a frame with one hold on it.
  friend class client::LocalSubscription;
  // Keeps messages without their frames.
  friend class client::MirrorTable;
  // Reads when a request arrived.
  friend class client::RequestEnvelope;
  std::shared_ptr<const client::Record> record_;
};

// Why messages were lost.
enum class GapCause {
  // A queue in the broker was full.
  kOverflow,
  // The session broke and could not be resumed.
  kReconnect,
  // A link between brokers lost messages.
  kPeerLink,
  // Retention removed them before they were read.
  kRetention,
  // The broker shed load to stay within its memory.
  kMemory,
  // The topic's log was deleted, or replaced by a new one.
  kTopicReset,
  // This subscription's handler was too slow: its queue in this process was full, or Client::Drain
  // ran out of time.
  kLocalOverflow,
  // They are damaged on the broker's disk; only with Start::SkipDamaged.
  kDamaged,
  // A newer broker has reported a cause that this library does not know.
  kUnknown,
};

// A stable name for logs and JSON, such as "local_overflow".
constexpr const char* ToString(GapCause cause) {
  switch (cause) {
    case GapCause::kOverflow:
      return "overflow";
    case GapCause::kReconnect:
      return "reconnect";
    case GapCause::kPeerLink:
      return "peer_link";
    case GapCause::kRetention:
      return "retention";
    case GapCause::kMemory:
      return "memory";
    case GapCause::kTopicReset:
      return "topic_reset";
    case GapCause::kLocalOverflow:
      return "local_overflow";
    case GapCause::kDamaged:
      return "damaged";
    case GapCause::kUnknown:
      break;
  }
  return "unknown";
}

// The part of a Gap that concerns one topic.
struct TopicGap {
  // The topic that lost messages.
  std::string topic{};
  // Exact if the Gap's `count` is known; otherwise there may be more.
  uint64_t count = 0;
  // Replay topics: the log that the offsets belong to.
  uint64_t epoch = 0;
  // Replay topics: the first offset that was lost.
  uint64_t from_offset = 0;
  // Replay topics: the offset after the last that was lost.
  uint64_t to_offset = 0;
};

// Messages were lost here, between the message before and the message after.
struct Gap {
  // Why the messages were lost.
  GapCause cause = GapCause::kOverflow;
  // Up to 64 topics with exact counts. Empty: more topics than that, or unknown which.
  std::vector<TopicGap> topics{};
  // All that was lost; empty if unknown. With topics that this subscription's filter does not match
  // left out, the sum of `topics`. Without topics it may count messages of other subscriptions.
  std::optional<uint64_t> count{};
  // The broker's total that it could not take apart: every subscription of this client with the
  // same overflow policy was told the same.
  bool shared = false;
};

}  // namespace belfry
