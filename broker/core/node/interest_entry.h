// SPDX-License-Identifier: Apache-2.0
//
// Who wants one filter: two counts for each destination that has any (interest_table.h).
//
// Threads: guarded by the table's lock for its filter. Errors: a count below zero is a bug (CHECK).
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/core/node/destination.h"

namespace belfry::core {

struct InterestCounts {
  // All subscriptions, parked sessions included.
  uint32_t routed = 0;
  // Those that are attended.
  uint32_t active = 0;

  bool none() const { return routed == 0 && active == 0; }
  bool operator==(const InterestCounts&) const = default;
};

struct InterestDelta {
  int32_t routed = 0;
  int32_t active = 0;
};

class InterestEntry {
 public:
  struct Part {
    DestinationId destination = 0;
    // Of a peer: in which resync it was set last.
    uint16_t resync = 0;
    InterestCounts counts{};
  };

  void Change(DestinationId destination, InterestDelta delta);
  // True if the destination had none.
  bool Set(DestinationId destination, InterestCounts counts, uint16_t resync);
  // Raises `routed` to at least 1. Returns the same.
  bool AddRoute(DestinationId destination, uint16_t resync);
  bool empty() const { return more_ == nullptr && first_.counts.none(); }
  // Of all destinations below `end`.
  InterestCounts Sum(DestinationId end) const;

  template <class Visit>
  void ForEach(Visit&& visit) const {
    visit(first_);
    if (more_ == nullptr) return;
    for (const Part& part : *more_) visit(part);
  }

  // Marks of the table: where the filter stands among those that have changed.
  bool routed_gathered = false;
  bool counts_gathered = false;

 private:
  Part& PartOf(DestinationId destination);
  void DropEmptyParts();

  // Nearly every filter has one destination; the others cost one allocation.
  Part first_;
  std::unique_ptr<std::vector<Part>> more_;
};

}  // namespace belfry::core
