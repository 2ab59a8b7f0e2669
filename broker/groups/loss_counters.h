// SPDX-License-Identifier: Apache-2.0
//
// The dead letters and gaps of the consumer groups that run on this node or have just left it.
// Alerts depend on these counters, and a group can move between a loss and the next scrape.
//
// Threads: Confined to the host's reactor.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/duration.h"

namespace belfry::groups {

struct GroupLosses {
  std::string group;
  uint64_t lag = 0;
  uint64_t dead = 0;
  uint64_t gaps = 0;
  // 0: none. A loss that is merged into an undelivered gap changes this, but not `gaps`.
  int64_t last_loss_unix_us = 0;

  bool any() const { return dead != 0 || gaps != 0; }
};

class LossCounters {
 public:
  // Prometheus must scrape at least every five minutes, or its series go stale.
  static constexpr Duration kKeptFor = std::chrono::minutes(10);

  // Keeps the final totals of a group that this node no longer runs.
  void OnLeft(const GroupLosses& totals, Instant now) {
    if (!totals.any()) return;
    Former& former = former_[totals.group];
    Add(totals, former.totals);
    former.seen_at = now;
  }

  // Returns the groups in `running`, followed by those that left within kKeptFor. A group that has
  // returned continues its earlier counts, because Prometheus takes a decrease for a restart.
  std::vector<GroupLosses> Count(std::vector<GroupLosses> running, Instant now) {
    std::map<std::string, Former> returned;
    for (GroupLosses& totals : running) {
      auto former = former_.extract(totals.group);
      if (former.empty()) continue;
      Add(former.mapped().totals, totals);
      former.mapped().seen_at = now;
      returned.insert(std::move(former));
    }
    std::erase_if(former_, [&](const auto& each) { return now - each.second.seen_at > kKeptFor; });
    for (const auto& [name, former] : former_) running.emplace_back(former.totals).group = name;
    former_.merge(returned);
    return running;
  }

 private:
  struct Former {
    GroupLosses totals;
    Instant seen_at{};
  };

  static void Add(const GroupLosses& more, GroupLosses& sum) {
    sum.dead += more.dead;
    sum.gaps += more.gaps;
    sum.last_loss_unix_us = std::max(sum.last_loss_unix_us, more.last_loss_unix_us);
  }

  std::map<std::string, Former> former_;
};

}  // namespace belfry::groups
