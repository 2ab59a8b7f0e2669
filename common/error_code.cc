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

// `./dev docs` writes docs/reference/errors.md from this table. The comment above an entry has the
// details that the page adds to its text.
constexpr Entry kEntries[] = {
    {ErrorCode::kNone, "NONE", "", false},
    // Use a different name.
    {ErrorCode::kBadTopic, "BAD_TOPIC",
     "the topic is empty, exceeds limits.topic_bytes, starts with '$', or is not UTF-8 without "
     "control characters",
     false},
    // Also returned if the filter has an unknown kind, contains control characters or is not UTF-8.
    // Correct the filter.
    {ErrorCode::kBadFilter, "BAD_FILTER",
     "the filter is empty, exceeds limits.topic_bytes, starts with '$', or is malformed: '*' must "
     "be a whole segment, and '>' the last segment",
     false},
    // The 16 KiB limit applies to the data of a presence member or a lease.
    {ErrorCode::kPayloadTooLarge, "PAYLOAD_TOO_LARGE",
     "the payload exceeds limits.payload_bytes, or 16 KiB for an ephemeral key; send less or raise "
     "the limit",
     false},
    // Correct the headers. proto/belfry/v1/broker.proto defines the `belfry-` headers, and
    // docs/use/request-reply.md explains keyed requests.
    {ErrorCode::kBadHeader, "BAD_HEADER",
     "a header name is empty or not UTF-8 without control characters, the key and headers exceed "
     "32 KiB, belfry-if, belfry-add, belfry-ttl, belfry-hold, belfry-lease or belfry-renew is "
     "malformed, or a request to a key-value topic has no key",
     false},
    {ErrorCode::kTooManySubscriptions, "TOO_MANY_SUBSCRIPTIONS",
     "the session has reached limits.subscriptions; use wildcards or raise the limit", false},
    {ErrorCode::kSubscriptionIdInUse, "SUBSCRIPTION_ID_IN_USE",
     "the id belongs to a subscription with a different filter or policy; unsubscribe it first",
     false},
    // A start position and the acknowledgement STORED require a replay topic. REPLICATED requires a
    // persistent topic with 3 or 5 replicas.
    {ErrorCode::kNoReplay, "NO_REPLAY",
     "the topic is not a replay topic, or has too few replicas for ack=replicated; leave out ack "
     "and from, or change the topic's settings ([[topics]] or belfry topic set)",
     false},
    // The policy comes from a newer release. This release has four: DROP_OLDEST, DROP_NEWEST,
    // CONFLATE and DISCONNECT.
    {ErrorCode::kUnsupportedPolicy, "UNSUPPORTED_POLICY",
     "this broker does not support the overflow policy; choose another policy or upgrade the "
     "broker",
     false},
    {ErrorCode::kUnsupported, "UNSUPPORTED",
     "this broker does not support the frame; upgrade the broker", false},
    // See docs/use/slow-consumers.md.
    {ErrorCode::kNodeMemory, "NODE_MEMORY",
     "the node is near its memory limit; retry later or on another node, or raise limits.memory",
     true},
    // The disk has less than store.free_min (or 5%) free. Only publishes to persistent topics are
    // affected.
    {ErrorCode::kStoreFull, "STORE_FULL",
     "the disk is nearly full; free up space or reduce retention", true},
    // The store has failed or cannot be opened, or a topic is being replicated and the only node
    // that has it is unavailable. Repair the disk and restart, or use another node.
    {ErrorCode::kStoreOffline, "STORE_OFFLINE",
     "the node's store is offline; see /readyz for the reason", true},
    // The queue limits are store.queue_bytes waiting for the disk, 64 MiB waiting for delivery from
    // in-memory topics, and 64 MiB in flight to topics that another node leads. After a deletion,
    // the next publish starts a new log.
    {ErrorCode::kStoreBusy, "STORE_BUSY",
     "the log cannot accept the message because its queue is full or it was just deleted; retry, "
     "and if this persists, publish more slowly or use a faster disk",
     true},
    // The broker logs the topic and offset. Skip the corrupt part with `--skip-damaged`
    // (`Start::SkipDamaged()`, `Start.skip_damaged`), or restore from a backup
    // (docs/operate/backup.md).
    {ErrorCode::kStoreDamaged, "STORE_DAMAGED",
     "part of the topic's log is corrupt on disk; read from a later offset, or set skip_damaged",
     false},
    // The log no longer remembers this sequence of the producer. Also: the publish was delayed
    // while the log moved, and a later one is already stored.
    {ErrorCode::kSequenceTooOld, "SEQUENCE_TOO_OLD",
     "the retry is too old for the log to deduplicate; read the topic to check whether the message "
     "was stored",
     false},
    // Use a different start, or a literal filter.
    {ErrorCode::kBadStart, "BAD_START",
     "this start cannot be used with this filter: an offset, a single-topic resume and keys "
     "require a literal filter",
     false},
    // Discard the position and start over.
    {ErrorCode::kBadPosition, "BAD_POSITION",
     "the position is beyond the end of the topic's log, so it belongs to a different log; belfry "
     "topic show lists the valid offsets",
     false},
    // The leader is unavailable, or quorum is lost. `belfry topic show` names the leader.
    // Subscriptions wait for it; retry publishes later.
    {ErrorCode::kOwnerAway, "OWNER_AWAY",
     "the topic's leader, or a quorum of its replicas, cannot be reached; the broker keeps trying, "
     "and belfry status shows the reason",
     true},
    {ErrorCode::kOwnerLost, "OWNER_LOST",
     "the topic's leader became unavailable before it responded, or this node has no link to the "
     "storage nodes (see belfry status); read the topic to check whether the message was stored",
     false},
    // You can also reconnect after the node restarts.
    {ErrorCode::kShuttingDown, "SHUTTING_DOWN",
     "the node is shutting down; connect to another node", true},
    {ErrorCode::kHeartbeatTimeout, "HEARTBEAT_TIMEOUT",
     "the client sent nothing for three heartbeat intervals; reconnect", true},
    // The error text names the frame. Fix the client.
    {ErrorCode::kProtocolError, "PROTOCOL_ERROR",
     "the client sent a frame that the protocol does not allow here", false},
    {ErrorCode::kVersionMismatch, "VERSION_MISMATCH",
     "the client and the broker have no protocol version in common; upgrade the older one", false},
    {ErrorCode::kHelloTimeout, "HELLO_TIMEOUT",
     "no Hello arrived within session.hello_timeout; send Hello first", true},
    // In a client library, this can also be a subscription's local queue. Then only that
    // subscription ends.
    {ErrorCode::kSlowSubscriber, "SLOW_SUBSCRIBER",
     "a queue with the overflow policy disconnect is full; read faster or choose another policy",
     true},
    // Also sent if the same process reconnects without resuming. Unless the takeover was intended,
    // give each process a unique name.
    {ErrorCode::kTakenOver, "TAKEN_OVER",
     "a newer process or connection with this client_id has taken over the session", false},
    // The newer session can be connected or parked. If the client has just started, the library
    // assumes that its clock was set back, and reconnects as the newer process.
    {ErrorCode::kStaleIncarnation, "STALE_INCARNATION",
     "a newer process with this client_id has a session; give each process a unique client_id",
     false},
    {ErrorCode::kKicked, "KICKED", "an operator ended the session; reconnect", true},
    // Do nothing if you are using the newer connection. Otherwise, reconnect.
    {ErrorCode::kSessionMoved, "SESSION_MOVED",
     "the same client has resumed the session on a newer connection", false},
    // A starting node waits for its peers (cluster.join_timeout) and for its first replicas.
    // `/readyz` also shows the reason. Plain calls fail with the same code.
    {ErrorCode::kNodeJoining, "NODE_JOINING",
     "the node is waiting for its cluster, or was rejected by it (belfry wait shows which); retry, "
     "or connect to another node",
     true},
    // After `belfry node drain`, the node asks sessions to leave with this reason, and plain calls
    // other than gRPC reads fail with it. The rejection names the other nodes, and the client
    // libraries move automatically.
    {ErrorCode::kNodeDrained, "NODE_DRAINED",
     "an operator has taken the node out of service; connect to another node", true},
    // Also returned if the broker has users and the client sent no credentials. Plain calls fail
    // with the same code. Correct the user, password or token.
    {ErrorCode::kUnauthenticated, "UNAUTHENTICATED",
     "the user is unknown, or the password or token is wrong or has expired", false},
    // No `Auth` frame refreshed the token in time. The client libraries log in again automatically.
    {ErrorCode::kLoginEnded, "LOGIN_ENDED", "the session's token has expired; log in again", true},
    // The error text names the permission and the topic. Ask your operator to grant it.
    {ErrorCode::kPermissionDenied, "PERMISSION_DENIED",
     "the user does not have this permission on this topic; belfry can shows the deciding rule",
     false},
    // Reduce your rate before you retry.
    {ErrorCode::kRateLimited, "RATE_LIMITED",
     "the user has reached a limit (belfry whoami shows the limits); retry later", true},
    // The topic's `keys` setting is 0. To change it, run `belfry topic set TOPIC --keys 1000`, for
    // example.
    {ErrorCode::kNoKeys, "NO_KEYS",
     "the topic is not a key-value store; set its maximum number of keys (keys in [[topics]], or "
     "belfry topic set --keys)",
     false},
    // The entry has changed, or exists although you required it to be absent. The publish result
    // has the position of the current entry.
    {ErrorCode::kConditionFailed, "CONDITION_FAILED",
     "the key's entry does not match the condition; read the entry and try again", false},
    // At most 100 clients can join as the same presence member.
    {ErrorCode::kTooManyKeys, "TOO_MANY_KEYS",
     "the topic has reached its maximum number of keys, or the key has 100 holders; delete entries "
     "or raise the keys setting",
     false},
    // Put an integer first.
    {ErrorCode::kNotANumber, "NOT_A_NUMBER",
     "the entry's value is not an integer, or the sum is out of range; nothing was added", false},
    // The lane has reached half of its byte, message or age limit (slow.*).
    {ErrorCode::kLaneHalfFull, "LANE_HALF_FULL",
     "a lane's queue is half full; read faster, or messages will be lost", false},
    // Also returned if the group exists with a different filter. The error text says what to
    // change. See docs/use/consumer-groups.md.
    {ErrorCode::kBadGroup, "BAD_GROUP",
     "the consumer group's name, filter or settings are invalid; correct the request", false},
    {ErrorCode::kNoGroup, "NO_GROUP",
     "there is no such consumer group; belfry groups lists the existing groups", false},
    // Workers retry automatically.
    {ErrorCode::kGroupUnavailable, "GROUP_UNAVAILABLE",
     "the node that runs the consumer group is unresponsive, or cannot read or write the group's "
     "state; retry, and check belfry status",
     true},
    // Within an hour, the same user has stored another payload, message key or increment in this
    // topic with this idempotency key.
    {ErrorCode::kIdempotencyKeyReused, "IDEMPOTENCY_KEY_REUSED",
     "the idempotency key was already used for a different message; use one key per message",
     false},
    // Live and in-memory topics would forget the key in a failover.
    {ErrorCode::kNoIdempotency, "NO_IDEMPOTENCY",
     "idempotency keys require a persistent topic; omit the key, or run belfry topic set TOPIC "
     "--replay disk",
     false},
    {ErrorCode::kBadIdempotencyKey, "BAD_IDEMPOTENCY_KEY",
     "the idempotency key is empty or exceeds 256 bytes; use a shorter key, or its hash", false},
    // The node started with a `[[topics]]` table missing or mistyped. The log is intact.
    {ErrorCode::kLogNotServed, "LOG_NOT_SERVED",
     "the topic has a log on disk, but no rule makes it persistent; restore its [[topics]] table, "
     "or delete the log with belfry topic delete",
     false},
    // A publish is FAILED if it was never sent, and UNKNOWN otherwise.
    {ErrorCode::kClientClosed, "CLIENT_CLOSED", "the client was closed", false},
    // A publish is FAILED if it was never sent, and UNKNOWN otherwise.
    {ErrorCode::kTimeout, "TIMEOUT", "no result arrived in time", true},
    {ErrorCode::kInFlightFull, "IN_FLIGHT_FULL",
     "too many publishes are in flight; publish more slowly or raise publish_in_flight_bytes_max",
     true},
    // The session could not be resumed, so the publish is UNKNOWN.
    {ErrorCode::kConnectionLost, "CONNECTION_LOST",
     "the connection broke after the message was sent and before its result arrived", true},
    // The error text names the option.
    {ErrorCode::kInvalidOption, "INVALID_OPTION", "an option has an invalid value", false},
    // Reported to `on_notice`. If a `Login` threw, it is also the reason in `on_state`.
    {ErrorCode::kHandlerThrew, "HANDLER_THREW",
     "an application handler or callback threw an exception; catch it in the handler", false},
    // If they cannot be read, the subscription is rejected: repair or restore the file or entry
    // that the error text names. If they cannot be saved, `on_notice` reports it and the library
    // retries. Not retryable if the file or entry is corrupt, or if the broker's rejection is
    // permanent.
    {ErrorCode::kPositionStore, "POSITION_STORE",
     "the positions of a named subscription cannot be read or written", true},
    // The replay subscription has positions in too many topics, and ends. Each topic takes about 20
    // bytes plus its name.
    {ErrorCode::kResumeTooLarge, "RESUME_TOO_LARGE",
     "the subscription's positions do not fit into one frame; split its filter or raise "
     "limits.frame_bytes",
     false},
    // See docs/use/request-reply.md.
    {ErrorCode::kNobodyThere, "NOBODY_THERE",
     "no client subscribes to the request's topic or holds its key; start a responder", true},
    // The error text is the handler's error.
    {ErrorCode::kRequestFailed, "REQUEST_FAILED", "the request handler failed", false},
    // See docs/use/presence.md.
    {ErrorCode::kLeaseLost, "LEASE_LOST",
     "another client may now hold the lease; stop the work that it protects", true},
    // C++ only. A cancelled publish or request may still take effect.
    {ErrorCode::kCancelled, "CANCELLED", "the application cancelled the operation", false},
};

const Entry& Find(ErrorCode code) {
  for (const Entry& entry : kEntries) {
    if (entry.code == code) return entry;
  }
  static constexpr Entry kUnknown = {
      ErrorCode::kNone, "UNKNOWN_CODE",
      "an error code from a newer release; see that release's docs/reference/errors.md", false};
  return kUnknown;
}

}  // namespace

std::string_view ErrorCodeName(ErrorCode code) { return Find(code).name; }
std::string_view ErrorCodeText(ErrorCode code) { return Find(code).text; }
bool IsRetryable(ErrorCode code) { return Find(code).retryable; }

}  // namespace belfry
