// SPDX-License-Identifier: Apache-2.0
//
// How a log on disk is opened. Threads: a value. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "broker/core/message/memory_budget.h"
#include "broker/store/log/empty_logs.h"
#include "broker/store/log/topic_store.h"

namespace belfry::store {

class HolderWatch;
struct DiskCounters;

struct DiskLogOptions {
  std::string directory{};
  // On a tmpfs (node.runtime_dir): a file there proves after a crash of the process that the
  // system lost nothing of topics with durability async. Empty, or not a tmpfs: nothing proves it,
  // and they get a new epoch after every unclean end.
  std::string runtime_directory{};
  // Appends are refused (kStoreFull) while less is free, or less than 5 % of the file system.
  uint64_t free_min = 256ull << 20;
  // Given up when even a quarter of that is gone, so that RocksDB can go on. 0: none.
  uint64_t ballast = 64ull << 20;
  // What may wait for the writer; more is refused (kStoreBusy).
  size_t queue_bytes = 64u << 20;
  size_t readers = 2;
  // Of the journal of recent values (recent_values.h). MemoryPools may allow less. A group's log
  // has a sixteenth.
  size_t recent_values_bytes = SIZE_MAX;
  // Charged with the chunks that readers hold; outlives the log. None: nobody counts.
  core::MemoryBudget* budget = nullptr;
  // Gives epochs: never 0, and none twice. None: the system's chance does.
  std::function<uint64_t()> random{};
  // Asked by Open alone. None: all may.
  MayGoOn may_go_on{};
  // The directory is a copy (origin_file.h), and its original may have gone on.
  bool is_copy = false;
  // Learns of held values; outlives the log. None: they stay.
  HolderWatch* holders = nullptr;
  // A group's log keeps a sixteenth of them.
  EmptyLogOptions empty_logs{};
  // Shared with other logs; outlives the log. None: the log has its own.
  DiskCounters* counters = nullptr;
};

}  // namespace belfry::store
