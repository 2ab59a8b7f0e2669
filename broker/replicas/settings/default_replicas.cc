// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/default_replicas.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "broker/store/settings/rule_layers.h"
#include "common/topic/rule_filter.h"

namespace belfry::replicas {
namespace {

using store::PartialSettings;
using store::ReplicasSource;
using store::RuleLayers;
using store::TopicRules;

bool IsAsync(const TopicSettings& settings) {
  return store::Consistent(settings).durability == Durability::kAsync;
}

class DefaultFollower {
 public:
  // With `assumes_consent`, settings also change where that may go against a user's choice.
  DefaultFollower(uint64_t replicas, bool assumes_consent)
      : replicas_(replicas), assumes_consent_(assumes_consent) {}

  TopicRules::RunTime Apply(const TopicRules& rules,
                            const std::vector<store::FilterSettings>& tables) const {
    TopicRules::RunTime next = rules.run_time();
    // Each filter's part that has its replication factor, or else the one that is to get it.
    std::map<std::string_view, const store::FilterPart*> deciding;
    for (const auto fields :
         {store::field::kReplicas, store::field::kReplay, store::field::kDurability}) {
      for (const store::FilterPart& part : next.filters) {
        if (part.set.Sets(fields)) deciding.emplace(part.match, &part);
      }
    }
    RuleLayers layers(tables, {});
    for (auto part = next.filters.rbegin(); part != next.filters.rend(); ++part) {
      if (deciding[part->match] == &*part) {
        auto below = layers.Below(RuleFilter::Of(part->match));
        std::erase_if(below,
                      [&](const auto* one) { return store::Spares(part->match, one->match); });
        Follow(part->set, *rules.OfFilter(part->match), below);
      }
      layers.Lay(*part);
    }
    rules.run_time().topics.ForEach("", [&](const std::string& topic, const PartialSettings& old) {
      PartialSettings set = old;
      Follow(set, rules.For(topic).settings, {&layers.Of(topic)});
      if (set != old) next.topics.Set(topic, set);
    });
    return next;
  }

 private:
  // `now` are the settings in effect, and `below` the layers that `set` overrides.
  void Follow(PartialSettings& set, const TopicSettings& now,
              const std::vector<const RuleLayers::Layer*>& below) const {
    if (now.replay != ReplayKind::kDisk || set.replicas_source == ReplicasSource::kUser) return;
    const bool is_pinned = set.Sets(store::field::kReplicas);
    if (is_pinned && set.replicas_source == ReplicasSource::kUnknown && !assumes_consent_) return;

    std::set<uint64_t> inherited;
    bool is_covered = true;
    bool ends_async = false;
    for (const RuleLayers::Layer* layer : below) {
      // The single replica of an async rule is nobody's choice.
      const bool has_factor = layer->values.replay == ReplayKind::kDisk && !IsAsync(layer->values);
      if (has_factor) inherited.insert(layer->values.replicas);
      is_covered = is_covered && has_factor;
      ends_async = ends_async || (IsAsync(layer->values) && set.Sets(store::field::kDurability));
    }
    uint64_t wanted = is_covered && inherited.size() == 1 ? *inherited.begin() : replicas_;
    if (now.durability == Durability::kAsync) {
      // Inheriting replicas would make these topics synchronous.
      if (is_pinned || !is_covered || inherited.size() != 1 || wanted == 1) return;
      wanted = 1;
    } else if (!is_pinned) {
      if (is_covered || !(set.Sets(store::field::kReplay) || ends_async)) return;
      // A factor here would also override the different factor of a narrower rule.
      inherited.erase(wanted);
      if (!inherited.empty() ? !assumes_consent_ : wanted == now.replicas) return;
    }
    PartialSettings next = {set.values, set.fields | store::field::kReplicas,
                            ReplicasSource::kDefault};
    next.values.replicas = wanted;
    if (!next.whole() || ValidateTopicSettings(next.values).ok()) set = next;
  }

  const uint64_t replicas_;
  const bool assumes_consent_;
};

}  // namespace

TopicRules::RunTime WithDefaultReplicas(const TopicRules& rules,
                                        const std::vector<store::FilterSettings>& tables,
                                        uint64_t replicas) {
  return DefaultFollower(replicas, /*assumes_consent=*/false).Apply(rules, tables);
}

bool EndsAsync(const TopicRules& rules, const store::TopicChange& change) {
  if (change.durability != Durability::kSync || change.replicas ||
      change.replay.value_or(ReplayKind::kDisk) != ReplayKind::kDisk) {
    return false;
  }
  const std::vector<TopicSettings> all =
      change.is_filter ? rules.Within(change.name) : std::vector{rules.For(change.name).settings};
  // In-memory topics lose their messages when they move.
  const bool has_memory = std::ranges::contains(all, ReplayKind::kMemory, &TopicSettings::replay);
  if (std::ranges::none_of(all, IsAsync) || (has_memory && !change.replay)) return false;
  std::vector<PartialSettings> deciding = rules.run_time().PartsOf(change.name, change.is_filter);
  for (const store::FilterPart& part : rules.run_time().filters) {
    const RuleFilter wider = RuleFilter::Of(part.match);
    if (change.is_filter ? wider.Covers(RuleFilter::Of(change.name)) : wider.Matches(change.name)) {
      deciding.push_back(part.set);
    }
  }
  const auto first = std::ranges::find_if(
      deciding, [](const PartialSettings& set) { return set.Sets(store::field::kReplicas); });
  return first == deciding.end() || first->replicas_source != ReplicasSource::kUser;
}

std::string DescribeSingleReplicas(const TopicRules& rules,
                                   const std::vector<store::FilterSettings>& tables,
                                   size_t storage_nodes) {
  TopicRules raised = rules;
  raised.SetConfiguration(tables);
  raised.SetRunTime(DefaultFollower(3, /*assumes_consent=*/true).Apply(rules, tables));
  if (raised.PlacementDigest() == rules.PlacementDigest() && raised.topics() == rules.topics()) {
    return "";
  }
  return fmt::format(
      "persistent topics have a single replica, and lose their messages with one disk. {}, or "
      "belfry cluster replicas 1 to keep that",
      storage_nodes < 3 ? "Run belfry cluster add until there are three storage nodes"
                        : "Run belfry cluster replicas 3");
}

std::string DescribePinnedReplicas(const TopicRules& rules, uint64_t replicas, bool only_fewer) {
  const auto differs = [&](const TopicSettings& settings) {
    return settings.replay == ReplayKind::kDisk &&
           (only_fewer ? settings.replicas < replicas : settings.replicas != replicas);
  };
  if (!rules.Any(differs)) return "";
  TopicRules following = rules;
  following.SetRunTime(
      DefaultFollower(replicas, /*assumes_consent=*/true).Apply(rules, rules.configuration()));
  std::set<std::string> pinned;
  const auto compare = [&](const std::string& name, const TopicSettings& now,
                           const TopicSettings& then) {
    if (!differs(now) || then.replicas != replicas) return;
    pinned.insert(fmt::format("{} has {}", ShownRule(name), now.replicas));
  };
  const store::TopicScope changed = following.ChangedSince(rules);
  for (const std::string& topic : changed.topics) {
    compare(topic, rules.For(topic).settings, following.For(topic).settings);
  }
  for (size_t i = 0; i < rules.run_time().filters.size(); ++i) {
    const store::FilterPart& part = rules.run_time().filters[i];
    if (part == following.run_time().filters[i]) continue;
    compare(part.match, *rules.OfFilter(part.match), *following.OfFilter(part.match));
  }
  if (pinned.empty()) return "";
  constexpr size_t kNamesMax = 20;
  std::vector<std::string> names(pinned.begin(), pinned.end());
  if (names.size() > kNamesMax) {
    names.resize(kNamesMax);
    names.push_back(fmt::format("and {} more (see belfry rules)", pinned.size() - kNamesMax));
  }
  return fmt::format(
      "the default replication factor is {0}, but {1}. Run belfry topic set TOPIC --replicas {0} "
      "for each, or give its present factor there to keep that",
      replicas, fmt::join(names, ", "));
}

}  // namespace belfry::replicas
