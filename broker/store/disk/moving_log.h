// SPDX-License-Identifier: Apache-2.0
//
// Moves a log from one store to another, with all that row_kinds.h says: its epoch, offsets, ages,
// producers, idempotency keys and key-value entries. Forgotten topics move in the same way.
//
//     the old store: Seal, Export ── moving_rows.h ──▶ Import: the new one
//
// The new store assigns its own topic id. Until all rows have arrived, it holds the log with
// replay = none and does not list it. Messages and idempotency keys can be exported before the log
// is sealed; later ones follow in a later export.
//
// The retention clocks of two stores differ, so times are shifted by the difference. Messages keep
// their distance by their timestamps, and neither the oldest nor the newest gets older than it is.
//
// Threads: the functions block, and may run on any thread. Ownership: everything that
// MovingAround refers to outlives the calls.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk/disk_reader.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/disk_writer.h"
#include "broker/store/disk/forgotten_rows.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/status.h"

namespace belfry::store {

// The parts of a disk store that a log move needs.
struct MovingAround {
  RocksStore& store;
  uint64_t store_id;
  // Random, and new whenever the store is opened, or a shard has a new leader.
  uint64_t life;
  DiskTopics& topics;
  // Logs that have only partly arrived.
  DiskTopics& arriving;
  ChangedTopics& changed;
  RecentValues& recent;
  ForgottenRows& forgotten;
  DiskReader& reader;
  DiskWriter& writer;
  StorageTimes& times;
  // The MessageLog to which the topics' handles refer.
  core::MessageLog& face;
  std::atomic<uint64_t>& last_topic_id;
};

// Deletes all rows of a partly arrived log, because another topic may get its id after a restart.
void DropArrivingRows(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch);

// Implement TopicStore::Export, ExportForgotten and Import (log_import.cc).
Status ExportLog(const MovingAround& around, const DiskTopic& topic, size_t bytes_max,
                 MovingPlace& place, std::string& rows);
Status ExportForgottenRows(const MovingAround& around, const ForgottenSearch& search,
                           size_t bytes_max, std::string& after, std::string& rows);
StatusOr<std::vector<MovingLog>> ImportLogs(const MovingAround& around, std::string_view rows,
                                            const SettingsFor& settings);

}  // namespace belfry::store
