// SPDX-License-Identifier: Apache-2.0
//
// What a store has done and how it stands, for metrics and readiness. A store in memory fills in
// what it has.
//
// Threads: values. Units: bytes; counters rise from the start of the process.
#pragma once

#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace belfry::store {

struct StoreStats {
  // Batches that were committed, with their records and their bytes as stored.
  uint64_t commits = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
  // Writes of one or more commits together, and those of them that were synced.
  uint64_t groups = 0;
  uint64_t synced_groups = 0;
  // Spent in writes that were synced.
  Duration sync_time{0};
  // Records that were stored already.
  uint64_t duplicates = 0;
  // Idempotency keys that were stored, and that were deleted after their hour.
  uint64_t idempotency_keys = 0;
  uint64_t expired_idempotency_keys = 0;
  uint64_t refused_full = 0;
  uint64_t refused_busy = 0;
  // Appends that wait for the writer.
  uint64_t queued = 0;
  uint64_t queued_bytes = 0;
  // Of appends whose commits the listener has not had yet.
  uint64_t under_way_bytes = 0;
  uint64_t reads = 0;
  uint64_t read_bytes = 0;
  // Reads that found what was not what had been written.
  uint64_t damaged_reads = 0;
  // Messages that retention removed, and topics that it looked at for it.
  uint64_t trimmed_records = 0;
  // Keys that have a value.
  uint64_t values = 0;
  uint64_t retention_looks = 0;
  uint64_t topics = 0;
  // Held in memory by the database below, whatever the number of topics.
  uint64_t buffer_bytes = 0;
  // Of a store in memory: its messages and entries.
  uint64_t held_bytes = 0;
  // Of the file system, as seen last; below `free_min` appends are refused (full).
  uint64_t free_bytes = 0;
  uint64_t free_min = 0;
  bool full = false;
  // When the write that is under way began, if one is: a disk that hangs shows here.
  std::optional<Instant> writing_since{};
};

}  // namespace belfry::store
