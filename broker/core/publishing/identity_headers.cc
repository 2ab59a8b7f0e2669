// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/identity_headers.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "common/headers.h"
#include "common/message_id.h"

namespace belfry::core {
namespace {

using Headers = std::span<wire::HeaderView>;

// belfry.v1.AckLevel. A restore always waits for the log.
constexpr uint32_t kAckOfRestore = 2;

bool IsOrigin(const wire::HeaderView& header) { return header.key == kOriginHeader; }

bool DecidesIdentity(const wire::HeaderView& header) {
  return IsOrigin(header) || header.key == kDeadGroupHeader;
}

// Returns true if the headers are those of a restore, and puts them into their stored order.
bool NormalizeIfRestore(Headers headers) {
  const std::string_view end = headers.back().key;
  if (end == kValueTtlHeader || end == kRemovedHeader) headers = headers.first(headers.size() - 1);
  if (headers.size() < 2 || std::ranges::any_of(headers.first(headers.size() - 1), IsOrigin)) {
    return false;
  }
  wire::HeaderView& before = headers[headers.size() - 2];
  wire::HeaderView& last = headers.back();
  if (before.key == kDeadReasonHeader && last.key == kRestoredHeader) return true;
  if (before.key != kRestoredHeader || !IsOrigin(last) || !IsMessageOrigin(last.value))
    return false;
  std::swap(before, last);
  return true;
}

}  // namespace

std::optional<StoredHeaders> HeadersToStore(const wire::PublishView& publish) {
  bool is_affected = false;
  publish.headers.ForEach([&](const wire::HeaderView& header) {
    is_affected = is_affected || DecidesIdentity(header);
  });
  if (!is_affected) return std::nullopt;
  std::vector<wire::HeaderView> headers;
  publish.headers.ForEach([&](const wire::HeaderView& header) { headers.push_back(header); });
  if (publish.ack < kAckOfRestore || !NormalizeIfRestore(headers))
    std::erase_if(headers, DecidesIdentity);
  StoredHeaders stored;
  bool is_dead_letter = false;
  for (const wire::HeaderView& header : headers) {
    stored.headers.Add(header.key, header.value);
    is_dead_letter = is_dead_letter || header.key == kDeadGroupHeader;
    if (header.key == kDeadTopicHeader && !stored.retried_topic)
      stored.retried_topic = header.value;
  }
  if (!is_dead_letter) stored.retried_topic.reset();
  return stored;
}

}  // namespace belfry::core
