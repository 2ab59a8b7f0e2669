// SPDX-License-Identifier: Apache-2.0
//
// The catalog of the logs that this node serves, to peers and to itself: its single-replica logs,
// and the logs of the shards that it leads. Topics of other shards are refused with kOwnerAway. A
// shard's in-memory topics live in this node's own store only while it leads the shard; the next
// leader starts new logs.
//
// Threads: Thread-safe. Ownership: the constructor's arguments outlive the object.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/replay/replay_catalog.h"
#include "broker/replicas/former_leaders.h"
#include "broker/replicas/moves/arriving_logs.h"
#include "broker/replicas/moves/places.h"
#include "broker/replicas/moves/waiting_appends.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/settings/led_log_settings.h"
#include "broker/store/settings/topic_catalog.h"

namespace belfry::replicas {

class LedTopics final : public core::ReplayCatalog, private WaitingAppends::Catalog {
 public:
  LedTopics(Places& cluster, store::TopicCatalog& own, const ArrivingLogs& arriving,
            core::CommitListener& listener, const Clock& clock, observability::Log& lines)
      : ReplayCatalog(&own),
        cluster_(cluster),
        own_(own),
        arriving_(arriving),
        clock_(clock),
        lines_(lines),
        waiting_(*this, listener, clock) {}

  // Applies the current settings, which may have changed under another leader, to a shard's logs.
  // `may_end` means that they changed just now: logs of topics that are no longer persistent are
  // deleted.
  void Conform(uint32_t group, const store::TopicScope& scope, bool may_end) const;
  // Deletes the shard's in-memory logs. Call when this node gains or loses the leadership.
  void ForgetMemory(uint32_t group);
  // Deletes the in-memory logs in `scope` that this node does not serve. `is_own` returns whether
  // this node is the home of a single-replica topic.
  void ForgetMemory(const store::TopicScope& scope,
                    const std::function<bool(std::string_view topic)>& is_own);
  FormerLeaders& former_leaders() { return former_leaders_; }
  // Sets whether another node may lead the shard by now. If so, in-memory topics refuse publishes.
  void SetDoubt(uint32_t group, bool doubt) { doubts_.at(group) = doubt; }
  // Returns true if this node may hold in-memory logs of the shard.
  bool uses_memory(uint32_t group) const { return uses_memory_.at(group); }
  auto groups_in_memory() const {
    return std::count(uses_memory_.begin(), uses_memory_.end(), true);
  }

  // Invalidates cached lookups after single-replica logs have arrived.
  void OnArrived() { version_.fetch_add(1); }
  // Resumes the publishes whose log has arrived, and fails those that have waited too long.
  void RetryWaiting() {
    if (waiting_.any()) waiting_.Retry();
  }

  Entry Open(std::string_view topic) override {
    return OpenFor(topic, {.copies = own_.rules()->For(topic).settings.replicas != 1});
  }
  // Returns the log for an append. If the append was sent to a shard (`route.copies`), fails with
  // kOwnerAway unless this node serves the shard under the leadership that `route` names.
  Entry OpenFor(std::string_view topic, const Route& route) override;
  Entry Find(std::string_view topic) const override;
  bool OnlyReplay(FilterView filter) const override { return own_.OnlyReplay(filter); }
  bool IsDeclaredLive(std::string_view topic) const override { return own_.IsDeclaredLive(topic); }
  bool IsDecided(std::string_view topic) const override {
    return cluster_.decided() || cluster_.ReplicasOf(topic).decided();
  }
  // Returns 0 while another node may lead the topic's shard without this node knowing.
  uint64_t TenureOf(std::string_view topic) const override;
  Placement PlacementOf(FilterView filter) const override;
  void Delete(std::string topic, std::function<void(Status)> done) override;
  void List(FilterView filter, Query query, std::function<void(Listing)> done) const override;
  std::vector<core::StorePosition> committed() const override;
  ErrorCode health() const override { return own_.health(); }

 private:
  // ArrivingLogs::times_served plus 1 for each shard, or 0 if this node lacks some of the shard's
  // logs. Index 0 stands for all of this node's single-replica logs.
  using Serving = std::array<uint64_t, ShardMap::kGroups + 1>;

  Serving ServingBy(const PlacementCache::Rules& rules) const;
  uint64_t DigestOf(const PlacementCache::Rules& rules) const;
  void ListOne(std::string topic, Query query, std::function<void(Listing)> done) const;
  // Lists this node's own stores and the shards that it serves. May block.
  Listing ListNow(FilterView filter, const Query& query) const;
  // Returns null unless this node serves the shard.
  std::shared_ptr<store::TopicStore> LogOf(uint32_t group) const;
  // Adds the committed position of each shard that this node serves.
  void AddCommitted(std::vector<core::StorePosition>& positions) const;
  // Opens a replicated topic.
  Entry OpenLed(std::string_view topic, const PlacementCache::Rules& rules,
                const TopicSettings& settings, const Route& route);
  // Opens a single-replica topic.
  Entry OpenAtHome(std::string_view topic, const PlacementCache::Rules& rules,
                   const TopicSettings& settings);
  // Opens a topic for the publishes that are waiting for its log.
  Entry OpenWaited(std::string_view topic) override;
  // Returns `entry`, a lookup in this node's own store, with an error if the log is missing but may
  // still arrive.
  Entry FindAtHome(std::string_view topic, Entry entry) const;
  // Looks the topic up once, and so may miss a log that is moving.
  Entry FindOnce(std::string_view topic) const;
  void DeleteFromMemory(
      const store::TopicScope& scope,
      const std::function<bool(std::string_view topic, const TopicSettings&)>& is_over);
  // Returns the error for a topic whose log is not available in `place`.
  ErrorCode WhyNot(uint32_t place) const;

  Places& cluster_;
  store::TopicCatalog& own_;
  const ArrivingLogs& arriving_;
  const Clock& clock_;
  observability::Log& lines_;
  std::array<std::atomic<bool>, ShardMap::kGroups + 1> uses_memory_{};
  std::array<std::atomic<bool>, ShardMap::kGroups + 1> doubts_{};
  // When each shard's in-memory logs last began from nothing.
  std::array<std::atomic<uint64_t>, ShardMap::kGroups + 1> memory_since_unix_us_{};
  mutable std::array<LedLogSettings, ShardMap::kGroups + 1> settings_;
  mutable PlacementCache copies_;
  FormerLeaders former_leaders_;
  WaitingAppends waiting_;
};

}  // namespace belfry::replicas
