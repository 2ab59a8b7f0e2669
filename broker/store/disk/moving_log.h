// SPDX-License-Identifier: Apache-2.0
//
// Moves a log from one store to another, preserving its epoch, offsets, times, producer state and
// key-value entries.
//
//     the old store: Seal, Export ── rows ──▶ Import: the new one
//
// Rows travel in the old store's encoding; the new store assigns its own topic id. Until all rows
// have arrived, the new store holds the log with replay = none and does not list it. A log can be
// exported before it is sealed; later appends follow in a later export.
//
//     rows = format:4 store:8 (kind:1 key_size:2 key value_size:4 value)*
//     kind = 'T' a topic, before its other rows    'E' the log's end    'B' a batch
//            'H' a hole of corrupt messages    'P' a producer    'V' a key-value entry
//            'W' the topic is complete
//
// The clocks of two stores differ. For retention, the last message therefore counts as stored when
// the log arrived, and earlier messages as older by the difference of their timestamps.
//
// Threads: ExportLog and ImportLogs block, and may run on any thread. Ownership: everything that
// MovingAround refers to outlives the calls.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/disk_writer.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/row_eraser.h"
#include "common/status.h"

namespace belfry::store {

// The parts of a disk store that a log move needs.
struct MovingAround {
  RocksStore& store;
  uint64_t store_id;
  DiskTopics& topics;
  // Logs that have only partly arrived.
  DiskTopics& arriving;
  ChangedTopics& changed;
  RecentValues& recent;
  DiskWriter& writer;
  StorageTimes& times;
  // The MessageLog to which the topics' handles refer.
  core::MessageLog& face;
  std::atomic<uint64_t>& last_topic_id;
};

// Deletes a topic's own row, end row, batches and producers. DropValueRows deletes its entries.
void DropRows(RowEraser& rows, uint64_t topic);
// Deletes all rows of a partly arrived log, because another topic may get its id after a restart.
void DropArrivingRows(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch);

// Implement TopicStore::Export and TopicStore::Import.
Status ExportLog(const MovingAround& around, const DiskTopic& topic, size_t bytes_max,
                 MovingPlace& place, std::string& rows);
StatusOr<std::vector<MovingLog>> ImportLogs(const MovingAround& around, std::string_view rows,
                                            const SettingsFor& settings);

}  // namespace belfry::store
