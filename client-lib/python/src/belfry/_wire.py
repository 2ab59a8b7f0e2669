# SPDX-License-Identifier: Apache-2.0
"""Field numbers of the messages in proto/belfry/v1."""


class ClientFrame:
    hello, subscribe, unsubscribe, publish, ack = 1, 2, 3, 4, 5
    ping, auth, goodbye = 6, 7, 8


class ServerFrame:
    welcome, subscribed, attached, deliver, gap = 1, 2, 3, 4, 5
    published, heartbeat, go_away, notice = 6, 7, 8, 9


class Hello:
    min_version, max_version, client_id, incarnation, resume_token = 1, 2, 3, 4, 5
    received_through, library, library_version = 6, 8, 9


class Welcome:
    resume_token, resumed, publishes_through, limits, heartbeat_ms = 4, 5, 6, 7, 8
    endpoints, endpoint, login_ends_ms, user, partitioned, fallbacks = 10, 11, 12, 13, 14, 15
    idempotency_keys = 16


class Limits:
    payload_bytes, frame_bytes = 1, 4


class Ack:
    frames_through = 1


class Ping:
    nonce, frames_through, topics, queued, dropped = 1, 2, 3, 4, 5


class Auth:
    token = 1


class Goodbye:
    reason = 1


class Heartbeat:
    nonce, endpoints, login_ends_ms, partitioned, unreachable, fallbacks = 1, 3, 4, 5, 6, 7


class GoAway:
    reason, after_ms, targets = 1, 2, 3


class Notice:
    error = 1


class Error:
    code, text, retryable = 1, 2, 3


class SubscribeBatch:
    subscriptions = 1


class UnsubscribeBatch:
    ids = 1


class Subscribe:
    id, filter, overflow, start, keys = 1, 2, 3, 4, 5
    without_keys = 6


class Filter:
    kind, text = 1, 2


class Start:
    now, earliest, last_n, offset, time_unix_us = 1, 2, 3, 4, 5
    resume, age_us, skip_damaged, state, last_matching = 6, 7, 8, 9, 10
    caught_up, checkpoints = 11, 12


class Resume:
    topics, others_from_earliest, others_after, state = 1, 2, 3, 4


class TopicPosition:
    topic, next = 1, 2


class Position:
    epoch, offset = 1, 2


class StorePosition:
    store, sequence = 1, 2


class SubscribeResults:
    results = 1


class SubscribeResult:
    id, verdict, lane, error, as_of = 1, 2, 3, 4, 5
    live_too, nothing_left_out, topics_with_values = 6, 7, 8


class TopicAttached:
    lane, topic, next, floor, verdict = 1, 2, 3, 4, 5
    head, passed, values_sent, caught_up, checkpoint = 6, 7, 8, 9, 10


class Checkpoint:
    as_of, forgotten = 1, 2


class Gap:
    lane, cause, topics, count, count_known, subscriptions = 1, 2, 3, 4, 5, 6


class TopicGap:
    topic, count, epoch, from_offset, to_offset = 1, 2, 3, 4, 5


class Deliver:
    lane, messages, runs = 1, 2, 3


class MessageBatch:
    messages, runs, gap, values = 1, 2, 3, 4


class Message:
    topic, payload, headers, key, time_unix_us = 1, 2, 3, 4, 5
    publisher = 6


class Header:
    key, value = 1, 2


class Run:
    epoch, base_offset, count, first_index = 2, 3, 4, 5


class PublishBatch:
    producer_id, first_sequence, abandoned_through = 1, 2, 4


class Publish:
    topic, headers, key, ack, want_outcome, idempotency_key = 1, 3, 4, 5, 6, 7


class PublishResults:
    ok_through, outcomes = 2, 3


class PublishOutcome:
    sequence, outcome, achieved, position, subscribers = 1, 2, 3, 4, 5
    nodes, error, count, sum, idempotent, duplicate = 6, 7, 8, 9, 10, 11


class FetchRequest:
    topic, from_, to_offset, max_messages, keys = 1, 2, 3, 4, 6
    count_values, before = 7, 8


class SetTopicRequest:
    topic, settings, wildcard, glob = 1, 2, 3, 7


class TopicSettings:
    replay, durability, retain_age_ms, retain_bytes, retain_messages = 1, 2, 3, 4, 5
    replicas, keys = 6, 7


class GroupRequest:
    kind, group, mailbox, filter, settings = 1, 2, 3, 4, 5
    start, worker, parallel, window, held = 6, 7, 8, 9, 10
    done, failed, clock_ms, returned, extend = 11, 12, 13, 14, 15
    acknowledges_gaps, inventory = 18, 19


class Inventory:
    held, done, failed = 1, 2, 3


class Failure:
    id, reason = 1, 2


class Extension:
    id, ms = 1, 2


class GroupSettings:
    deadline_ms, tries, backoff_ms, dead_letter, order_by_key = 1, 2, 3, 4, 5
    expire_after_ms = 6


class GroupStart:
    now, time_unix_us, age_us = 1, 2, 3


class GroupReply:
    error_code, error_text, deadline_ms, deliveries, gaps = 1, 2, 3, 4, 5
    clock_ms, give_back, gaps_receipt, voided = 8, 9, 12, 13


class GroupDelivery:
    id, tries, epoch, offset, message = 1, 2, 3, 4, 5
    waited_ms = 6
