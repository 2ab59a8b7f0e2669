// SPDX-License-Identifier: Apache-2.0
#include "broker/api/request_key.h"

#include <fmt/format.h>

#include <algorithm>

namespace belfry::api {

StatusOr<RequestKey> RequestKey::OfHeaders(
    std::span<const std::pair<std::string, std::string>> all) {
  const auto header =
      std::ranges::find(all, "idempotency-key", &std::pair<std::string, std::string>::first);
  if (header == all.end()) return RequestKey();
  std::string_view key = header->second;
  // The IETF's draft puts the key in quotes, and most clients do not.
  if (key.size() >= 2 && key.starts_with('"') && key.ends_with('"')) {
    key = key.substr(1, key.size() - 2);
  }
  if (key.empty()) return InvalidArgument("Idempotency-Key is empty; give a key, or omit it");
  return RequestKey(key, /*is_optional=*/true);
}

void RequestKey::Apply(wire::PublishView& message) {
  ++number_;
  if (empty() || !message.idempotency_key.empty()) return;
  message.idempotency_optional = is_optional_;
  if (!is_series_) {
    message.idempotency_key = text_;
    message.may_repeat_series = true;
    return;
  }
  // One byte over the limit is enough for a refusal.
  numbered_ = fmt::format("{}:{}", text_.substr(0, core::kIdempotencyKeyBytesMax + 1), number_);
  message.idempotency_key = numbered_;
  message.idempotency_occurrence = ++occurrences_[core::IdempotencyKey::ContentOf(message)];
}

}  // namespace belfry::api
