// SPDX-License-Identifier: Apache-2.0
#include "common/error_code.h"

namespace belfry {
namespace {

struct Entry {
  ErrorCode code;
  std::string_view name;
  std::string_view text;
  bool retryable;
};

constexpr Entry kEntries[] = {
    {ErrorCode::kNone, "NONE", "", false},
    {ErrorCode::kBadTopic, "BAD_TOPIC",
     "the topic is empty, over limits.topic_bytes, begins with '$', or is not UTF-8 without "
     "control characters",
     false},
    {ErrorCode::kBadFilter, "BAD_FILTER",
     "the filter is empty, over limits.topic_bytes, begins with '$', or is malformed: '*' must be "
     "a "
     "whole segment, '>' only the last",
     false},
    {ErrorCode::kPayloadTooLarge, "PAYLOAD_TOO_LARGE",
     "the payload is over limits.payload_bytes, or that of a held value over 16 KiB; send less or "
     "raise the limit",
     false},
    {ErrorCode::kBadHeader, "BAD_HEADER",
     "a header key is empty or not UTF-8 without control characters, key and headers are over 32 "
     "KiB, belfry-if, belfry-add, belfry-ttl, belfry-hold or belfry-lease is malformed, or a "
     "request to a topic with keys names no key",
     false},
    {ErrorCode::kTooManySubscriptions, "TOO_MANY_SUBSCRIPTIONS",
     "the session has limits.subscriptions subscriptions; use wildcards or raise the limit", false},
    {ErrorCode::kSubscriptionIdInUse, "SUBSCRIPTION_ID_IN_USE",
     "the id belongs to a subscription with another filter or policy; unsubscribe it first", false},
    {ErrorCode::kNoReplay, "NO_REPLAY",
     "the topic keeps no messages, or has too few copies for ack=replicated; leave out ack and "
     "from, or change the topic ([[topics]], or belfry topic set)",
     false},
    {ErrorCode::kUnsupportedPolicy, "UNSUPPORTED_POLICY",
     "an overflow policy of a newer release; use one that this release has", false},
    {ErrorCode::kUnsupported, "UNSUPPORTED", "this release does not answer this frame", false},
    {ErrorCode::kNodeMemory, "NODE_MEMORY",
     "the node is near its memory limit; try again later or elsewhere, or raise limits.memory",
     true},
    {ErrorCode::kStoreFull, "STORE_FULL",
     "the disk of the log is nearly full; free space, or reduce retention", true},
    {ErrorCode::kStoreOffline, "STORE_OFFLINE",
     "the node's store is not in service; /readyz says why", true},
    {ErrorCode::kStoreBusy, "STORE_BUSY",
     "the log cannot accept the message now, because its queue is full (publish slower, or use a "
     "faster disk) or because it was just deleted; publish again",
     true},
    {ErrorCode::kStoreDamaged, "STORE_DAMAGED",
     "part of the topic's log is damaged on disk; read from a later offset, or with skip_damaged",
     false},
    {ErrorCode::kSequenceTooOld, "SEQUENCE_TOO_OLD",
     "the log no longer knows whether it has this sequence of the producer; read the topic to see",
     false},
    {ErrorCode::kBadStart, "BAD_START",
     "this start cannot be used with this filter: an offset, a resume of one topic, and keys need "
     "a "
     "literal filter",
     false},
    {ErrorCode::kBadPosition, "BAD_POSITION",
     "the position is beyond the end of the topic's log, so it belongs to another log; belfry "
     "topic show has the valid ones",
     false},
    {ErrorCode::kOwnerAway, "OWNER_AWAY",
     "the node that keeps the topic's log, or a majority of the nodes with copies of it, cannot be "
     "reached; the broker keeps trying, and belfry status says why",
     true},
    {ErrorCode::kOwnerLost, "OWNER_LOST",
     "the node that keeps the topic's log was lost before it answered, so the message may be there "
     "or not; read the topic to see",
     false},
    {ErrorCode::kShuttingDown, "SHUTTING_DOWN", "the node is stopping; connect to another", true},
    {ErrorCode::kHeartbeatTimeout, "HEARTBEAT_TIMEOUT",
     "the client was silent for three heartbeat intervals; connect again", true},
    {ErrorCode::kProtocolError, "PROTOCOL_ERROR",
     "the client sent a frame that the protocol does not allow here", false},
    {ErrorCode::kVersionMismatch, "VERSION_MISMATCH",
     "client and broker have no protocol version in common; upgrade the older one", false},
    {ErrorCode::kHelloTimeout, "HELLO_TIMEOUT",
     "no Hello came within session.hello_timeout; send it first", true},
    {ErrorCode::kSlowSubscriber, "SLOW_SUBSCRIBER",
     "a queue with the overflow policy disconnect was full; read faster, or choose another policy",
     true},
    {ErrorCode::kTakenOver, "TAKEN_OVER",
     "a newer process, or a newer connection, with this client_id has taken its place", false},
    {ErrorCode::kStaleIncarnation, "STALE_INCARNATION",
     "a newer process with this client_id has a session; give each process its own", false},
    {ErrorCode::kKicked, "KICKED", "an operator ended the session; connect again", true},
    {ErrorCode::kSessionMoved, "SESSION_MOVED",
     "the session continues over a newer connection of the same client", false},
    {ErrorCode::kNodeJoining, "NODE_JOINING",
     "the node waits for its cluster, or is refused by it (belfry wait says which); connect to "
     "another, or again",
     true},
    {ErrorCode::kNodeDrained, "NODE_DRAINED",
     "an operator has taken the node out of service; connect to another", true},
    {ErrorCode::kUnauthenticated, "UNAUTHENTICATED",
     "the broker does not know this user, or the password or token is wrong or has expired", false},
    {ErrorCode::kLoginEnded, "LOGIN_ENDED", "the token of this session has expired; log in again",
     true},
    {ErrorCode::kPermissionDenied, "PERMISSION_DENIED",
     "the user may not do this with this topic; belfry can shows the rule that decides", false},
    {ErrorCode::kRateLimited, "RATE_LIMITED",
     "the user has reached one of its limits (belfry whoami shows them); try again later", true},
    {ErrorCode::kNoKeys, "NO_KEYS",
     "the topic keeps no values; set how many keys may have one (keys in [[topics]], or belfry "
     "topic set --keys)",
     false},
    {ErrorCode::kConditionFailed, "CONDITION_FAILED",
     "the key has another value than the publisher expected; read it, and decide again", false},
    {ErrorCode::kTooManyKeys, "TOO_MANY_KEYS",
     "as many keys of the topic have values as its setting keys allows, or the key has 100 "
     "holders; remove some, or raise it",
     false},
    {ErrorCode::kNotANumber, "NOT_A_NUMBER",
     "the value of the key is not a whole number, or the sum is out of range, so nothing was added",
     false},
    {ErrorCode::kLaneHalfFull, "LANE_HALF_FULL",
     "a lane's queue is half full; read faster, or messages will be lost", false},
    {ErrorCode::kBadGroup, "BAD_GROUP",
     "the name, the filter or a setting does not fit the group; correct it", false},
    {ErrorCode::kNoGroup, "NO_GROUP", "there is no such group; belfry groups lists them", false},
    {ErrorCode::kGroupUnavailable, "GROUP_UNAVAILABLE",
     "the node that runs the group does not answer, or cannot store its state; try again, and "
     "check belfry status",
     true},
    {ErrorCode::kClientClosed, "CLIENT_CLOSED", "the client was closed", false},
    {ErrorCode::kTimeout, "TIMEOUT", "no outcome arrived in time", true},
    {ErrorCode::kInFlightFull, "IN_FLIGHT_FULL",
     "too much is waiting for outcomes; publish slower or raise publish_in_flight_bytes_max", true},
    {ErrorCode::kConnectionLost, "CONNECTION_LOST",
     "the connection broke after the message was sent and before its outcome arrived", true},
    {ErrorCode::kInvalidOption, "INVALID_OPTION", "an option has a value that is not allowed",
     false},
    {ErrorCode::kHandlerThrew, "HANDLER_THREW",
     "a handler or callback of the application threw an exception; catch it there", false},
    {ErrorCode::kPositionStore, "POSITION_STORE",
     "the positions of a named subscription cannot be read or written", true},
    {ErrorCode::kResumeTooLarge, "RESUME_TOO_LARGE",
     "the positions of all topics of a subscription do not fit into one frame; split its filter, "
     "or raise limits.frame_bytes",
     false},
    {ErrorCode::kNobodyThere, "NOBODY_THERE",
     "no client subscribes to the topic of the request, or holds its key; start one that serves it",
     true},
    {ErrorCode::kRequestFailed, "REQUEST_FAILED",
     "the handler of the request has failed; the text is that of its error", false},
    {ErrorCode::kLeaseLost, "LEASE_LOST",
     "another client may have the lease now; stop the work that it protects", true},
};

const Entry& Find(ErrorCode code) {
  for (const Entry& entry : kEntries) {
    if (entry.code == code) return entry;
  }
  static constexpr Entry kUnknown = {ErrorCode::kNone, "UNKNOWN_CODE",
                                     "a code of a newer release; see its docs/reference/errors.md", false};
  return kUnknown;
}

}  // namespace

std::string_view ErrorCodeName(ErrorCode code) { return Find(code).name; }
std::string_view ErrorCodeText(ErrorCode code) { return Find(code).text; }
bool IsRetryable(ErrorCode code) { return Find(code).retryable; }

}  // namespace belfry
