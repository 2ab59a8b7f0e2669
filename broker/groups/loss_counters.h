// SPDX-License-Identifier: Apache-2.0
//
// The dead letters and gaps of the consumer groups that run on this node or have just left it.
// Alerts depend on these counters, and a group can move between a loss and the next scrape.
//
// Threads: Confined to the host's reactor.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "common/clock.h"
#include "common/duration.h"

namespace belfry::groups {

class LossCounters {
 public:
  // Prometheus must scrape at least every five minutes, or its series go stale.
  static constexpr Duration kKeptFor = std::chrono::minutes(10);

  static bool HasLosses(const v1::GroupStatus& totals) {
    return totals.dead() != 0 || totals.gaps() != 0;
  }

  // Keeps the final totals of a group that this node no longer runs.
  void OnLeft(const v1::GroupStatus& totals, Instant now) {
    if (!HasLosses(totals)) return;
    Former& former = former_[totals.group()];
    Add(totals, former.totals);
    former.seen_at = now;
  }

  // Returns the groups in `running`, followed by those that left within kKeptFor. A group that has
  // returned continues its earlier counts, because Prometheus takes a decrease for a restart.
  std::vector<v1::GroupStatus> Count(std::vector<v1::GroupStatus> running, Instant now) {
    std::map<std::string, Former> returned;
    for (v1::GroupStatus& totals : running) {
      auto former = former_.extract(totals.group());
      if (former.empty()) continue;
      Add(former.mapped().totals, totals);
      former.mapped().seen_at = now;
      returned.insert(std::move(former));
    }
    std::erase_if(former_, [&](const auto& each) { return now - each.second.seen_at > kKeptFor; });
    for (const auto& [name, former] : former_) running.emplace_back(former.totals).set_group(name);
    former_.merge(returned);
    return running;
  }

 private:
  struct Former {
    v1::GroupStatus totals;
    Instant seen_at{};
  };

  static void Add(const v1::GroupStatus& more, v1::GroupStatus& sum) {
    sum.set_dead(sum.dead() + more.dead());
    sum.set_gaps(sum.gaps() + more.gaps());
  }

  std::map<std::string, Former> former_;
};

}  // namespace belfry::groups
