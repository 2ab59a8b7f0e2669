// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/led_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/replicas/remote/shard_map.h"
#include "common/fnv1a.h"

namespace belfry::replicas {

std::shared_ptr<store::TopicStore> LedTopics::LogOf(uint32_t group) const {
  return arriving_.served(group) == ArrivingLogs::Served::kNot ? nullptr : cluster_.LedLog(group);
}

void LedTopics::AddCommitted(std::vector<core::StorePosition>& positions) const {
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    if (LogOf(group) != nullptr) positions.push_back(cluster_.FindReplica(group)->committed());
  }
}

void LedTopics::Conform(uint32_t group, const store::TopicScope& scope, bool may_end) const {
  const auto log = cluster_.LedLog(group);
  if (log == nullptr) return;
  const auto is_here = [group](const std::string& topic) {
    return ShardMap::ShardOf(topic) == (group - 1) % ShardMap::kShards;
  };
  if (!scope.all && scope.filters.empty() && std::ranges::none_of(scope.topics, is_here)) return;
  store::FollowPlacement(*log, *own_.rules(), scope);
  const std::vector<std::string> unserved = settings_.at(group).Conform(*log, own_, scope, may_end);
  if (unserved.empty()) return;
  lines_.Warn(
      "topics have replicas on disk, but their settings no longer have replay = \"disk\": the "
      "replicas are retained but not served; restore the setting to get the messages back",
      {{"topics", unserved.size()}, {"example", unserved.front()}});
}

// ---- in memory

void LedTopics::DeleteFromMemory(
    const store::TopicScope& scope,
    const std::function<bool(std::string_view topic, const TopicSettings&)>& is_over) {
  std::vector<std::string> over;
  scope.ForEachLog(own_.memory(),
                   [&](const Ref<const core::ReplayTopic>& topic, const TopicSettings& settings) {
                     if (is_over(topic->name(), settings)) over.push_back(topic->name());
                   });
  for (const std::string& topic : over) own_.memory().Abandon(topic);
}

void LedTopics::ForgetMemory(uint32_t group) {
  memory_since_unix_us_.at(group) = static_cast<uint64_t>(clock_.WallUnixMicros());
  if (!uses_memory_.at(group).exchange(false)) return;
  DeleteFromMemory(
      store::TopicScope::All(), [group](std::string_view topic, const TopicSettings& settings) {
        return settings.replicas != 1 && ShardMap::GroupOf(topic, settings.replicas) == group;
      });
}

void LedTopics::ForgetMemory(const store::TopicScope& scope,
                             const std::function<bool(std::string_view topic)>& is_own) {
  DeleteFromMemory(scope, [&](std::string_view topic, const TopicSettings& settings) {
    if (settings.replicas == 1) return !is_own(topic);
    const uint32_t group = ShardMap::GroupOf(topic, settings.replicas);
    uses_memory_.at(group) = true;
    // Keep the log even if a settings change has briefly paused the shard.
    return cluster_.LedLog(group) == nullptr;
  });
}

// ---- all topics

core::ReplayCatalog::Entry LedTopics::OpenFor(std::string_view topic, const Route& route) {
  const auto rules = own_.rules();
  const TopicSettings settings = rules->For(topic).settings;
  Entry entry{.error = ErrorCode::kOwnerAway, .replay = true, .replicas = settings.replicas};
  if (route.copies) {
    return settings.replicas == 1 ? entry : OpenLed(topic, rules, settings, route);
  }
  if (settings.replicas == 1) {
    entry = OpenAtHome(topic, rules, settings);
    // Waiting publishes go first, to preserve the order.
    RetryWaiting();
  } else {
    // The sender does not know yet that the log is about to move.
    if (own_.disk() != nullptr) entry.topic = own_.disk()->Find(topic);
    // The log has already moved, so the sender must retry at the new place.
    if (entry.topic && entry.topic->moved_away()) {
      entry.topic = {};
      return entry;
    }
    if (entry.topic) entry.error = ErrorCode::kNone;
  }
  if (entry.error == ErrorCode::kOwnerAway) {
    entry.topic = settings.replicas == 1 ? waiting_.HandleOf(topic)
                                         : cluster_.HandleAtLeader(topic, settings.replicas);
    entry.error = ErrorCode::kNone;
  }
  entry.keeps_values = settings.keys != 0;
  return entry;
}

core::ReplayCatalog::Entry LedTopics::OpenLed(std::string_view topic,
                                              const PlacementCache::Rules& rules,
                                              const TopicSettings& settings, const Route& route) {
  const Entry away{.error = ErrorCode::kOwnerAway, .replay = true, .replicas = settings.replicas};
  const uint32_t group = ShardMap::GroupOf(topic, settings.replicas);
  const auto log = LogOf(group);
  if (log == nullptr) return away;
  Entry entry = away;
  if (settings.replay == ReplayKind::kMemory) {
    entry = own_.Open(topic);
    entry.in_memory = true;
    // Check after Open, because this node may have lost the leadership just before.
    uses_memory_.at(group) = true;
    if (doubts_.at(group) || !cluster_.sure_of_leadership()) return away;
    // The previous leader's log is gone and may have had this message. Storing it again would
    // deliver it twice.
    if (route.again) entry = {.error = ErrorCode::kOwnerLost, .replay = true};
  } else {
    entry.topic = log->Find(topic);
    // Create also keeps an idle log from being forgotten under the append.
    if ((!entry.topic || entry.topic->idle()) &&
        (arriving_.HasAll(group, rules) || core::Mutated(core::Mutant::kLogMadeInGroupTooEarly))) {
      entry.topic = log->Create(topic, SettingsOfReplica(settings));
    }
    entry.error = entry.topic ? ErrorCode::kNone : WhyNot(group);
  }
  // Check the route last, too. A publish sent to an earlier leadership, even this node's own, may
  // follow publishes that were refused then. Refusing it makes the sender resend all in order.
  const bool is_current = route.term == 0 || (route.term == cluster_.FindReplica(group)->term() &&
                                              route.served == arriving_.times_served(group));
  return is_current ? entry : away;
}

core::ReplayCatalog::Entry LedTopics::OpenAtHome(std::string_view topic,
                                                 const PlacementCache::Rules& rules,
                                                 const TopicSettings& settings) {
  const bool is_sure = settings.replay != ReplayKind::kDisk ||
                       arriving_.HasAll(ShardMap::PlaceOf(topic, 1), rules) ||
                       core::Mutated(core::Mutant::kLogMadeAtHomeTooEarly);
  Entry alone = is_sure ? Entry() : FindAtHome(topic, own_.Find(topic));
  if (alone.error != ErrorCode::kNone) return alone;
  if (settings.replay != ReplayKind::kNone) {
    const ReplicaCount replicas = cluster_.ReplicasOf(topic);
    if (!replicas.decided() || replicas.count != 1) {
      return {.error = ErrorCode::kOwnerAway, .replay = true};
    }
  }
  return own_.Open(topic);
}

core::ReplayCatalog::Entry LedTopics::OpenWaited(std::string_view topic) {
  const auto rules = own_.rules();
  const TopicSettings settings = rules->For(topic).settings;
  if (settings.replicas == 1) return OpenAtHome(topic, rules, settings);
  // The topic has become replicated in the meantime.
  return {.topic = cluster_.HandleAtLeader(topic, settings.replicas),
          .replay = true,
          .replicas = settings.replicas};
}

ErrorCode LedTopics::WhyNot(uint32_t place) const {
  // kOwnerAway makes the sender wait for the next leader, which does not help a partly served
  // place.
  return arriving_.served(place) == ArrivingLogs::Served::kPartly ? ErrorCode::kStoreOffline
                                                                  : ErrorCode::kOwnerAway;
}

core::ReplayCatalog::Entry LedTopics::FindAtHome(std::string_view topic, Entry entry) const {
  if (entry.topic || !entry.replay || entry.in_memory || entry.error != ErrorCode::kNone) {
    return entry;
  }
  const uint32_t home = ShardMap::PlaceOf(topic, 1);
  if (!arriving_.HasAll(home, own_.rules())) entry.error = WhyNot(home);
  return entry;
}

core::ReplayCatalog::Entry LedTopics::Find(std::string_view topic) const {
  const auto has_no_log = [](const Entry& entry) {
    return entry.replay && !entry.topic && entry.error == ErrorCode::kNone;
  };
  Entry entry = FindOnce(topic);
  // Readers treat a missing log as a RESET. But a log may arrive between the lookup and the check
  // for pending moves, or leave after a settings change. So a log counts as missing only after two
  // lookups under the same settings.
  while (has_no_log(entry)) {
    const PlacementCache::Rules rules = own_.rules();
    entry = FindOnce(topic);
    if (has_no_log(entry)) entry = FindOnce(topic);
    if (rules == own_.rules()) break;
  }
  return entry;
}

core::ReplayCatalog::Entry LedTopics::FindOnce(std::string_view topic) const {
  Entry entry = own_.Find(topic);
  if (entry.replicas == 1 && entry.replay) {
    const ReplicaCount replicas = cluster_.ReplicasOf(topic);
    if (!replicas.known()) {
      entry.topic = {};
      entry.error = ErrorCode::kOwnerAway;
      return entry;
    }
    // A settings change since the lookup above takes effect in the next call.
    if (!replicas.decided()) entry.replicas = replicas.count;
  }
  if (entry.replicas == 1) return FindAtHome(topic, std::move(entry));
  const uint32_t group = ShardMap::GroupOf(topic, entry.replicas);
  const auto log = LogOf(group);
  if (log != nullptr) entry.topic = entry.in_memory ? own_.memory().Find(topic) : log->Find(topic);
  const bool has_all = log != nullptr && (entry.in_memory || arriving_.HasAll(group, own_.rules()));
  if (!entry.topic && !has_all) entry.error = WhyNot(group);
  return entry;
}

void LedTopics::Delete(std::string topic, std::function<void(Status)> done) {
  const Entry entry = Find(topic);
  // Until the place has all its logs, a deleted log could arrive again from its previous place.
  const auto has_all = [&] {
    return arriving_.HasAll(ShardMap::PlaceOf(topic, entry.replicas), own_.rules());
  };
  // A log that was created here may block one that arrives from a backup, so allow its deletion.
  const bool began_here = entry.topic && entry.topic->moved().store == 0;
  if (entry.replicas == 1 && IsDecided(topic) && (entry.in_memory || began_here || has_all())) {
    return own_.Delete(std::move(topic), std::move(done));
  }
  if (entry.error != ErrorCode::kNone) {
    return done(Unavailable(std::string(ErrorCodeText(entry.error))));
  }
  if (entry.in_memory) return own_.Delete(std::move(topic), std::move(done));
  const uint32_t group = ShardMap::GroupOf(topic, entry.replicas);
  if (!has_all()) {
    return done(
        Unavailable("topics in the same shard are waiting for an unavailable node; see /readyz"));
  }
  const auto log = LogOf(group);
  if (log == nullptr) return done(Unavailable(std::string(ErrorCodeText(ErrorCode::kOwnerAway))));
  if (entry.topic && log->Delete(topic, [done] { done({}); })) return;
  // RemoteLog::Delete has found a log, or the row of a forgotten one.
  log->DeleteForgotten(topic, [done] { done({}); });
}

uint64_t LedTopics::TenureOf(std::string_view topic) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  if (replicas == 1) return 1;
  const uint32_t group = ShardMap::GroupOf(topic, replicas);
  return LogOf(group) != nullptr && !doubts_.at(group) && cluster_.sure_of_leadership() ? 1 : 0;
}

// ---- listings

uint64_t LedTopics::DigestOf(const PlacementCache::Rules& rules) const {
  return Fnv1a(fmt::format("{}", fmt::join(copies_.Of(rules)->places, " "))) | 1;
}

core::ReplayCatalog::Placement LedTopics::PlacementOf(FilterView filter) const {
  // Read `decided` first, because the rules change before it does.
  const bool decided = cluster_.decided();
  const PlacementCache::Rules rules = own_.rules();
  return {rules->ReplicasWithin(filter), DigestOf(rules), decided};
}

LedTopics::Serving LedTopics::ServingBy(const PlacementCache::Rules& rules) const {
  Serving serving{};
  if (!cluster_.decided()) return serving;
  serving[0] = arriving_.HasAllHomeLogs() ? 1 : 0;
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    const uint64_t times = arriving_.times_served(group);
    if (arriving_.HasAll(group, rules) && LogOf(group) != nullptr) serving.at(group) = times + 1;
  }
  return serving;
}

core::ReplayCatalog::Listing LedTopics::ListNow(FilterView filter, const Query& query) const {
  // Read the committed positions before the topics, as ReplayCatalog requires.
  Listing listing{.committed = committed()};
  const auto leads = [this](std::string_view topic, uint64_t replicas) {
    return LogOf(ShardMap::GroupOf(topic, replicas)) != nullptr;
  };
  own_.AddOwn(filter, query, leads, listing);
  const PlacementCache::Rules rules = own_.rules();
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    const uint64_t replicas = ShardMap::ReplicasOf(group);
    if (filter.kind == FilterKind::kLiteral && ShardMap::GroupOf(filter.text, replicas) != group) {
      continue;
    }
    if (const auto log = LogOf(group)) {
      store::AddToListing(*log, {.replicas = replicas}, *rules, filter, query, listing);
      const auto is_in_memory = [replicas](const TopicSettings& settings) {
        return settings.replay == ReplayKind::kMemory && settings.replicas == replicas;
      };
      const uint64_t since = memory_since_unix_us_.at(group);
      if (since > listing.memory_since_unix_us && rules->AnyWithin(filter, is_in_memory)) {
        listing.AddMemorySince(since);
      }
    }
  }
  const auto fails_over = [](const TopicSettings& settings) {
    return settings.replay == ReplayKind::kMemory && settings.replicas != 1;
  };
  if (rules->AnyWithin(filter, fails_over)) listing.takeovers = former_leaders_.takeovers();
  return listing;
}

void LedTopics::List(FilterView filter, Query query, std::function<void(Listing)> done) const {
  if (filter.kind == FilterKind::kLiteral) {
    return ListOne(std::string(filter.text), std::move(query), std::move(done));
  }
  const PlacementCache::Rules rules = own_.rules();
  own_.PostListing([this, filter = Filter(filter), query = std::move(query), rules,
                    before = ServingBy(rules), done = std::move(done)] {
    Listing listing = ListNow(filter, query);
    // Also set an error, for nodes that do not read the coverage.
    for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
      if (arriving_.served(group) != ArrivingLogs::Served::kPartly) continue;
      listing.error = ErrorCode::kOwnerAway;
    }
    if (!arriving_.HasAllHomeLogs()) listing.error = ErrorCode::kOwnerAway;
    // A place is covered only if it was served without interruption during the whole listing.
    const PlacementCache::Rules now = own_.rules();
    const Serving after = ServingBy(now);
    Coverage& coverage = listing.coverage.emplace(Coverage{.placement = DigestOf(rules)});
    for (uint32_t place = 0; place < after.size() && coverage.placement == DigestOf(now); ++place) {
      if (after.at(place) != 0 && after.at(place) == before.at(place)) {
        coverage.shards |= uint64_t{1} << place;
      }
    }
    done(std::move(listing));
  });
}

void LedTopics::ListOne(std::string topic, Query query, std::function<void(Listing)> done) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  const uint32_t group = replicas == 1 ? 0 : ShardMap::GroupOf(topic, replicas);
  const auto find = [this, topic = std::move(topic), query = std::move(query), done] {
    Listing listing = ListNow({FilterKind::kLiteral, topic}, query);
    if (query.want == Want::kPositions) return done(std::move(listing));
    // Only Find knows whether a log is still arriving, or has left.
    Entry entry = Find(topic);
    if (entry.topic && entry.topic->pending())
      listing = ListNow({FilterKind::kLiteral, topic}, query);
    listing.error = entry.error;
    const bool has_row = !listing.topics.empty() && listing.topics.front()->forgotten();
    if (entry.topic && !entry.topic->pending()) {
      listing.topics = {std::move(entry.topic)};
    } else if (!listing.complete() || (!entry.topic && !has_row)) {
      listing.topics.clear();
    }
    done(std::move(listing));
  };
  const auto list = [this, find] { own_.PostListing(find); };
  if (group == 0) return list();
  // Reads start with this listing, and must see every write that was acknowledged before them.
  cluster_.ConfirmLeadership(group, [list, done = std::move(done)](bool leads) {
    leads ? list() : done({.error = ErrorCode::kOwnerAway});
  });
}

std::vector<core::StorePosition> LedTopics::committed() const {
  std::vector<core::StorePosition> positions = own_.committed();
  AddCommitted(positions);
  return positions;
}

}  // namespace belfry::replicas
