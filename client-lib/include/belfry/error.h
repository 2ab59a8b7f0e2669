// SPDX-License-Identifier: Apache-2.0
//
// What went wrong, as a value: no exception leaves the library. Codes are those of Belfry's closed
// catalogue (docs/reference/errors.md): 1 to 99 are said by a broker, 100 to 199 by this library.
// A code that is not listed here comes from a newer broker; `text` and `retryable` still tell what
// to do.
//
// Threads: Immutable value.
#pragma once

#include <cstdint>
#include <string>

#include "belfry/export.h"

namespace belfry {

// Why an operation failed, or no error.
struct Error {
  // The codes that this version knows.
  enum Code : uint32_t {
    // No error.
    kNone = 0,
    // The topic is empty, exceeds limits.topic_bytes, starts with '$', or is not UTF-8 without
    // control characters.
    kBadTopic = 1,
    // The filter is empty, exceeds limits.topic_bytes, starts with '$', or is malformed: '*' must
    // be a whole segment, and '>' the last segment.
    kBadFilter = 2,
    // The payload exceeds limits.payload_bytes, or 16 KiB for an ephemeral key.
    kPayloadTooLarge = 3,
    // A header name is empty or not UTF-8 without control characters, the key and headers exceed 32
    // KiB, belfry-if, belfry-add, belfry-ttl, belfry-hold, belfry-lease or belfry-renew is
    // malformed, or a request to a key-value topic has no key.
    kBadHeader = 4,
    // The session has reached limits.subscriptions.
    kTooManySubscriptions = 5,
    // The id belongs to a subscription with a different filter or policy.
    kSubscriptionIdInUse = 6,
    // The topic is not a replay topic, or has too few replicas for ack=replicated.
    kNoReplay = 7,
    // This broker does not support the overflow policy.
    kUnsupportedPolicy = 8,
    // This broker does not support the frame.
    kUnsupported = 9,
    // The node is near its memory limit.
    kNodeMemory = 10,
    // The disk is nearly full.
    kStoreFull = 11,
    // The node's store is offline.
    kStoreOffline = 12,
    // The log cannot accept the message because its queue is full or it was just deleted.
    kStoreBusy = 13,
    // Part of the topic's log is corrupt on disk.
    kStoreDamaged = 14,
    // The retry is too old for the log to deduplicate.
    kSequenceTooOld = 15,
    // This start cannot be used with this filter: an offset, a single-topic resume and keys require
    // a literal filter.
    kBadStart = 16,
    // The position is beyond the end of the topic's log, so it belongs to a different log.
    kBadPosition = 17,
    // The topic's leader, or a quorum of its replicas, cannot be reached.
    kOwnerAway = 18,
    // The topic's leader became unavailable before it responded, or this node has no link to the
    // storage nodes (see belfry status).
    kOwnerLost = 19,
    // The node is shutting down.
    kShuttingDown = 20,
    // The client sent nothing for three heartbeat intervals.
    kHeartbeatTimeout = 21,
    // The client sent a frame that the protocol does not allow here.
    kProtocolError = 22,
    // The client and the broker have no protocol version in common.
    kVersionMismatch = 23,
    // No Hello arrived within session.hello_timeout.
    kHelloTimeout = 24,
    // A queue with the overflow policy disconnect is full.
    kSlowSubscriber = 25,
    // A newer process or connection with this client_id has taken over the session.
    kTakenOver = 26,
    // A newer process with this client_id has a session.
    kStaleIncarnation = 27,
    // An operator ended the session.
    kKicked = 28,
    // The same client has resumed the session on a newer connection.
    kSessionMoved = 29,
    // The node is waiting for its cluster, or was rejected by it (belfry wait shows which).
    kNodeJoining = 30,
    // An operator has taken the node out of service.
    kNodeDrained = 31,
    // The user is unknown, or the password or token is wrong or has expired.
    kUnauthenticated = 32,
    // The session's token has expired.
    kLoginEnded = 33,
    // The user does not have this permission on this topic.
    kPermissionDenied = 34,
    // The user has reached a limit (belfry whoami shows the limits).
    kRateLimited = 35,
    // The topic is not a key-value store.
    kNoKeys = 36,
    // The key's entry does not match the condition.
    kConditionFailed = 37,
    // The topic has reached its maximum number of keys, or the key has 100 holders.
    kTooManyKeys = 38,
    // The entry's value is not an integer, or the sum is out of range.
    kNotANumber = 39,
    // A lane's queue is half full.
    kLaneHalfFull = 40,
    // The consumer group's name, filter or settings are invalid.
    kBadGroup = 41,
    // There is no such consumer group.
    kNoGroup = 42,
    // The node that runs the consumer group is unresponsive, or cannot read or write the group's
    // state.
    kGroupUnavailable = 43,
    // The idempotency key was already used for a different message.
    kIdempotencyKeyReused = 44,
    // Idempotency keys require a persistent topic.
    kNoIdempotency = 45,
    // The idempotency key is empty or exceeds 256 bytes.
    kBadIdempotencyKey = 46,
    // The topic has a log on disk, but no rule of the broker makes it persistent.
    kLogNotServed = 47,
    // The client was closed.
    kClientClosed = 100,
    // No result arrived in time.
    kTimeout = 101,
    // Too many publishes are in flight.
    kInFlightFull = 102,
    // The connection broke after the message was sent and before its result arrived.
    kConnectionLost = 103,
    // An option has an invalid value.
    kInvalidOption = 104,
    // An application handler or callback threw an exception.
    kHandlerThrew = 105,
    // The positions of a named subscription cannot be read or written.
    kPositionStore = 106,
    // The subscription's positions do not fit into one frame.
    kResumeTooLarge = 107,
    // No client subscribes to the request's topic or holds its key.
    kNobodyThere = 108,
    // The request handler failed.
    kRequestFailed = 109,
    // Another client may now hold the lease.
    kLeaseLost = 110,
    // The application cancelled the operation.
    kCancelled = 111,
  };

  // A Code, or the code of a newer broker.
  uint32_t code = kNone;
  // What is wrong and what to do, for people.
  std::string text{};
  // The same operation may succeed later.
  bool retryable = false;
  // How long the broker asks the client to wait before a retry; 0 if it does not say.
  uint32_t retry_after_ms = 0;

  // True if there is no error.
  bool ok() const { return code == kNone; }
  // True if there is an error.
  explicit operator bool() const { return code != kNone; }
};

// The name of a code as the manual spells it, such as "BAD_TOPIC".
BELFRY_API const char* ToString(Error::Code code);
// The name of the error's code, and its text.
BELFRY_API std::string ToString(const Error& error);

}  // namespace belfry
