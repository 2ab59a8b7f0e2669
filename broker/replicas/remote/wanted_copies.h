// SPDX-License-Identifier: Apache-2.0
//
// What the settings of topics say of their copies.
//
// Threads: WantedCopies is a value; CopyRules Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "broker/replicas/remote/shard_map.h"
#include "broker/store/topic_rules.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::replicas {

struct WantedCopies {
  // Numbers of copies that topics ask for, but one.
  std::set<uint64_t> replicas;
  // By place: another number whenever other topics may be there. Never 0.
  std::array<uint64_t, ShardMap::kPlaces + 1> places{};
  // A topic that is set to what the filters say has no effect on `places`.
  bool looked_through = true;
};

// As the copies of a log know them.
inline TopicSettings SettingsOfCopy(TopicSettings settings) {
  settings.replicas = 1;
  return settings;
}

// That all topics of the filter have, but for those set by name; 0: no log on disk; none: they
// differ, or may.
std::optional<uint64_t> CopiesOf(const store::TopicRules& rules, const RuleFilter& filter);

WantedCopies WantedBy(const store::TopicRules& rules);

// The logs of such topics may each be on one node alone.
bool IsAlone(const TopicSettings& settings);

// Each copy needs a node of its own; `nodes`: how many are to keep any.
Status EnoughNodes(uint64_t replicas, size_t nodes);

// WantedBy, worked out once for each change of the settings that can move a log.
class CopyRules {
 public:
  using Rules = std::shared_ptr<const store::TopicRules>;
  std::shared_ptr<const WantedCopies> Of(const Rules& rules);
  std::shared_ptr<const WantedCopies> Of(const store::TopicRules& rules) {
    return Of(std::make_shared<const store::TopicRules>(rules));
  }

 private:
  Mutex mutex_;
  Rules rules_ BELFRY_GUARDED_BY(mutex_);
  std::shared_ptr<const WantedCopies> wanted_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
