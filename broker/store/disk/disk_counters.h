// SPDX-License-Identifier: Apache-2.0
//
// What the parts of a log on disk count, each where it happens; StoreStats is made from it.
//
// Threads: Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include "broker/store/log/store_stats.h"

namespace belfry::store {

struct DiskCounters {
  using Counter = std::atomic<uint64_t>;
  Counter commits{0};
  Counter records{0};
  Counter bytes{0};
  Counter groups{0};
  Counter synced_groups{0};
  Counter sync_ns{0};
  Counter duplicates{0};
  Counter idempotency_keys{0};
  Counter expired_idempotency_keys{0};
  Counter refused_full{0};
  Counter refused_busy{0};
  Counter queued{0};
  Counter queued_bytes{0};
  Counter reads{0};
  Counter read_bytes{0};
  Counter damaged_reads{0};
  Counter trimmed_records{0};
  Counter retention_looks{0};
  // When the write that is under way began, ns of Instant; 0: none is.
  std::atomic<int64_t> writing_since_ns{0};

  static void Add(Counter& counter, uint64_t by = 1) {
    counter.fetch_add(by, std::memory_order_relaxed);
  }

  // Fills only the fields that are counted here.
  StoreStats Read() const {
    StoreStats stats{.commits = commits,
                     .records = records,
                     .bytes = bytes,
                     .groups = groups,
                     .synced_groups = synced_groups,
                     .sync_time = Duration(static_cast<int64_t>(sync_ns)),
                     .duplicates = duplicates,
.idempotency_keys = idempotency_keys,
.expired_idempotency_keys = expired_idempotency_keys,
                     .refused_full = refused_full,
                     .refused_busy = refused_busy,
                     .queued = queued,
                     .queued_bytes = queued_bytes,
                     .reads = reads,
                     .read_bytes = read_bytes,
                     .damaged_reads = damaged_reads,
                     .trimmed_records = trimmed_records,
                     .retention_looks = retention_looks};
    if (const int64_t since = writing_since_ns; since != 0) {
      stats.writing_since = Instant(Duration(since));
    }
    return stats;
  }
};

}  // namespace belfry::store
