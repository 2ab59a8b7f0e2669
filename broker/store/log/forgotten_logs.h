// SPDX-License-Identifier: Apache-2.0
//
// A bounded summary of the logs that a store has forgotten, so that a reader that missed their
// messages still gets a gap. Each log's name, and each of its prefixes that ends with a dot, hashes
// to a cell that records the last message of any such log. Cells are shared, so a reader may get a
// gap although it missed nothing, but never the reverse.
//
// Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/core/replay/replay_topic.h"
#include "common/mutex.h"
#include "common/topic/filter.h"

namespace belfry::store {

class ForgottenLogs {
 public:
  struct Cell {
    core::Removed::Stored last{};
    // See core::Removed.
    uint64_t since = 0;
  };

  // Records a forgotten log. Returns the numbers of the cells that have changed.
  std::vector<uint32_t> Add(std::string_view topic, const Cell& lost);
  // Returns the filter's cell. Commit 0 means that no matching log was forgotten.
  Cell LastOf(FilterView filter) const;

  // Read and restore a cell, for a store that persists the summary.
  Cell cell(uint32_t number) const;
  void Load(uint32_t number, const Cell& lost);

 private:
  // Returns true if the cell has changed.
  bool Raise(uint32_t number, const Cell& lost) BELFRY_REQUIRES(mutex_);

  mutable Mutex mutex_;
  // Empty until the first log is forgotten.
  std::vector<Cell> cells_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
