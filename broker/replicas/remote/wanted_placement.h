// SPDX-License-Identifier: Apache-2.0
//
// Derives from the topic settings which replication factors are in use, and when logs may have to
// move between places.
//
// Threads: WantedPlacement is a value; PlacementCache is Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "broker/replicas/remote/shard_map.h"
#include "broker/store/settings/topic_rules.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::replicas {

struct WantedPlacement {
  // The replication factors above 1 that topics ask for.
  std::set<uint64_t> replicas;
  // A settings fingerprint for each place, which changes whenever the set of topics that belong
  // there may have changed. Never 0.
  std::array<uint64_t, ShardMap::kPlaces + 1> places{};
  // True if the filters were few enough to compare each topic with them. A topic whose own settings
  // agree with the filters then has no effect on `places`.
  bool looked_through = true;
};

// Returns the settings as a log stores them: always with a replication factor of 1.
inline TopicSettings SettingsOfReplica(TopicSettings settings) {
  settings.replicas = 1;
  return settings;
}

// Returns the replication factor of all topics that match the filter, ignoring per-topic settings.
// Zero means that they are not persistent, and nullopt that they may differ.
std::optional<uint64_t> ReplicationFactorOf(const store::TopicRules& rules,
                                            const RuleFilter& filter);

WantedPlacement WantedBy(const store::TopicRules& rules);

// Returns true for a replay topic with a single replica.
bool IsSingleReplica(const TopicSettings& settings);

// Fails if there are fewer storage nodes (`nodes`) than replicas.
Status EnoughNodes(uint64_t replicas, size_t nodes);

// Caches WantedBy, and recomputes it only after a settings change that can move a log.
class PlacementCache {
 public:
  using Rules = std::shared_ptr<const store::TopicRules>;
  std::shared_ptr<const WantedPlacement> Of(const Rules& rules);
  std::shared_ptr<const WantedPlacement> Of(const store::TopicRules& rules) {
    return Of(std::make_shared<const store::TopicRules>(rules));
  }

 private:
  Mutex mutex_;
  Rules rules_ BELFRY_GUARDED_BY(mutex_);
  std::shared_ptr<const WantedPlacement> wanted_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
