// SPDX-License-Identifier: Apache-2.0
//
// Reads a store's batches: chunks for readers, places by time and commit, where retention may cut.
// Each batch is verified before anything of it is used: checksum, topic, epoch, base, and that it
// goes on where the one before ended. What is not as it was written is kStoreDamaged.
//
// Threads: Thread-safe; may block on the disk. Ownership: what it is given outlives it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/observability/repeated_warning.h"
#include "broker/store/disk/disk_counters.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/topic_scan.h"
#include "broker/store/rocks/rocks_store.h"

namespace belfry::store {

class DiskReader {
 public:
  DiskReader(RocksStore& store, DiskTopics& topics, DiskCounters& counters,
             core::MemoryBudget* budget, const Clock& clock, observability::Log& log);

  // Of the log, not of values.
  core::ReadAnswer Read(const core::ReadRequest& request);
  std::pair<ErrorCode, core::Offset> Locate(const core::ReplayTopic& topic,
                                            const core::Landmark& landmark);

  // The batch that has this offset, which is in [floor, head). None: it is damaged, which was
  // counted and logged.
  std::optional<BatchHead> HeadAt(const DiskTopic& topic, core::Offset offset);
  // The base of the first batch at `from` or behind that `reached` says yes to; `head` if there is
  // none. From the first such batch on it says yes to all. None: damaged, unless it looks past
  // damage; what it finds may then be a damaged offset.
  using Reached = std::function<bool(const BatchHead&)>;
  std::optional<core::Offset> FirstBatch(const DiskTopic& topic, core::Offset from,
                                         core::Offset head, const Reached& reached,
                                         bool past_damage = false);

 private:
  // The batch with this offset, asked for in their order.
  using BatchAt = std::function<std::optional<StoredBatch>(core::Offset)>;

  // False: what stands at `from` is damaged or missing.
  bool ReadChunk(core::Offset from, core::Offset to, const core::ReadRequest& request,
                 const BatchAt& batch_at, core::ReadAnswer* answer);
  // `problem`: why a search in all files failed.
  void ReadPastDamage(const DiskTopic& topic, core::Offset from, core::Offset to,
                      const core::ReadRequest& request, const std::string& problem,
                      core::ReadAnswer* answer);
  // Counts and logs it, unless that offset is gone.
  void Damaged(const DiskTopic& topic, core::Offset offset, const std::string& why);
  core::Offset RefineTime(const DiskTopic& topic, core::Offset base, core::Offset floor,
                          core::Offset head, uint64_t time);

  RocksStore& store_;
  DiskTopics& topics_;
  DiskCounters& counters_;
  core::MemoryBudget* const budget_;
  observability::RepeatedWarning damaged_;
};

}  // namespace belfry::store
