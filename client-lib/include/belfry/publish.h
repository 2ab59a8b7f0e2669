// SPDX-License-Identifier: Apache-2.0
//
// How a message is published, and what became of it. A result is always delivered, exactly once,
// at the latest when the deadline passes or the client closes; and it never claims more than is
// known.
//
// Threads: Immutable values.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/error.h"
#include "belfry/message.h"

namespace belfry {

// What a result of OK waits for.
enum class AckLevel {
  // Nothing: OK means written to the connection.
  kNone,
  // The broker took it in and handed it to every queue concerned.
  kAccepted,
  // What the topic's durability promises; PublishResult::achieved says what that is: kStored, or
  // kAccepted if the topic is kept in memory or written asynchronously. Replay topics only: others
  // refuse it. When the session is lost, the library sends such a message again in the next one,
  // under the same number, by which the log knows it: it is stored once.
  kStored,
  // A majority of replicas have it. Replay topics in a cluster only.
  kReplicated,
};

// A stable name for logs and JSON, such as "stored".
constexpr const char* ToString(AckLevel level) {
  switch (level) {
    case AckLevel::kNone:
      return "none";
    case AckLevel::kAccepted:
      return "accepted";
    case AckLevel::kStored:
      return "stored";
    case AckLevel::kReplicated:
      return "replicated";
  }
  return "unknown";
}

// How a message is published.
struct PublishOptions {
  // What the result waits for.
  AckLevel ack = AckLevel::kAccepted;
  // Names and values that travel with the message.
  std::vector<std::pair<std::string, std::string>> headers{};
  // For subscriptions that keep the latest message of each (topic, key).
  std::string key{};
  // When it passes: FAILED if the message was certainly never written, UNKNOWN otherwise.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  // Ask for PublishResult::subscribers and nodes; costs a few bytes of answer for each message.
  // They come with the broker's answer, so `ack` is then at least kAccepted.
  bool want_counts = false;
  // Makes the publish safe to repeat for an hour, from any process: see PublishResult::duplicate.
  // 1 to 256 bytes. Requires a persistent topic, and implies at least kStored.
  std::optional<std::string> idempotency_key{};
  // For belfry pub: see the field of this name in broker.proto.
  uint64_t idempotency_occurrence = 0;
  // For belfry restore: see the field of this name in broker.proto.
  std::string restored_idempotency_key{};
};

// The result of a publish.
struct PublishResult {
  // Whether the message was published.
  enum class Kind {
    // At least `achieved` is true.
    kOk,
    // Certainly not published.
    kFailed,
    // Published or not: an answer was lost on the way, or is late. `error` says what happened.
    kUnknown,
  };

  // Whether the message was published.
  Kind kind = Kind::kUnknown;
  // The level that the message has reached.
  AckLevel achieved = AckLevel::kNone;
  // Replay topics. With kConditionFailed: of the value that is there, if there is one.
  std::optional<Position> position{};
  // With want_counts: subscriptions that matched (exact on the broker's node, last known on
  // others).
  uint32_t subscribers = 0;
  // With want_counts: nodes that have such a subscription.
  uint32_t nodes = 0;
  // Set unless OK.
  Error error{};
  // See idempotent().
  bool is_idempotent = false;
  // See duplicate().
  bool is_duplicate = false;

  // True if the kind is kOk.
  bool ok() const { return kind == Kind::kOk; }
  // True if the broker has honoured the idempotency key.
  bool idempotent() const { return is_idempotent; }
  // True if an earlier publish with the same idempotency key has stored the message. The position
  // and the sum are those of that publish.
  bool duplicate() const { return is_duplicate; }
};

// Gets the result of a publish.
using PublishCallback = std::function<void(const PublishResult&)>;

// A stable name for logs and JSON, such as "failed".
constexpr const char* ToString(PublishResult::Kind kind) {
  switch (kind) {
    case PublishResult::Kind::kOk:
      return "ok";
    case PublishResult::Kind::kFailed:
      return "failed";
    case PublishResult::Kind::kUnknown:
      return "unknown";
  }
  return "unknown";
}

// The result of Client::Add.
struct AddResult : PublishResult {
  // What the value is now. Set if OK.
  std::optional<int64_t> sum{};
};

// Gets the result of Client::Add.
using AddCallback = std::function<void(const AddResult&)>;

}  // namespace belfry
