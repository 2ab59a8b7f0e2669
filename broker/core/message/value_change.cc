// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/value_change.h"

#include <charconv>

#include "broker/core/message/message_id.h"
#include "common/quantity.h"
#include "common/topic/client_topics.h"

namespace belfry::core {

bool IsRemoval(std::string_view payload, const wire::HeadersView& headers) {
  return payload.empty() && !ValueChange::Of(headers).value_or(ValueChange()).add;
}

std::optional<int64_t> ParseSum(std::string_view payload) {
  int64_t number = 0;
  // from_chars does not accept a plus sign.
  if (payload.starts_with('+') && !payload.starts_with("+-")) payload.remove_prefix(1);
  const char* const end = payload.data() + payload.size();
  const auto [rest, error] = std::from_chars(payload.data(), end, number);
  if (error != std::errc() || rest != end) return std::nullopt;
  return number;
}

std::optional<Hold> Hold::Parse(std::string_view text) {
  const size_t space = text.find(" $");
  if (space == std::string_view::npos) return std::nullopt;
  const std::optional<Duration> leave_after = ParseDuration(text.substr(0, space));
  const std::string_view holder = text.substr(space + 1);
  const bool valid = leave_after && *leave_after >= kLeaveAfterMin &&
                     *leave_after <= kLeaveAfterMax &&
                     ClientTopic::Is(ClientTopic::Kind::kHolder, holder);
  return valid ? std::optional(Hold{text, *leave_after, holder}) : std::nullopt;
}

std::vector<Hold> HoldsOf(const wire::HeadersView& headers) {
  std::vector<Hold> holds;
  headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key != kHoldHeader) return;
    if (const std::optional<Hold> hold = Hold::Parse(header.value)) holds.push_back(*hold);
  });
  return holds;
}

std::optional<ValueChange> ValueChange::Of(const wire::HeadersView& headers) {
  ValueChange change;
  bool good = true;
  bool has_condition = false;
  headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key == kValueIfHeader) {
      change.conditional = true;
      change.if_absent = header.value == "absent";
      const bool any = header.value == "any";
      if (!change.if_absent && !any) change.if_value = ParseId(header.value);
      // At most one condition is allowed.
      good = good && !has_condition && (change.if_absent || any || change.if_value);
      has_condition = true;
    } else if (header.key == kValueAddHeader) {
      change.add = ParseSum(header.value);
      good = good && change.add;
    } else if (header.key == kValueTtlHeader) {
      const std::optional<Duration> ttl = ParseDuration(header.value);
      good = good && ttl && *ttl > Duration(0) && *ttl <= kTtlMax;
      change.ttl = ttl.value_or(Duration(0));
    } else if (header.key == kHoldHeader) {
      good = good && !change.hold;
      change.hold = Hold::Parse(header.value);
      good = good && change.hold;
    } else if (header.key == kLeaseHeader) {
      change.lease = true;
      good = good && header.value == "new";
    } else if (header.key == kRenewHeader) {
      change.renews = ParseId(header.value);
      good = good && change.renews;
    }
  });
  // An ephemeral key ends with its holders, so it takes neither a TTL nor an addition.
  if (change.hold ? change.add || change.ttl != Duration(0) : change.lease) return std::nullopt;
  if (!good || (change.renews && !change.hold)) return std::nullopt;
  return change;
}

}  // namespace belfry::core
