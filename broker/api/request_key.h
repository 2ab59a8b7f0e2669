// SPDX-License-Identifier: Apache-2.0
//
// The idempotency key of an HTTP request, and the keys that its messages get from it.
//
// Threads: Confined to its owner. Ownership: the key's text outlives the object.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/message/idempotency_key.h"
#include "common/status.h"
#include "common/wire/message_view.h"

namespace belfry::api {

class RequestKey {
 public:
  // The key of a request that has none.
  RequestKey() = default;
  // See wire::PublishView::idempotency_optional.
  RequestKey(std::string_view text, bool is_optional) : text_(text), is_optional_(is_optional) {}
  // Reads the header Idempotency-Key. INVALID_ARGUMENT: it is empty.
  static StatusOr<RequestKey> OfHeaders(std::span<const std::pair<std::string, std::string>> all);

  bool empty() const { return text_.empty(); }
  // Declares that the request may have several messages for one topic.
  void SetSeries(bool is_series) { is_series_ = is_series; }
  // Call with each message, in order. One without a key of its own gets a view of its key, which is
  // valid until the next call.
  void Apply(wire::PublishView& message);

 private:
  std::string_view text_;
  bool is_optional_ = false;
  bool is_series_ = false;
  uint64_t number_ = 0;
  std::string numbered_;
  std::map<core::IdempotencyKey::Name, uint64_t> occurrences_;
};

}  // namespace belfry::api
