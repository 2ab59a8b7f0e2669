// SPDX-License-Identifier: Apache-2.0
#include "broker/store/topic_rules.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/topic/filter_cover.h"
#include "common/topic/group_topics.h"

namespace belfry::store {
namespace {

bool HasReplay(const TopicSettings& settings) { return settings.replay != ReplayKind::kNone; }

// What a list of rules says about all topics of a filter.
enum class Verdict { kReplay, kLive, kRulesBelowDecide };

Verdict VerdictOf(const std::vector<FilterSettings>& rules, FilterView filter) {
  for (const FilterSettings& rule : rules) {
    if (!Meets(rule.match, filter)) continue;
    if (!HasReplay(rule.settings)) return Verdict::kLive;
    if (Covers(rule.match, filter)) return Verdict::kReplay;
  }
  return Verdict::kRulesBelowDecide;
}

const FilterSettings* FirstMatch(const std::vector<FilterSettings>& rules, std::string_view topic) {
  const auto found = std::find_if(rules.begin(), rules.end(), [&](const FilterSettings& rule) {
    return Matches({FilterKind::kWildcard, rule.match}, topic);
  });
  return found == rules.end() ? nullptr : &*found;
}

auto FindFilter(auto& filters, std::string_view filter) {
  return std::find_if(filters.begin(), filters.end(),
                      [&](const auto& each) { return each.match == filter; });
}

// Whether `test` holds for the settings of any topic that matches.
bool AnyMatching(const std::map<std::string, TopicSettings, std::less<>>& topics, FilterView filter,
                 const std::function<bool(const TopicSettings&)>& test) {
  const std::string_view prefix = PrefixOf(filter);
  for (auto at = topics.lower_bound(prefix); at != topics.end(); ++at) {
    if (!at->first.starts_with(prefix)) break;
    if (Matches(filter, at->first) && test(at->second)) return true;
  }
  return false;
}

// Setting `filter` leaves the topics of this rule alone.
bool Spares(std::string_view filter, std::string_view rule) {
  return IsOwnTopic(rule) && !IsOwnTopic(filter);
}

}  // namespace

TopicRules::Answer TopicRules::For(std::string_view topic, std::string* filter) const {
  if (const auto found = topics_.find(topic); found != topics_.end()) {
    return {found->second, SettingsSource::kRunTimeTopic};
  }
  if (const FilterSettings* const rule = FirstMatch(filters_, topic)) {
    const Layer& layer = layers_.rbegin()[rule - filters_.data()];
    if (filter != nullptr) *filter = layer.origin;
    return {rule->settings, layer.source};
  }
  const FilterSettings* const rule = FirstMatch(configuration_, topic);
  if (rule == nullptr) return {};
  if (filter != nullptr) *filter = rule->match;
  return {rule->settings, SettingsSource::kConfiguration};
}

bool TopicRules::OnlyReplay(FilterView filter) const {
  if (filter.kind == FilterKind::kLiteral) return HasReplay(For(filter.text).settings);
  if (AnyMatching(topics_, filter, std::not_fn(HasReplay))) return false;
  Verdict verdict = VerdictOf(filters_, filter);
  if (verdict == Verdict::kRulesBelowDecide) verdict = VerdictOf(configuration_, filter);
  // What no rule covers is live.
  return verdict == Verdict::kReplay;
}

std::optional<ReplayKind> TopicRules::ReplayOfAll(FilterView filter) const {
  std::optional<ReplayKind> common;
  for (const std::vector<FilterSettings>* rules : {&filters_, &configuration_}) {
    for (const FilterSettings& rule : *rules) {
      if (!Meets(rule.match, filter)) continue;
      const ReplayKind kind = rule.settings.replay;
      if (common.value_or(kind) != kind) return std::nullopt;
      common = kind;
      if (Covers(rule.match, filter)) return common;
    }
  }
  // What no rule covers is live.
  if (common.value_or(ReplayKind::kNone) != ReplayKind::kNone) return std::nullopt;
  return ReplayKind::kNone;
}

std::set<uint64_t> TopicRules::ReplicasWithin(FilterView filter) const {
  std::set<uint64_t> replicas;
  AnyMatching(topics_, filter, [&replicas](const TopicSettings& settings) {
    if (HasReplay(settings)) replicas.insert(settings.replicas);
    return false;
  });
  for (const std::vector<FilterSettings>* rules : {&filters_, &configuration_}) {
    for (const FilterSettings& rule : *rules) {
      if (!Meets(rule.match, filter)) continue;
      if (HasReplay(rule.settings)) replicas.insert(rule.settings.replicas);
      if (Covers(rule.match, filter)) return replicas;
    }
  }
  return replicas;
}

std::optional<std::string> TopicRules::Example(
    const std::function<bool(const TopicSettings&)>& is_such) const {
  for (const auto& [topic, settings] : topics_) {
    if (is_such(settings)) return topic;
  }
  for (const auto* rules : {&filters_, &configuration_}) {
    for (const FilterSettings& rule : *rules) {
      if (is_such(rule.settings)) return rule.match;
    }
  }
  return std::nullopt;
}

bool TopicRules::AnyReplay() const { return Example(HasReplay).has_value(); }

bool TopicRules::AnyDisk() const {
  // Copies of replicated logs have stores of their own.
  const auto is_such = [](const TopicSettings& settings) {
    return settings.replay == ReplayKind::kDisk && settings.replicas == 1;
  };
  return Example(is_such).has_value();
}

void TopicRules::SetConfiguration(std::vector<FilterSettings> rules) {
  configuration_ = std::move(rules);
  Flatten();
}

void TopicRules::SetRunTime(RunTime run_time) {
  run_time_ = std::move(run_time);
  Flatten();
}

void TopicRules::SetTopic(std::string_view topic, const TopicSettings& values,
                          SettingFields fields) {
  PartialSettings& set =
      run_time_.topics.try_emplace(std::string(topic), PartialSettings{.fields = 0}).first->second;
  set = {PartialSettings{values, fields}.Over(set.values), set.fields | fields};
  if (set.fields == field::kAll) set.fields = field::kWhole;
  topics_.insert_or_assign(std::string(topic), Flattened(topic, set));
}

void TopicRules::SetFilter(std::string_view filter, const TopicSettings& values,
                           SettingFields fields) {
  if (fields == field::kAll && IsOwnTopic(filter)) fields = field::kWhole;
  std::vector<FilterPart>& parts = run_time_.filters;
  for (FilterPart& part : parts) {
    // A whole part goes on to decide for the broker's own topics.
    const bool stays = part.set.whole() && fields != field::kWhole;
    if (part.match == filter && !stays) part.set = part.set.Only(~fields);
  }
  std::erase_if(parts, [](const FilterPart& part) { return part.set.fields == 0; });
  parts.insert(parts.begin(), {std::string(filter), PartialSettings{values}.Only(fields)});
  Flatten();
}

void TopicRules::Flatten() {
  layers_.clear();
  for (auto part = run_time_.filters.rbegin(); part != run_time_.filters.rend(); ++part) Lay(*part);
  filters_.clear();
  for (auto layer = layers_.rbegin(); layer != layers_.rend(); ++layer) {
    filters_.push_back({layer->match, Consistent(layer->values)});
  }
  topics_.clear();
  for (const auto& [topic, set] : run_time_.topics) {
    topics_.emplace_hint(topics_.end(), topic, Flattened(topic, set));
  }
}

void TopicRules::Lay(const FilterPart& part) {
  if (part.set.whole()) {
    return layers_.push_back(
        {part.match, part.set.values, part.match, SettingsSource::kRunTimeFilter});
  }
  std::vector<Layer> laid;
  for (Layer& layer : Below(part.match)) {
    if (!Spares(part.match, layer.match)) {
      layer = {layer.match, part.set.Over(layer.values), part.match,
               SettingsSource::kRunTimeFilter};
    }
    layer.match = Intersection(part.match, layer.match);
    const bool is_hidden = std::any_of(laid.begin(), laid.end(), [&](const Layer& above) {
      return Covers(above.match, {FilterKind::kWildcard, layer.match});
    });
    if (!is_hidden) laid.push_back(std::move(layer));
  }
  std::erase_if(layers_, [&](const Layer& layer) {
    return Covers(part.match, {FilterKind::kWildcard, layer.match});
  });
  layers_.insert(layers_.end(), std::make_move_iterator(laid.rbegin()),
                 std::make_move_iterator(laid.rend()));
}

std::vector<TopicRules::Layer> TopicRules::Below(std::string_view filter) const {
  const FilterView topics{FilterKind::kWildcard, filter};
  std::vector<Layer> below;
  for (auto layer = layers_.rbegin(); layer != layers_.rend(); ++layer) {
    if (!Meets(layer->match, topics)) continue;
    below.push_back(*layer);
    if (Covers(layer->match, topics)) return below;
  }
  for (const FilterSettings& rule : configuration_) {
    if (!Meets(rule.match, topics)) continue;
    below.push_back({rule.match, rule.settings, rule.match, SettingsSource::kConfiguration});
    if (Covers(rule.match, topics)) return below;
  }
  below.push_back({">"});
  return below;
}

TopicSettings TopicRules::Flattened(std::string_view topic, const PartialSettings& set) const {
  if (set.whole()) return set.values;
  if (const FilterSettings* const rule = FirstMatch(filters_, topic)) {
    return Consistent(set.Over(layers_.rbegin()[rule - filters_.data()].values));
  }
  const FilterSettings* const rule = FirstMatch(configuration_, topic);
  return Consistent(set.Over(rule == nullptr ? TopicSettings() : rule->settings));
}

std::vector<TopicSettings> TopicRules::Within(std::string_view filter) const {
  std::vector<TopicSettings> all;
  for (const Layer& layer : Below(filter)) {
    if (!Spares(filter, layer.match)) all.push_back(Consistent(layer.values));
  }
  for (const auto& [topic, settings] : topics_) {
    if (Matches({FilterKind::kWildcard, filter}, topic)) all.push_back(settings);
  }
  return all;
}

std::vector<PartialSettings> TopicRules::RunTime::PartsOf(std::string_view name,
                                                          bool is_filter) const {
  std::vector<PartialSettings> parts;
  if (is_filter) {
    for (const FilterPart& part : filters) {
      if (part.match == name) parts.push_back(part.set);
    }
  } else if (const auto found = topics.find(name); found != topics.end()) {
    parts.push_back(found->second);
  }
  return parts;
}

TopicRules TopicRules::PlacementOnly() const {
  const auto reduce = [](PartialSettings& set) {
    if (!set.whole()) set = set.Only(field::kReplay | field::kReplicas);
  };
  TopicRules placement;
  placement.configuration_ = configuration_;
  RunTime some = run_time_;
  for (auto& [topic, set] : some.topics) reduce(set);
  for (FilterPart& part : some.filters) reduce(part.set);
  std::erase_if(some.topics, [](const auto& topic) { return topic.second.fields == 0; });
  std::erase_if(some.filters, [](const FilterPart& part) { return part.set.fields == 0; });
  placement.SetRunTime(std::move(some));
  return placement;
}

TopicRules TopicRules::DiskOnly() const {
  constexpr TopicSettings kDisk = {.replay = ReplayKind::kDisk};
  TopicRules all;
  for (const std::vector<FilterSettings>* rules : {&configuration_, &filters_}) {
    // What is set later comes first.
    for (auto rule = rules->rbegin(); rule != rules->rend(); ++rule) {
      const FilterView filter{FilterKind::kWildcard, rule->match};
      if (rule->settings.replay == ReplayKind::kDisk) {
        all.SetFilter(rule->match, kDisk);
      } else if (std::any_of(
                     all.filters_.begin(), all.filters_.end(),
                     [&](const FilterSettings& each) { return Meets(each.match, filter); })) {
        all.SetFilter(rule->match, {});
      }
    }
  }
  for (const auto& [topic, settings] : topics_) {
    const bool on_disk = settings.replay == ReplayKind::kDisk;
    if (on_disk != (all.ReplayOf(topic) == ReplayKind::kDisk))
      all.SetTopic(topic, on_disk ? kDisk : TopicSettings());
  }
  return all;
}

std::optional<TopicSettings> TopicRules::OfTopic(std::string_view topic) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return std::nullopt;
  return found->second;
}

std::optional<TopicSettings> TopicRules::OfFilter(std::string_view filter) const {
  if (FindFilter(run_time_.filters, filter) == run_time_.filters.end()) return std::nullopt;
  const auto found = FindFilter(filters_, filter);
  // Otherwise a wider filter has been laid over it.
  return found != filters_.end() ? found->settings : Consistent(Below(filter).back().values);
}

std::optional<TopicSettings> TopicRules::OfConfiguration(std::string_view filter) const {
  const auto found = FindFilter(configuration_, filter);
  if (found == configuration_.end()) return std::nullopt;
  return found->settings;
}

std::optional<TopicSettings> TopicRules::OfCover(std::string_view filter) const {
  const FilterView topics{FilterKind::kWildcard, filter};
  for (const std::vector<FilterSettings>* rules : {&filters_, &configuration_}) {
    for (const FilterSettings& rule : *rules) {
      if (!Meets(rule.match, topics)) continue;
      return Covers(rule.match, topics) ? std::optional(rule.settings) : std::nullopt;
    }
  }
  return std::nullopt;
}

bool TopicRules::ForgetTopic(std::string_view topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return false;
  run_time_.topics.erase(found->first);
  topics_.erase(found);
  return true;
}

bool TopicRules::ForgetFilter(std::string_view filter) {
  const auto is_it = [&](const FilterPart& part) { return part.match == filter; };
  if (std::erase_if(run_time_.filters, is_it) == 0) return false;
  Flatten();
  return true;
}

}  // namespace belfry::store
