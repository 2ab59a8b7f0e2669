// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/change_effects.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "broker/api/topic_settings.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/default_replicas.h"

namespace belfry::replicas {
namespace {

// Only tables up to the last one with keys can decide about a topic that has entries.
bool MayEndKeys(const std::vector<store::FilterSettings>& before,
                const std::vector<store::FilterSettings>& next) {
  bool has_same_order = true;
  for (size_t i = 0; i < before.size(); ++i) {
    has_same_order = has_same_order && i < next.size() && next[i].match == before[i].match;
    if (before[i].settings.keys != 0 && (!has_same_order || next[i].settings.keys == 0))
      return true;
  }
  return false;
}

}  // namespace

StatusOr<store::TopicChange> ChangeIn(const peer::v1::LookSettings& what) {
  auto change = api::ChangeOf(what.change());
  if (!change.ok()) return change;
  change->whole = !what.partial();
  change->overrides_narrower = !what.change().declaration();
  if (what.default_replicas()) change->replicas_source = store::ReplicasSource::kDefault;
  return change;
}

StatusOr<store::TopicRules> Changed(const store::TopicRules& rules,
                                    const peer::v1::LookSettings& what) {
  if (!what.has_change()) {
    store::TopicRules next = rules;
    next.SetConfiguration(RulesOf(what.rules()));
    if (what.default_replicas()) {
      next.SetRunTime(WithDefaultReplicas(rules, next.configuration(), what.rules().copies()));
    }
    return next;
  }
  const auto change = ChangeIn(what);
  if (!change.ok()) return change.status();
  return store::Changed(rules, *change);
}

std::string OverriddenRules(const store::TopicRules& before, const peer::v1::LookSettings& what) {
  if (!what.change().wildcard()) return "";
  const auto next = Changed(before, what);
  return next.ok() ? store::OverriddenRules(before, *next, *ChangeIn(what)) : "";
}

bool MovesLogs(const SettingsExchange& settings, const store::TopicRules& before,
               const peer::v1::LookSettings& what) {
  const auto next = Changed(before, what);
  if (!next.ok()) return false;
  const WantedPlacement now = settings.Wanted(before);
  const WantedPlacement then = settings.Wanted(*next);
  return now.places != then.places || !std::ranges::includes(now.replicas, then.replicas);
}

bool AffectsReplication(const v1::SetTopicRequest& request) {
  return request.reset() || request.settings().has_replicas() || request.settings().has_replay();
}

bool ChangesReplay(const std::vector<store::FilterSettings>& before,
                   const std::vector<store::FilterSettings>& next) {
  const auto kinds_in = [](const std::vector<store::FilterSettings>& tables) {
    std::vector<std::pair<std::string, ReplayKind>> kinds;
    kinds.reserve(tables.size());
    for (const auto& table : tables) kinds.emplace_back(table.match, table.settings.replay);
    while (!kinds.empty() && kinds.back().second == ReplayKind::kNone) kinds.pop_back();
    return kinds;
  };
  return kinds_in(before) != kinds_in(next);
}

bool ChangesReplay(const store::TopicRules& before, const peer::v1::LookSettings& what) {
  const auto next = Changed(before, what);
  if (!next.ok()) return false;
  if (!what.has_change()) return ChangesReplay(before.configuration(), next->configuration());
  const v1::SetTopicRequest& change = what.change();
  if (!change.wildcard()) return before.ReplayOf(change.topic()) != next->ReplayOf(change.topic());
  if (what.partial() && !change.reset() && !change.settings().has_replay()) return false;
  const auto kind = before.ReplayOfAll(RuleFilter::Of(change.topic()));
  return !kind || kind != next->ReplayOfAll(RuleFilter::Of(change.topic()));
}

bool IsOnlyRetention(const v1::SetTopicRequest& request) {
  const v1::TopicSettings& settings = request.settings();
  return request.has_settings() && !request.protect_messages() && !AffectsReplication(request) &&
         !settings.has_durability() && !settings.has_keys();
}

PlaceSet TightenedPlaces(const store::TopicRules& before, const peer::v1::LookSettings& what,
                         size_t storage_nodes) {
  const auto next = Changed(before, what);
  if (!next.ok()) return {};
  std::set<uint64_t> replicas;
  if (what.has_change()) {
    replicas = store::TightenedReplicas(before, *next, *ChangeIn(what));
  } else if (ChangesReplay(before, what) ||
             MayEndKeys(before.configuration(), next->configuration())) {
    replicas = before.ReplicasWithin({FilterKind::kWildcard, ">"});
  }
  PlaceSet places;
  for (const uint64_t count : replicas) {
    // Shards with more replicas than there are storage nodes were never created.
    if (count > storage_nodes && !what.has_change()) continue;
    if (what.has_change() && !what.change().wildcard()) {
      places.set(ShardMap::PlaceOf(what.change().topic(), count));
      continue;
    }
    for (uint32_t place = 1; place <= ShardMap::kPlaces; ++place) {
      if (count == (ShardMap::IsHome(place) ? 1 : ShardMap::ReplicasOf(place))) places.set(place);
    }
  }
  return places;
}

}  // namespace belfry::replicas
