// SPDX-License-Identifier: Apache-2.0
//
// Computes when a batch was stored, by the retention clock. Batches carry wall-clock timestamps,
// because readers search them by time; if the wall clock was set back, the timestamps are *raised*
// so that they never decrease. This class records how far the wall clock was ahead of the retention
// clock, for *runs* of commits:
//
//     wall clock    10:00 ─────── 10:30 │ set 2 h ahead: 12:30 ───── 13:00 │ corrected: 11:00 ──
//     runs          ahead by 0          │ by 2 h                           │ by 0
//
// A single run lasts until the wall clock jumps. While timestamps are raised, a new run begins
// every minute. When there are too many runs, neighbours are merged, and their messages count as a
// few percent younger than they are, so the error never deletes a message too early.
//
//     row = now:8 boot:8 since_boot:8 (commit:8 began:8 ahead:8)*runs      RetentionClock::Kept
//
// Threads: Thread-safe. Units: µs of the retention clock, except where the wall clock is named.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk/retention_clock.h"
#include "common/mutex.h"

namespace belfry::store {

class StorageTimes {
 public:
  // The state that a store persists.
  struct Kept {
    std::optional<RetentionClock::Kept> clock{};
    // From `commit` on, which was stored at `began_us` or later, the wall clock led by `ahead_us`.
    struct Run {
      uint64_t commit = 0;
      int64_t began_us = 0;
      int64_t ahead_us = 0;

      bool operator==(const Run&) const = default;
    };
    std::vector<Run> runs{};
  };
  static std::optional<Kept> Decode(std::string_view row);

  // `last_commit` is the store's latest commit.
  StorageTimes(const Clock& clock, Kept kept, uint64_t last_commit);

  int64_t NowMicros() const { return clock_.NowMicros(); }

  // Records that the writer stores `commit` now, at wall-clock time `wall_us`, in a batch with the
  // timestamp `stamped_us`. Returns true if the row must be stored with the batch, because a run
  // begins or this is the first commit since the store was opened.
  bool Note(uint64_t commit, int64_t wall_us, int64_t stamped_us);
  // Returns when the batch with this commit and timestamp was stored.
  int64_t StoredAt(uint64_t commit, int64_t stamped_us) const;
  // Encodes the row with the current state.
  std::string Encode();

 private:
  using Run = Kept::Run;

  void Begin(const Run& run) BELFRY_REQUIRES(mutex_);

  const RetentionClock clock_;
  mutable Mutex mutex_;
  std::vector<Run> runs_ BELFRY_GUARDED_BY(mutex_);
  uint64_t last_commit_ BELFRY_GUARDED_BY(mutex_);
  // How far the wall clock is ahead now, and whether batches of the last run have a raised time.
  int64_t ahead_us_ BELFRY_GUARDED_BY(mutex_) = 0;
  bool raised_ BELFRY_GUARDED_BY(mutex_) = false;
  bool noted_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::store
