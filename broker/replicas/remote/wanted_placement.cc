// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/wanted_placement.h"

#include <fmt/format.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/fnv1a.h"
#include "common/topic/group_topics.h"

namespace belfry::replicas {
namespace {

constexpr uint32_t kShards = ShardMap::kShards;
// Each rule is compared with the filters below it, which takes too long beyond this many.
constexpr size_t kLookedThrough = 1000;

// Returns the replication factor, or 0 if such topics are not persistent.
uint64_t ReplicationFactorBy(const TopicSettings& settings) {
  return settings.replay == ReplayKind::kDisk ? settings.replicas : 0;
}

using Filters = std::vector<store::FilterSettings>;

// Returns all filters in order of precedence.
Filters FiltersOf(const store::TopicRules& rules) {
  Filters filters = rules.filters();
  filters.insert(filters.end(), rules.configuration().begin(), rules.configuration().end());
  return filters;
}

std::optional<uint64_t> ReplicationFactorBy(std::span<const store::FilterSettings> filters,
                                            const RuleFilter& filter) {
  std::optional<uint64_t> common;
  for (const store::FilterSettings& rule : filters) {
    if (!RuleFilter::Of(rule.match).Meets(filter)) continue;
    const uint64_t copies = ReplicationFactorBy(rule.settings);
    if (common.value_or(copies) != copies) return std::nullopt;
    common = copies;
    if (RuleFilter::Of(rule.match).Covers(filter)) return common;
  }
  // Topics that no rule covers are live.
  return common.value_or(0) == 0 ? std::optional<uint64_t>(0) : std::nullopt;
}

// Returns true if WantedBy(next) is certain to equal `wanted`, the result for `before`.
bool StaysInPlace(const store::TopicRules& before, const WantedPlacement& wanted,
                  const store::TopicRules& next) {
  bool stays = next.PlacesFiltersLike(before);
  next.run_time().topics.ForEachChange(
      before.run_time().topics, [&](const std::string& topic, const store::PartialSettings*) {
        const TopicSettings was = before.For(topic).settings;
        const TopicSettings now = next.For(topic).settings;
        // Whether a filter spares the broker's own topics can depend on filters that place nothing.
        stays = stays && wanted.looked_through && !IsOwnTopic(topic) && was.replay == now.replay &&
                was.replicas == now.replicas;
      });
  return stays;
}

}  // namespace

std::optional<uint64_t> ReplicationFactorOf(const store::TopicRules& rules,
                                            const RuleFilter& filter) {
  return ReplicationFactorBy(FiltersOf(rules), filter);
}

WantedPlacement WantedBy(const store::TopicRules& settings_in_force) {
  const store::TopicRules rules = settings_in_force.PlacementOnly();
  const std::string& restored_by = rules.run_time().restored_by;
  WantedPlacement wanted;
  const Filters all = FiltersOf(rules);
  std::string filters = restored_by;
  std::array<std::string, kShards> topics;
  // Adds a rule to a fingerprint's text. `below` has the rules that would apply without it.
  const auto look = [&wanted](std::string& text, std::string_view name, const RuleFilter& filter,
                              const TopicSettings& settings,
                              std::span<const store::FilterSettings> below) {
    if (settings.replicas != 1) wanted.replicas.insert(settings.replicas);
    const uint64_t copies = ReplicationFactorBy(settings);
    // Skip a rule that moves no log, such as one that only changes retention.
    if (below.size() <= kLookedThrough && ReplicationFactorBy(below, filter) == copies) return;
    text += fmt::format("{} {}\n", name, copies);
  };
  wanted.looked_through = all.size() <= kLookedThrough;
  rules.topics().ForEach("", [&](const std::string& topic, const TopicSettings& settings) {
    look(topics[ShardMap::ShardOf(topic)], topic, FilterView{FilterKind::kLiteral, topic}, settings,
         all);
  });
  for (size_t i = 0; i < all.size(); ++i) {
    look(filters, all[i].match, RuleFilter::Of(all[i].match), all[i].settings,
         std::span(all).subspan(i + 1));
  }

  for (uint32_t place = 1; place < wanted.places.size(); ++place) {
    // Without replicated topics or a restored backup, no setting can move a log.
    const bool is_fixed = wanted.replicas.empty() && restored_by.empty();
    wanted.places[place] = is_fixed ? 1 : Fnv1a(filters + topics[(place - 1) % kShards]) | 2;
  }
  return wanted;
}

bool IsSingleReplica(const TopicSettings& settings) {
  return settings.replay != ReplayKind::kNone && settings.replicas == 1;
}

Status EnoughNodes(uint64_t replicas, size_t nodes) {
  if (nodes >= replicas) return {};
  return FailedPrecondition(
      fmt::format("{} replicas need as many nodes, but only {} store{} replay topics; add nodes "
                  "first (belfry cluster add)",
                  replicas, nodes, nodes == 1 ? "s" : ""));
}

std::shared_ptr<const WantedPlacement> PlacementCache::Of(const Rules& rules) {
  Rules before;
  std::shared_ptr<const WantedPlacement> wanted;
  {
    MutexLock lock(mutex_);
    if (rules_ == rules) return wanted_;
    before = rules_;
    wanted = wanted_;
  }
  if (before == nullptr || !StaysInPlace(*before, *wanted, *rules)) {
    wanted = std::make_shared<const WantedPlacement>(WantedBy(*rules));
  }
  MutexLock lock(mutex_);
  rules_ = rules;
  return wanted_ = std::move(wanted);
}

}  // namespace belfry::replicas
