// SPDX-License-Identifier: Apache-2.0
//
// Expresses a change of a key's value as a publish, with the headers belfry-if, belfry-add and
// belfry-ttl that the broker reads.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "belfry/fetch.h"
#include "belfry/publish.h"
#include "belfry/values.h"
#include "common/message_id.h"

namespace belfry::client {

inline PublishOptions ChangeOf(std::string_view key, const PutOptions& put,
                               std::optional<int64_t> add = {}) {
  PublishOptions options;
  // With kStored, the change is resent after a reconnect, and applied only once.
  options.ack = AckLevel::kStored;
  options.key = key;
  options.timeout = put.timeout;
  options.headers = put.headers;
  options.idempotency_key = put.idempotency_key;
  if (put.if_absent) options.headers.emplace_back("belfry-if", "absent");
  if (put.if_value) options.headers.emplace_back("belfry-if", MessageId(*put.if_value));
  // Without a belfry-if header, a topic that is not a key-value store would accept the message.
  if (!put.if_absent && !put.if_value) options.headers.emplace_back("belfry-if", "any");
  if (add) options.headers.emplace_back("belfry-add", std::to_string(*add));
  if (put.ttl.count() != 0) {
    options.headers.emplace_back("belfry-ttl", std::to_string(put.ttl.count()) + "ms");
  }
  return options;
}

// Returns the options of a fetch that reads the value of one key.
inline FetchOptions ValueOf(std::string_view key, std::chrono::milliseconds timeout) {
  return {.start = Start::State(), .timeout = timeout, .keys = {std::string(key)}};
}

// The downcast is safe, because every result that a PublishQueue reports is an AddResult.
inline PublishCallback CallbackOf(AddCallback done) {
  if (!done) return nullptr;
  return [done = std::move(done)](const PublishResult& outcome) {
    done(static_cast<const AddResult&>(outcome));
  };
}

}  // namespace belfry::client
