// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/topic_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/fnv1a.h"
#include "common/topic/group_topics.h"

namespace belfry::store {
namespace {

bool HasReplay(const TopicSettings& settings) { return settings.replay != ReplayKind::kNone; }

bool HasSource(const PartialSettings& set) {
  return set.replicas_source != ReplicasSource::kUnknown;
}

using Layer = RuleLayers::Layer;

auto FindFilter(auto& filters, std::string_view filter) {
  return std::find_if(filters.begin(), filters.end(),
                      [&](const auto& each) { return each.match == filter; });
}

// The filters whose parts were added, changed, removed or moved.
TopicScope ChangedFilters(const std::vector<FilterPart>& before,
                          const std::vector<FilterPart>& now) {
  // With more, one look at all topics is cheaper.
  constexpr size_t kFiltersMax = 16;
  TopicScope scope;
  auto part = now.rbegin();
  for (auto old = before.rbegin(); old != before.rend(); ++old) {
    const bool is_there = part != now.rend() && part->match == old->match;
    if (!is_there || *part != *old) scope.filters.push_back(old->match);
    if (is_there) ++part;
  }
  for (; part != now.rend(); ++part) scope.filters.push_back(part->match);
  return scope.filters.size() > kFiltersMax ? TopicScope::All() : scope;
}

// Without fields if it names neither replay nor replicas.
PartialSettings PlacementOf(const PartialSettings& set) {
  return set.whole() ? set : set.Only(field::kReplay | field::kReplicas);
}

std::vector<FilterPart> PlacementOf(const std::vector<FilterPart>& parts) {
  std::vector<FilterPart> placing;
  for (const FilterPart& part : parts) {
    const PartialSettings set = PlacementOf(part.set);
    if (set.fields != 0) placing.push_back({part.match, set});
  }
  return placing;
}

}  // namespace

TopicRules::Answer TopicRules::For(std::string_view topic, std::string* filter) const {
  if (const TopicSettings* const own = topics_.Find(topic)) {
    return {*own, SettingsSource::kRunTimeTopic};
  }
  const Layer& layer = layers_->Of(topic);
  if (filter != nullptr) *filter = layer.origin;
  return {layer.settings(), layer.source};
}

bool TopicRules::IsDeclaredLive(std::string_view topic) const {
  const auto table = std::ranges::find_if(configuration_, [topic](const FilterSettings& rule) {
    return RuleFilter::Of(rule.match).Matches(topic);
  });
  return table != configuration_.end() && !HasReplay(table->settings);
}

bool TopicRules::AnyTopic(FilterView filter, const Test& test) const {
  return topics_.Any(PrefixOf(filter),
                     [&](const std::string& topic, const TopicSettings& settings) {
                       return Matches(filter, topic) && test(settings);
                     });
}

bool TopicRules::OnlyReplay(FilterView filter) const {
  if (filter.kind == FilterKind::kLiteral) return HasReplay(For(filter.text).settings);
  return std::ranges::all_of(layers_->Below(filter), HasReplay, &Layer::values) &&
         !AnyTopic(filter, std::not_fn(HasReplay));
}

std::optional<ReplayKind> TopicRules::ReplayOfAll(const RuleFilter& filter) const {
  const std::vector<const Layer*> below = layers_->Below(filter);
  const ReplayKind kind = below.front()->values.replay;
  const auto has_it = [kind](const Layer* layer) { return layer->values.replay == kind; };
  return std::ranges::all_of(below, has_it) ? std::optional(kind) : std::nullopt;
}

std::set<uint64_t> TopicRules::ReplicasWithin(FilterView filter) const {
  std::set<uint64_t> replicas;
  const auto add = [&replicas](const TopicSettings& settings) {
    if (HasReplay(settings)) replicas.insert(settings.replicas);
    return false;
  };
  AnyWithin(filter, add);
  return replicas;
}

bool TopicRules::AnyWithin(FilterView filter, const Test& test) const {
  if (filter.kind == FilterKind::kLiteral) return test(For(filter.text).settings);
  return std::ranges::any_of(layers_->Below(filter), test, &Layer::values) ||
         AnyTopic(filter, test);
}

uint64_t TopicRules::PlacementDigest() const {
  std::string text;
  std::vector<const FilterSettings*> rules;
  for (const FilterSettings& rule : filters()) rules.push_back(&rule);
  for (const FilterSettings& rule : configuration_) rules.push_back(&rule);
  for (const FilterSettings* rule : rules) {
    const bool is_on_disk = rule->settings.replay == ReplayKind::kDisk;
    text += rule->match + ' ' + std::to_string(is_on_disk ? rule->settings.replicas + 1 : 0) + '\n';
  }
  return Fnv1a(text) | 1;
}

uint64_t TopicRules::DiskDigest() const {
  uint64_t digest = 0;
  RuleLayers deciding;
  for (const std::vector<FilterSettings>* rules : {&configuration_, &filters()}) {
    for (const FilterSettings& rule : *rules | std::views::reverse) {
      const bool is_on_disk = rule.settings.replay == ReplayKind::kDisk;
      const ReplayKind kind = is_on_disk ? ReplayKind::kDisk : ReplayKind::kNone;
      std::set<std::string_view> overridden;
      for (const Layer* layer : deciding.Below(RuleFilter::Of(rule.match))) {
        if (layer->values.replay != kind) overridden.insert(layer->match);
      }
      if (overridden.empty()) continue;
      // A sum, because the order of rules that do not meet means nothing.
      digest +=
          Fnv1a(fmt::format("{} {}\n{}", is_on_disk, rule.match, fmt::join(overridden, "\n")));
      deciding.Lay({rule.match, {{.replay = kind}}});
    }
  }
  return digest << 1 | 1;
}

bool TopicRules::Any(const Test& test) const {
  const auto is_such = [&](const auto& counted) {
    const auto& [replay, replicas, has_keys] = counted.first;
    TopicSettings settings{.replay = replay, .replicas = replicas};
    settings.keys = has_keys ? 1 : 0;
    return test(settings);
  };
  return std::ranges::any_of(kinds_, is_such) ||
         std::ranges::any_of(layers_->tables(), test, &FilterSettings::settings) ||
         std::ranges::any_of(filters(), test, &FilterSettings::settings);
}

std::optional<std::string> TopicRules::Example(const Test& test) const {
  std::optional<std::string> example;
  topics_.Any("", [&](const std::string& topic, const TopicSettings& settings) {
    if (test(settings)) example = topic;
    return example.has_value();
  });
  for (const auto* rules : {&filters(), &layers_->tables()}) {
    const auto rule = std::ranges::find_if(*rules, test, &FilterSettings::settings);
    if (!example && rule != rules->end()) example = rule->match;
  }
  return example;
}

std::vector<Filter> TopicRules::ReplayFilters(size_t topics_max) const {
  size_t named = 0;
  for (const auto& [kind, count] : kinds_) named += count;
  std::vector<Filter> found;
  if (named > topics_max) return {Filter(FilterKind::kWildcard, ">")};
  for (const auto* rules : {&filters(), &configuration_}) {
    for (const FilterSettings& rule : *rules) {
      if (rule.settings.replay != ReplayKind::kNone)
        found.emplace_back(RuleFilter::Of(rule.match).widest());
    }
  }
  topics_.ForEach("", [&](const std::string& topic, const TopicSettings& settings) {
    if (settings.replay != ReplayKind::kNone) found.emplace_back(FilterKind::kLiteral, topic);
  });
  return found;
}

bool TopicRules::AnyReplay() const { return Any(HasReplay); }

bool TopicRules::AnyDisk() const {
  // Copies of replicated logs have stores of their own.
  return Any([](const TopicSettings& settings) {
    return settings.replay == ReplayKind::kDisk && settings.replicas == 1;
  });
}

bool TopicRules::has_partial() const {
  return partial_topics_ != 0 ||
         !std::ranges::all_of(run_time_.filters, &PartialSettings::whole, &FilterPart::set);
}

bool TopicRules::has_replicas_sources() const {
  return sourced_topics_ != 0 ||
         std::ranges::any_of(run_time_.filters, HasSource, &FilterPart::set);
}

TopicScope TopicRules::ChangedSince(const TopicRules& before) const {
  if (configuration_ != before.configuration_) return TopicScope::All();
  TopicScope scope = ChangedFilters(before.run_time_.filters, run_time_.filters);
  run_time_.topics.ForEachChange(
      before.run_time_.topics,
      [&](const std::string& topic, const PartialSettings*) { scope.topics.push_back(topic); });
  return scope;
}

void TopicRules::SetConfiguration(std::vector<FilterSettings> rules) {
  if (rules == configuration_) return;
  configuration_ = std::move(rules);
  Flatten(TopicScope::All());
}

void TopicRules::SetRunTime(RunTime run_time) {
  const RunTime before = run_time_;
  run_time_.restored_by = std::move(run_time.restored_by);
  run_time_.filters = std::move(run_time.filters);
  if (run_time_.filters != before.filters) {
    Flatten(ChangedFilters(before.filters, run_time_.filters));
  }
  run_time.topics.ForEachChange(
      before.topics,
      [this](const std::string& topic, const PartialSettings* set) { PutTopic(topic, set); });
  // The same settings, but the next comparison with the caller's is quick.
  run_time_.topics = std::move(run_time.topics);
}

void TopicRules::SetTopic(std::string_view topic, const TopicSettings& values,
                          SettingFields fields, ReplicasSource source) {
  const PartialSettings* const own = run_time_.topics.Find(topic);
  PartialSettings set = own == nullptr ? PartialSettings{.fields = 0} : *own;
  set = {PartialSettings{values, fields}.Over(set.values), set.fields | fields,
         (fields & field::kReplicas) != 0 ? source : set.replicas_source};
  if (set.fields == field::kAll) set.fields = field::kWhole;
  PutTopic(topic, &set);
}

void TopicRules::SetFilter(std::string_view filter, const TopicSettings& values,
                           SettingFields fields, ReplicasSource source) {
  if (fields == field::kAll && IsOwnTopic(filter)) fields = field::kWhole;
  std::vector<FilterPart>& parts = run_time_.filters;
  for (FilterPart& part : parts) {
    // A whole part goes on to decide for the broker's own topics.
    const bool stays = part.set.whole() && fields != field::kWhole;
    if (part.match == filter && !stays) part.set = part.set.Only(~fields);
  }
  std::erase_if(parts, [](const FilterPart& part) { return part.set.fields == 0; });
  const PartialSettings set = {.values = values, .replicas_source = source};
  parts.insert(parts.begin(), {std::string(filter), set.Only(fields)});
  Flatten({.filters = {std::string(filter)}});
}

void TopicRules::Flatten(const TopicScope& changed) {
  layers_ = std::make_shared<const RuleLayers>(configuration_, run_time_.filters);
  const PersistentMap<PartialSettings> topics = run_time_.topics;
  const auto put = [this](const std::string& topic, const PartialSettings& set) {
    PutTopic(topic, &set);
  };
  if (changed.all) topics.ForEach("", put);
  for (const std::string& filter : changed.filters) {
    topics.ForEach(PrefixOf(RuleFilter::Of(filter).widest()), put);
  }
}

void TopicRules::PutTopic(std::string_view topic, const PartialSettings* set) {
  const auto kind_of = [](const TopicSettings& settings) {
    return Kind(settings.replay, settings.replicas, settings.keys != 0);
  };
  const PartialSettings* const old_set = run_time_.topics.Find(topic);
  const TopicSettings* const old = topics_.Find(topic);
  if (old != nullptr) {
    if (--kinds_[kind_of(*old)] == 0) kinds_.erase(kind_of(*old));
    if (!old_set->whole()) --partial_topics_;
    if (HasSource(*old_set)) --sourced_topics_;
  }
  if (set == nullptr) {
    run_time_.topics.Erase(topic);
    return topics_.Erase(topic);
  }
  const TopicSettings settings =
      set->whole() ? set->values : Consistent(set->Over(layers_->Of(topic).values));
  ++kinds_[kind_of(settings)];
  if (!set->whole()) ++partial_topics_;
  if (HasSource(*set)) ++sourced_topics_;
  if (old == nullptr || *old_set != *set) run_time_.topics.Set(topic, *set);
  if (old == nullptr || *old != settings) topics_.Set(topic, settings);
}

std::vector<TopicSettings> TopicRules::Within(std::string_view filter) const {
  std::vector<TopicSettings> all;
  for (const Layer* layer : layers_->Below(RuleFilter::Of(filter))) {
    if (!Spares(filter, layer->match)) all.push_back(Consistent(layer->values));
  }
  AnyTopic(RuleFilter::Of(filter).widest(), [&all](const TopicSettings& settings) {
    all.push_back(settings);
    return false;
  });
  return all;
}

std::vector<PartialSettings> TopicRules::RunTime::PartsOf(std::string_view name,
                                                          bool is_filter) const {
  std::vector<PartialSettings> parts;
  if (is_filter) {
    for (const FilterPart& part : filters) {
      if (part.match == name) parts.push_back(part.set);
    }
  } else if (const PartialSettings* const own = topics.Find(name)) {
    parts.push_back(*own);
  }
  return parts;
}

TopicRules TopicRules::PlacementOnly() const {
  RunTime some{.filters = PlacementOf(run_time_.filters), .restored_by = run_time_.restored_by};
  run_time_.topics.ForEach("", [&some](const std::string& topic, const PartialSettings& set) {
    if (PlacementOf(set).fields != 0) some.topics.Set(topic, PlacementOf(set));
  });
  TopicRules placement;
  placement.SetConfiguration(configuration_);
  placement.SetRunTime(std::move(some));
  return placement;
}

bool TopicRules::PlacesFiltersLike(const TopicRules& other) const {
  return run_time_.restored_by == other.run_time_.restored_by &&
         (layers_ == other.layers_ ||
          (configuration_ == other.configuration_ &&
           PlacementOf(run_time_.filters) == PlacementOf(other.run_time_.filters)));
}

TopicRules TopicRules::DiskOnly() const {
  constexpr TopicSettings kDisk = {.replay = ReplayKind::kDisk};
  TopicRules all;
  for (const std::vector<FilterSettings>* rules : {&configuration_, &filters()}) {
    // What is set later comes first.
    for (auto rule = rules->rbegin(); rule != rules->rend(); ++rule) {
      const RuleFilter filter = RuleFilter::Of(rule->match);
      if (rule->settings.replay == ReplayKind::kDisk) {
        all.SetFilter(rule->match, kDisk);
      } else if (all.layers_->Below(filter).front()->of_run_time) {
        all.SetFilter(rule->match, {});
      }
    }
  }
  topics_.ForEach("", [&](const std::string& topic, const TopicSettings& settings) {
    const bool on_disk = settings.replay == ReplayKind::kDisk;
    if (on_disk != (all.ReplayOf(topic) == ReplayKind::kDisk))
      all.SetTopic(topic, on_disk ? kDisk : TopicSettings());
  });
  return all;
}

std::optional<TopicSettings> TopicRules::OfTopic(std::string_view topic) const {
  const TopicSettings* const own = topics_.Find(topic);
  return own == nullptr ? std::nullopt : std::optional(*own);
}

std::optional<TopicSettings> TopicRules::OfFilter(std::string_view filter) const {
  if (FindFilter(run_time_.filters, filter) == run_time_.filters.end()) return std::nullopt;
  const Layer* const own = layers_->Find(filter);
  // Otherwise a wider filter has been laid over it.
  return Consistent((own != nullptr ? own : layers_->Below(RuleFilter::Of(filter)).back())->values);
}

std::optional<TopicSettings> TopicRules::OfConfiguration(std::string_view filter) const {
  const auto found = FindFilter(configuration_, filter);
  if (found == configuration_.end()) return std::nullopt;
  return found->settings;
}

std::optional<TopicSettings> TopicRules::OfCover(std::string_view filter) const {
  const std::vector<const Layer*> below = layers_->Below(RuleFilter::Of(filter));
  if (below.size() > 1 || below.front()->source == SettingsSource::kDefault) return std::nullopt;
  return below.front()->settings();
}

bool TopicRules::ForgetTopic(std::string_view topic) {
  if (topics_.Find(topic) == nullptr) return false;
  PutTopic(topic, nullptr);
  return true;
}

bool TopicRules::ForgetFilter(std::string_view filter) {
  const auto is_it = [&](const FilterPart& part) { return part.match == filter; };
  if (std::erase_if(run_time_.filters, is_it) == 0) return false;
  Flatten({.filters = {std::string(filter)}});
  return true;
}

}  // namespace belfry::store
