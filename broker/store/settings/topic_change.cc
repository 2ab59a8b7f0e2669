// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/topic_change.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <vector>

#include "broker/store/settings/losses.h"
#include "common/topic/group_topics.h"
#include "common/topic/rule_filter.h"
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
  if (change.replicas) set.replicas_source = change.replicas_source;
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

// Turning replay off sets all fields, among them a replication factor that nobody has asked for.
bool WasTurnedOff(const TopicRules& rules, const TopicChange& change) {
  const auto parts = rules.run_time().PartsOf(change.name, change.is_filter);
  return !parts.empty() && parts.front().Sets(field::kReplay) && !HasLog(parts.front().values);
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
                    ShownRule(change.name)));
  }
  return ValidateTopicSettings(result);
}

// Each glob can double the number of layers.
Status CheckOverlaps(const TopicRules& rules, const TopicRules& changed) {
  constexpr ptrdiff_t kOverlapsMax = 256;
  const auto overlaps_in = [](const TopicRules& some) {
    return std::ranges::count_if(some.filters(), [](const FilterSettings& layer) {
      return RuleFilter::Of(layer.match).is_overlap();
    });
  };
  if (overlaps_in(changed) <= std::max(kOverlapsMax, overlaps_in(rules))) return {};
  return InvalidArgument(
      "too many globs overlap with each other or with wildcard filters; give them distinct "
      "prefixes, or reset some of them (see belfry rules)");
}

// What narrower filters say of the fields that a change sets, the lowest precedence first.
std::vector<FilterPart> PartsAbove(const TopicRules& rules, const TopicChange& change,
                                   SettingFields declared) {
  if (!change.is_filter || change.overrides_narrower || change.whole) return {};
  // Such a part gets a factor later, when the cluster's default changes.
  if ((declared & (field::kReplay | field::kDurability)) != 0) {
    declared |= field::kReplicas | field::kDurability;
  }
  const std::vector<FilterPart>& parts = rules.run_time().filters;
  std::vector<FilterPart> above;
  for (auto part = parts.begin(); part != parts.end(); ++part) {
    const RuleFilter narrower = RuleFilter::Of(part->match);
    if (part->match == change.name || !RuleFilter::Of(change.name).Covers(narrower)) continue;
    if (Spares(change.name, part->match)) continue;
    SettingFields fields = declared & part->set.fields & field::kAll;
    // What a later filter has replaced does not come back.
    for (auto later = parts.begin(); later != part; ++later) {
      if (RuleFilter::Of(later->match).Covers(narrower) && !Spares(later->match, part->match)) {
        fields &= ~later->set.fields;
      }
    }
    if (fields != 0) above.insert(above.begin(), {part->match, part->set.Only(fields)});
  }
  return above;
}

// Returns the filters that split the topics of `filter` by the settings that `rules` give them.
std::set<std::string> RegionsOf(const TopicRules& rules, const std::string& filter) {
  std::set<std::string> regions;
  for (const RuleLayers::Layer* layer : rules.layers().Below(RuleFilter::Of(filter))) {
    regions.insert(RuleFilter::Intersect(filter, layer->match));
  }
  return regions;
}

}  // namespace

Status ValidateName(const TopicChange& change) {
  return change.is_filter ? ValidateRule(change.name)
                          : ValidateFilter({FilterKind::kLiteral, change.name}, kTopicBytesMax);
}

StatusOr<TopicRules> Changed(const TopicRules& rules, const TopicChange& change,
                             const OnSet& on_set) {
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
                      change.is_filter ? "the filter" : "the topic", ShownRule(change.name)));
    }
    if (on_set) on_set(change.name, change.is_filter, changed);
    return changed;
  }
  if (SaysNothing(change)) {
    return InvalidArgument(
        "no setting given; set at least one of replay, durability, retain_age, retain_bytes, "
        "retain_messages, replicas, keys");
  }
  PartialSettings set = SetBy(change);
  if (change.replay == ReplayKind::kDisk && !change.replicas && WasTurnedOff(rules, change)) {
    set.fields |= field::kReplicas;
    set.replicas_source = ReplicasSource::kDefault;
  }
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
    changed.SetFilter(change.name, set.values, set.fields, set.replicas_source);
    if (Status status = CheckOverlaps(rules, changed); !status.ok()) return status;
  } else {
    changed.SetTopic(change.name, set.values, set.fields, set.replicas_source);
  }
  if (on_set) on_set(change.name, change.is_filter, changed);
  for (const FilterPart& part : PartsAbove(rules, change, set.fields)) {
    changed.SetFilter(part.match, part.set.values, part.set.fields, part.set.replicas_source);
    if (on_set) on_set(part.match, /*is_filter=*/true, changed);
  }
  return changed;
}

std::string OverriddenRules(const TopicRules& rules, const TopicRules& next,
                            const TopicChange& change) {
  // Only the broker's own settings work for the state of consumer groups.
  if (!change.is_filter || change.reset || change.delete_messages ||
      change.name.starts_with(kGroupStatePrefix)) {
    return "";
  }
  const RuleFilter filter = RuleFilter::Of(change.name);
  const bool names_replicas = change.replicas && change.replicas_source == ReplicasSource::kUser;
  std::set<std::string> regions = RegionsOf(rules, change.name);
  regions.merge(RegionsOf(next, change.name));
  // A narrower rule inherits the limits that it does not set, even if it says what to keep.
  // Declarations work in any order, because protect_messages looks at the logs themselves.
  const auto says_what_to_keep = [&change](const PartialSettings& set) {
    using namespace field;
    return !change.protect_messages && set.Sets(kReplay | kRetainAge | kRetainBytes | kRetainMessages);
  };
  std::set<std::string> overridden;
  bool loses_messages = false;
  next.topics().ForEachChange(
      rules.topics(), [&](const std::string& topic, const TopicSettings* after) {
        if (after != nullptr && Tightens(rules.For(topic).settings, *after, /*may_shrink=*/0) &&
            std::ranges::any_of(rules.run_time().PartsOf(topic, false), says_what_to_keep)) {
          overridden.insert("the rule " + topic);
          loses_messages = true;
        }
      });
  for (const std::string& text : regions) {
    const RuleFilter region = RuleFilter::Of(text);
    const TopicSettings before = rules.layers().Below(region).back()->settings();
    const TopicSettings after = next.layers().Below(region).back()->settings();
    const bool keeps_less = Tightens(before, after, /*may_shrink=*/0);
    const bool has_fewer = before.replay == ReplayKind::kDisk && after.replicas < before.replicas;
    if (!keeps_less && !has_fewer) continue;
    loses_messages = loses_messages || keeps_less;
    const auto is_own_rule = [&](const std::string& match) {
      if (change.name.starts_with(kOwnTopicsPrefix) && !match.starts_with(kOwnTopicsPrefix)) return false;
      return RuleFilter::Of(match).Covers(region) && !RuleFilter::Of(match).Covers(filter);
    };
    for (const FilterSettings& table : rules.configuration()) {
      if (is_own_rule(table.match)) overridden.insert("the table " + ShownRule(table.match));
      if (RuleFilter::Of(table.match).Covers(region)) break;
    }
    for (const FilterPart& part : rules.run_time().filters) {
      const bool is_narrower = filter.Covers(RuleFilter::Of(part.match));
      const bool is_meant = !(keeps_less && says_what_to_keep(part.set)) &&
                            (names_replicas || !has_fewer || !HasLog(after));
      if (!is_own_rule(part.match) || (is_narrower && is_meant)) continue;
      overridden.insert("the rule " + ShownRule(part.match));
    }
  }
  if (overridden.empty()) return "";
  constexpr size_t kNamedMax = 3;
  return fmt::format("{} that {}{} would keep", loses_messages ? "messages" : "replicas",
                     fmt::join(overridden | std::views::take(kNamedMax), ", "),
                     overridden.size() > kNamedMax ? " and others" : "");
}

std::set<uint64_t> TightenedReplicas(const TopicRules& rules, const TopicRules& next,
                                     const TopicChange& change) {
  std::set<uint64_t> replicas;
  if (change.delete_messages) return replicas;
  const auto compare = [&](const TopicSettings& before, const TopicSettings& after) {
    if (Tightens(before, after, MayShrink(change))) replicas.insert(before.replicas);
  };
  if (!change.is_filter) {
    compare(rules.For(change.name).settings, next.For(change.name).settings);
    return replicas;
  }
  const auto distinct = [&](const TopicRules& some) {
    std::vector<TopicSettings> all;
    for (const TopicSettings& settings : some.Within(change.name)) {
      if (std::ranges::count(all, settings) == 0) all.push_back(settings);
    }
    return all;
  };
  // After a reset, any of the settings may take the place of any other.
  const std::vector<TopicSettings> after_reset =
      change.reset ? distinct(next) : std::vector<TopicSettings>();
  for (const TopicSettings& before : change.reset ? distinct(rules) : rules.Within(change.name)) {
    if (!change.reset) compare(before, SetBy(change).Over(before));
    for (const TopicSettings& after : after_reset) compare(before, after);
  }
  return replicas;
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
    // Those may be the topics of a narrower rule.
    if (HasLog(*own)) {
      own->retain_age = change.retain_age.value_or(own->retain_age);
      own->retain_bytes = change.retain_bytes.value_or(own->retain_bytes);
      own->retain_messages = change.retain_messages.value_or(own->retain_messages);
      own->keys = change.keys.value_or(own->keys);
    }
    return {*own, SettingsSource::kRunTimeFilter};
  }
  const auto configured = rules.OfConfiguration(change.name);
  if (configured) return {*configured, SettingsSource::kConfiguration};
  return {};
}

}  // namespace belfry::store
