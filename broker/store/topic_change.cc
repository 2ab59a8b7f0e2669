// SPDX-License-Identifier: Apache-2.0
#include "broker/store/topic_change.h"

#include <fmt/format.h>

#include "common/topic/topic.h"

namespace belfry::store {
namespace {

bool SaysNothing(const TopicChange& change) {
  return !change.replay && !change.durability && !change.retain_age && !change.retain_bytes &&
         !change.retain_messages && !change.replicas && !change.keys;
}

// What holds before the change.
TopicSettings Base(const TopicRules& rules, const TopicChange& change) {
  if (!change.is_filter) return rules.For(change.name).settings;
  if (const auto own = rules.OfFilter(change.name)) return *own;
  if (const auto configured = rules.OfConfiguration(change.name)) return *configured;
  // One that says what is kept stands for itself.
  if (change.replay) return {};
  return rules.OfCover(change.name).value_or(TopicSettings());
}

TopicSettings Applied(TopicSettings settings, const TopicChange& change) {
  if (change.replay && *change.replay != settings.replay) {
    settings.replay = *change.replay;
    // What the other kind had is not carried to one where it means nothing.
    if (settings.replay == ReplayKind::kNone) settings = TopicSettings();
    if (settings.replay != ReplayKind::kDisk) {
      settings.durability = Durability::kSync;
      settings.replicas = 1;
    }
  }
  if (change.durability) settings.durability = *change.durability;
  if (change.retain_age) settings.retain_age = *change.retain_age;
  if (change.retain_bytes) settings.retain_bytes = *change.retain_bytes;
  if (change.retain_messages) settings.retain_messages = *change.retain_messages;
  if (change.replicas) settings.replicas = *change.replicas;
  if (change.keys) settings.keys = *change.keys;
  return settings;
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
  const TopicSettings settings = Applied(Base(rules, change), change);
  if (change.replicas && settings.replay == ReplayKind::kNone) {
    return InvalidArgument(
        fmt::format("{} does not store messages, so there is nothing to replicate; set replay to "
                    "\"disk\" as well",
                    change.name));
  }
  if (Status status = ValidateTopicSettings(settings); !status.ok()) return status;
  if (change.is_filter) {
    changed.SetFilter(change.name, settings);
  } else {
    changed.SetTopic(change.name, settings);
  }
  return changed;
}

TopicRules::Answer AnswerOf(const TopicRules& rules, const TopicChange& change) {
  if (!change.is_filter) return rules.For(change.name);
  if (const auto own = rules.OfFilter(change.name)) return {*own, SettingsSource::kRunTimeFilter};
  const auto configured = rules.OfConfiguration(change.name);
  if (configured) return {*configured, SettingsSource::kConfiguration};
  return {};
}

}  // namespace belfry::store
