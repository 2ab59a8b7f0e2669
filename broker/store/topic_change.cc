// SPDX-License-Identifier: Apache-2.0
#include "broker/store/topic_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "common/topic/topic.h"

namespace belfry::store {
namespace {

PartialSettings NamedBy(const TopicChange& change) {
  PartialSettings set{.fields = 0};
  const auto take = [&set](const auto& given, SettingFields bit, auto member) {
    if (!given) return;
    set.values.*member = *given;
    set.fields |= bit;
  };
  take(change.replay, field::kReplay, &TopicSettings::replay);
  take(change.durability, field::kDurability, &TopicSettings::durability);
  take(change.retain_age, field::kRetainAge, &TopicSettings::retain_age);
  take(change.retain_bytes, field::kRetainBytes, &TopicSettings::retain_bytes);
  take(change.retain_messages, field::kRetainMessages, &TopicSettings::retain_messages);
  take(change.replicas, field::kReplicas, &TopicSettings::replicas);
  take(change.keys, field::kKeys, &TopicSettings::keys);
  return set;
}

bool SaysNothing(const TopicChange& change) { return NamedBy(change).fields == 0; }

bool HasLog(const TopicSettings& settings) { return settings.replay != ReplayKind::kNone; }

// A new kind of replay resets the fields that do not go together with it.
PartialSettings SetBy(const TopicChange& change) {
  PartialSettings set = NamedBy(change);
  if (!change.replay) return set;
  if (change.replay == ReplayKind::kNone) set.fields = field::kAll;
  if (change.replay == ReplayKind::kMemory || set.values.replicas != 1) {
    set.fields |= field::kDurability;
  }
  if (change.is_filter && change.durability == Durability::kAsync) set.fields |= field::kReplicas;
  return set;
}

// For a whole change: what holds before it.
TopicSettings Base(const TopicRules& rules, const TopicChange& change) {
  if (!change.is_filter) return rules.For(change.name).settings;
  if (const auto own = rules.OfFilter(change.name)) return *own;
  if (const auto configured = rules.OfConfiguration(change.name)) return *configured;
  // One that says what is kept stands for itself.
  if (change.replay) return {};
  return rules.OfCover(change.name).value_or(TopicSettings());
}

Status Validate(const TopicChange& change, const TopicSettings& result) {
  if (change.replicas && !HasLog(result)) {
    return InvalidArgument(
        fmt::format("{} does not store messages, so there is nothing to replicate; set replay to "
                    "\"disk\" as well",
                    change.name));
  }
  return ValidateTopicSettings(result);
}

Status ValidateName(const TopicChange& change) {
  const FilterKind kind = change.is_filter ? FilterKind::kWildcard : FilterKind::kLiteral;
  return ValidateFilter({kind, change.name}, kTopicBytesMax);
}

}  // namespace

StatusOr<TopicRules> Changed(const TopicRules& rules, const TopicChange& change) {
  if (Status status = ValidateName(change); !status.ok()) return status;
  TopicRules changed = rules;
  if (change.reset) {
    if (!SaysNothing(change)) {
      return InvalidArgument("a reset takes no settings; give one or the other");
    }
    const bool known =
        change.is_filter ? changed.ForgetFilter(change.name) : changed.ForgetTopic(change.name);
    if (!known) {
      return NotFound(
          fmt::format("nothing was set at run time for {} {}; the configuration already applies",
                      change.is_filter ? "the filter" : "the topic", change.name));
    }
    return changed;
  }
  if (SaysNothing(change)) {
    return InvalidArgument(
        "no setting given; set at least one of replay, durability, retain_age, retain_bytes, "
        "retain_messages, replicas, keys");
  }
  PartialSettings set = SetBy(change);
  if (change.whole) set = {set.Over(Base(rules, change))};
  std::vector<TopicSettings> before = {rules.For(change.name).settings};
  if (change.is_filter) before = rules.Within(change.name);
  // A filter may also match live topics, for which the fields mean nothing.
  if (!change.replay && std::any_of(before.begin(), before.end(), HasLog)) {
    std::erase_if(before, [](const TopicSettings& settings) { return !HasLog(settings); });
  }
  for (const TopicSettings& settings : before) {
    if (Status status = Validate(change, set.Over(settings)); !status.ok()) return status;
  }
  if (change.is_filter) {
    changed.SetFilter(change.name, set.values, set.fields);
  } else {
    changed.SetTopic(change.name, set.values, set.fields);
  }
  return changed;
}

std::optional<TopicSettings> AlreadySet(const TopicRules& rules, const TopicChange& change) {
  if (!ValidateName(change).ok() || SaysNothing(change)) return std::nullopt;
  std::vector<TopicSettings> all = {rules.For(change.name).settings};
  if (change.is_filter) {
    const auto own = rules.OfFilter(change.name);
    all = own ? std::vector{*own} : rules.Within(change.name);
  }
  const auto has = [named = NamedBy(change)](const TopicSettings& settings) {
    return named.Over(settings) == settings;
  };
  if (all.empty() || !std::all_of(all.begin(), all.end(), has)) return std::nullopt;
  return all.front();
}

SettingFields MayShrink(const TopicChange& change) {
  if (change.delete_messages) return field::kAll;
  return change.protect_messages ? 0 : NamedBy(change).fields;
}

TopicRules::Answer AnswerOf(const TopicRules& rules, const TopicChange& change) {
  if (!change.is_filter) return rules.For(change.name);
  if (auto own = rules.OfFilter(change.name)) {
    // Of a filter with live topics and others, those that the change was meant for.
    for (const TopicSettings& some : rules.Within(change.name)) {
      if (!HasLog(*own) && !change.replay) own = some;
    }
    return {*own, SettingsSource::kRunTimeFilter};
  }
  const auto configured = rules.OfConfiguration(change.name);
  if (configured) return {*configured, SettingsSource::kConfiguration};
  return {};
}

}  // namespace belfry::store
