// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/settings.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "common/topic/group_topics.h"

namespace belfry::groups {

v1::GroupSettings DefaultSettings(std::string_view group) {
  v1::GroupSettings settings;
  settings.set_deadline_ms(30'000);
  settings.set_tries(5);
  settings.set_backoff_ms(1000);
  settings.set_dead_letter(std::string(kDeadLetterPrefix).append(group));
  settings.set_order_by_key(false);
  settings.set_expire_after_ms(0);
  return settings;
}

Status ValidateSettings(const v1::GroupSettings& settings) {
  constexpr uint64_t kHourMs = 3'600'000;
  constexpr uint64_t kDayMs = 24 * kHourMs;
  if (settings.has_deadline_ms() &&
      (settings.deadline_ms() < 100 || settings.deadline_ms() > kDayMs)) {
    return InvalidArgument(fmt::format("a deadline of {} ms is out of range; use 100ms to 1d",
                                       settings.deadline_ms()));
  }
  if (settings.backoff_ms() > kHourMs) {
    return InvalidArgument("the backoff is out of range; use 0s to 1h");
  }
  if (settings.expire_after_ms() != 0 &&
      (settings.expire_after_ms() < 1000 || settings.expire_after_ms() > 3650 * kDayMs)) {
    return InvalidArgument("the expiry time is out of range; use 1s to 3650d, or 0 for never");
  }
  if (!settings.has_dead_letter()) return {};
  if (settings.dead_letter().starts_with(kGroupStatePrefix)) {
    return InvalidArgument(
        "consumer groups store their state in that topic; choose another dead-letter topic");
  }
  return ValidateDoorText("dead-letter topic", settings.dead_letter(), kTopicBytesMax);
}

}  // namespace belfry::groups
