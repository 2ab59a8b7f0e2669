// SPDX-License-Identifier: Apache-2.0
//
// The structs of options as programs that were built with 0.1 to 0.5 pass them, before they had an
// OptionsLayout. This file never changes.
//
// Threads: Immutable values.
#pragma once

#include "belfry/client.h"

namespace belfry::released {

struct ClientOptions {
  std::vector<std::string> endpoints;
  std::string client_id;
  TlsOptions tls;
  std::function<void(const StateChange&)> on_state;
  std::function<void(const Error&)> on_notice;
  std::shared_ptr<Executor> executor;
  int handler_threads;
  EventLoop event_loop;
  size_t publish_in_flight_bytes_max;
  WhenFull publish_when_full;
  Compression compression;
  std::function<void()> on_publish_room;
  size_t subscription_queue_messages_max;
  size_t subscription_queue_bytes_max;
  std::shared_ptr<PositionStore> position_store;
  std::chrono::milliseconds position_save_interval;
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds reconnect_backoff_min;
  std::chrono::milliseconds reconnect_backoff_max;

  belfry::ClientOptions Current() const {
    return {.endpoints = endpoints,
            .client_id = client_id,
            .tls = tls,
            .on_state = on_state,
            .on_notice = on_notice,
            .executor = executor,
            .handler_threads = handler_threads,
            .event_loop = event_loop,
            .publish_in_flight_bytes_max = publish_in_flight_bytes_max,
            .publish_when_full = publish_when_full,
            .compression = compression,
            .on_publish_room = on_publish_room,
            .subscription_queue_messages_max = subscription_queue_messages_max,
            .subscription_queue_bytes_max = subscription_queue_bytes_max,
            .position_store = position_store,
            .position_save_interval = position_save_interval,
            .connect_timeout = connect_timeout,
            .reconnect_backoff_min = reconnect_backoff_min,
            .reconnect_backoff_max = reconnect_backoff_max};
  }
};

struct SubscribeOptions {
  std::function<void(const Gap&)> on_gap;
  std::function<void()> on_confirmed;
  std::function<void(const Error&)> on_refused;
  OverflowPolicy overflow;
  int concurrency;
  size_t queue_messages_max;
  size_t queue_bytes_max;
  std::optional<Start> start;
  std::function<void(Verdict)> on_verdict;
  std::function<void(const TopicAttached&)> on_attached;
  std::string name;

  belfry::SubscribeOptions Current() const {
    return {.on_gap = on_gap,
            .on_confirmed = on_confirmed,
            .on_refused = on_refused,
            .overflow = overflow,
            .concurrency = concurrency,
            .queue_messages_max = queue_messages_max,
            .queue_bytes_max = queue_bytes_max,
            .start = start,
            .on_verdict = on_verdict,
            .on_attached = on_attached,
            .name = name};
  }
};

struct PublishOptions {
  AckLevel ack;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string key;
  std::chrono::milliseconds timeout;
  bool want_counts;

  belfry::PublishOptions Current() const {
    return {
        .ack = ack, .headers = headers, .key = key, .timeout = timeout, .want_counts = want_counts};
  }
};

struct PutOptions {
  bool if_absent;
  std::optional<Position> if_value;
  std::chrono::milliseconds ttl;
  std::vector<std::pair<std::string, std::string>> headers;
  std::chrono::milliseconds timeout;

  belfry::PutOptions Current() const {
    return {.if_absent = if_absent,
            .if_value = if_value,
            .ttl = ttl,
            .headers = headers,
            .timeout = timeout};
  }
};

struct FetchOptions {
  Start start;
  uint64_t to_offset;
  uint32_t max_messages;
  uint64_t max_bytes;
  std::chrono::milliseconds patience;

  belfry::FetchOptions Current() const {
    return {.start = start,
            .to_offset = to_offset,
            .max_messages = max_messages,
            .max_bytes = max_bytes,
            .patience = patience};
  }
};

struct HoldOptions {
  std::chrono::milliseconds leave_after;
  RequestHandler on_request;
  std::function<void(const Error&)> on_refused;

  belfry::HoldOptions Current() const {
    return {.leave_after = leave_after, .on_request = on_request, .on_refused = on_refused};
  }
};

struct RequestOptions {
  std::chrono::milliseconds timeout;
  size_t replies;
  std::optional<std::string> key;
  std::vector<std::pair<std::string, std::string>> headers;

  belfry::RequestOptions Current() const {
    return {.timeout = timeout, .replies = replies, .key = key, .headers = headers};
  }
};

struct TopicOptions {
  std::optional<belfry::TopicOptions::Replay> replay;
  std::optional<belfry::TopicOptions::Durability> durability;
  std::optional<std::chrono::milliseconds> retain_age;
  std::optional<uint64_t> retain_bytes;
  std::optional<uint64_t> retain_messages;
  std::optional<uint32_t> replicas;
  std::optional<uint32_t> keys;

  belfry::TopicOptions Current() const {
    return {.replay = replay,
            .durability = durability,
            .retain_age = retain_age,
            .retain_bytes = retain_bytes,
            .retain_messages = retain_messages,
            .replicas = replicas,
            .keys = keys};
  }
};

// Of 0.5.
struct WorkOptions {
  GroupSettings settings;
  Start start;
  uint32_t parallel;
  std::optional<uint32_t> prefetch;
  std::function<void(const Gap&)> on_gap;
  std::function<void()> on_confirmed;
  std::function<void(const Error&)> on_refused;
  std::optional<uint32_t> concurrency;

  belfry::WorkOptions Current() const {
    return {.settings = settings,
            .start = start,
            .parallel = parallel,
            .prefetch = prefetch,
            .on_gap = on_gap,
            .on_confirmed = on_confirmed,
            .on_refused = on_refused,
            .concurrency = concurrency};
  }
};

// Of 0.3 and 0.4.
struct FirstWorkOptions {
  std::optional<std::chrono::milliseconds> deadline;
  std::optional<uint32_t> tries;
  std::optional<std::chrono::milliseconds> backoff;
  std::optional<std::string> dead_letter;
  std::optional<bool> order_by_key;
  std::optional<std::chrono::milliseconds> expire_after;
  Start start;
  uint32_t parallel;
  std::optional<uint32_t> prefetch;
  std::function<void(const Gap&)> on_gap;
  std::function<void()> on_confirmed;
  std::function<void(const Error&)> on_refused;

  belfry::WorkOptions Current() const {
    return {.settings = {.deadline = deadline,
                         .tries = tries,
                         .backoff = backoff,
                         .dead_letter = dead_letter,
                         .order_by_key = order_by_key,
                         .expire_after = expire_after},
            .start = start,
            .parallel = parallel,
            .prefetch = prefetch,
            .on_gap = on_gap,
            .on_confirmed = on_confirmed,
            .on_refused = on_refused};
  }
};

}  // namespace belfry::released
