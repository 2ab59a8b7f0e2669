// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/losses.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/topic/group_topics.h"

namespace belfry::store {
namespace {

uint64_t MessagesIn(const core::ReplayTopic& log) {
  // Read the floor before the head, so that floor <= head (see ReplayTopic).
  const core::Offset floor = log.floor();
  return log.head() - floor;
}

// Returns the fields whose limits are lower in `next`. A retention limit of 0 means unlimited.
SettingFields LowerLimits(const TopicSettings& before, const TopicSettings& next) {
  const auto if_lower = [&](SettingFields bit, auto limit) -> SettingFields {
    const auto none = TopicSettings().*limit;
    return next.*limit != none && (before.*limit == none || next.*limit < before.*limit) ? bit : 0;
  };
  return if_lower(field::kRetainMessages, &TopicSettings::retain_messages) |
         if_lower(field::kRetainBytes, &TopicSettings::retain_bytes) |
         if_lower(field::kRetainAge, &TopicSettings::retain_age) |
         (before.keys != 0 && next.keys == 0 ? field::kKeys : 0);
}

}  // namespace

bool Tightens(const TopicSettings& before, const TopicSettings& next, SettingFields may_shrink) {
  if (before.replay == ReplayKind::kNone) return false;
  return next.replay != before.replay || (LowerLimits(before, next) & ~may_shrink) != 0;
}

void Losses::Count(const core::ReplayTopic& log, uint64_t messages, uint64_t values) {
  if (messages == 0 && values == 0) return;
  messages_ += messages;
  values_ += values;
  topics_.emplace(log.name());
}

void Losses::Add(const core::ReplayTopic& log, bool even_if_empty) {
  Count(log, MessagesIn(log), log.values());
  if (even_if_empty && log.head() != 0) topics_.emplace(log.name());
}

void Losses::AddShrinking(const TopicStore& store, const core::ReplayTopic& log,
                          const TopicSettings& before, const TopicSettings& next,
                          SettingFields may_shrink) {
  const SettingFields lower = LowerLimits(before, next);
  const auto shrinks = [&](SettingFields bit) { return (lower & bit & ~may_shrink) != 0; };
  const uint64_t kept = MessagesIn(log);
  uint64_t messages = 0;
  if (shrinks(field::kRetainMessages)) messages = kept - std::min(kept, next.retain_messages);
  const bool too_large = shrinks(field::kRetainBytes) && log.bytes() > next.retain_bytes;
  if (kept != 0 &&
      (too_large || (shrinks(field::kRetainAge) && store.HasOlderThan(log, next.retain_age)))) {
    messages = kept;
    at_most_ = true;
  }
  // --keys none alone must not delete the state of consumer groups.
  const SettingFields allows =
      log.name().starts_with(kGroupStatePrefix) ? field::kAll : field::kKeys;
  const bool ends_values = (may_shrink & allows) != allows && (lower & field::kKeys) != 0;
  Count(log, messages, ends_values ? log.values() : 0);
}

std::string Losses::Text() const {
  constexpr size_t kNamedMax = 3;
  std::string text;
  if (messages_ != 0) {
    text = fmt::format("{}{} message{}", at_most_ ? "up to " : "", messages_,
                       messages_ == 1 ? "" : "s");
  }
  if (values_ != 0) {
    text += fmt::format("{}{} key-value entr{}", text.empty() ? "" : " and ", values_,
                        values_ == 1 ? "y" : "ies");
  }
  if (text.empty()) text = topics_.size() == 1 ? "the empty log" : "the empty logs";
  text += topics_.size() == 1 ? " of topic " : fmt::format(" of {} topics: ", topics_.size());
  size_t named = 0;
  for (const std::string& topic : topics_) {
    if (named == kNamedMax) return text + fmt::format(" and {} more", topics_.size() - named);
    text.append(named++ == 0 ? "" : ", ").append(topic);
  }
  return text;
}

}  // namespace belfry::store
