// SPDX-License-Identifier: Apache-2.0
//
// The complete catalogue of Error.code on the wire. Numbers are never reused: 1–99 come from the
// broker, 100–199 from the client library. In the enum, the words before a comment's colon name the
// table of docs/reference/errors.md that lists the codes below it.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <string_view>

namespace belfry {

enum class ErrorCode : uint32_t {
  kNone = 0,
  // Operation errors: one operation was rejected.
  kBadTopic = 1,
  kBadFilter = 2,
  kPayloadTooLarge = 3,
  kBadHeader = 4,
  kTooManySubscriptions = 5,
  kSubscriptionIdInUse = 6,
  kNoReplay = 7,
  kUnsupportedPolicy = 8,
  kUnsupported = 9,
  kNodeMemory = 10,
  // Operation errors: replay topics.
  kStoreFull = 11,
  kStoreOffline = 12,
  kStoreBusy = 13,
  kStoreDamaged = 14,
  kSequenceTooOld = 15,
  kBadStart = 16,
  kBadPosition = 17,
  kOwnerAway = 18,
  kOwnerLost = 19,
  // Session errors: the session ends.
  kShuttingDown = 20,
  kHeartbeatTimeout = 21,
  kProtocolError = 22,
  kVersionMismatch = 23,
  kHelloTimeout = 24,
  kSlowSubscriber = 25,
  kTakenOver = 26,
  kStaleIncarnation = 27,
  kKicked = 28,
  kSessionMoved = 29,
  kNodeJoining = 30,
  kNodeDrained = 31,
  kUnauthenticated = 32,
  kLoginEnded = 33,
  // Operation errors: permissions and rate limits.
  kPermissionDenied = 34,
  kRateLimited = 35,
  // Operation errors: key-value writes. The message was not stored.
  kNoKeys = 36,
  kConditionFailed = 37,
  kTooManyKeys = 38,
  kNotANumber = 39,
  // Notices: nothing was rejected and nothing ends.
  kLaneHalfFull = 40,
  // Operation errors: consumer groups.
  kBadGroup = 41,
  kNoGroup = 42,
  kGroupUnavailable = 43,
  // Operation errors: idempotency keys. The message was not stored.
  kIdempotencyKeyReused = 44,
  kNoIdempotency = 45,
  kBadIdempotencyKey = 46,
  // Operation errors: replay topics.
  kLogNotServed = 47,
  // Client errors: raised by the client library.
  kClientClosed = 100,
  kTimeout = 101,
  kInFlightFull = 102,
  kConnectionLost = 103,
  kInvalidOption = 104,
  kHandlerThrew = 105,
  kPositionStore = 106,
  kResumeTooLarge = 107,
  kNobodyThere = 108,
  kRequestFailed = 109,
  kLeaseLost = 110,
  kCancelled = 111,
};

// As listed in docs/reference/errors.md, for instance "BAD_TOPIC".
std::string_view ErrorCodeName(ErrorCode code);
// One sentence: what is wrong and what to do.
std::string_view ErrorCodeText(ErrorCode code);
// True: the same operation may succeed later.
bool IsRetryable(ErrorCode code);

}  // namespace belfry
