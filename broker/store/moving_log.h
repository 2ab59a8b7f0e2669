// SPDX-License-Identifier: Apache-2.0
//
// How a log moves from one store to another and stays the same: epoch, offsets, times, and what is
// known of its producers.
//
//     the old store: Seal, Export ── rows ──▶ Import: the new one
//
// Rows come as they stand in the old store; the new one gives the topic a number of its own. Until
// all are there, the log stands in the new store with replay = none, and is not among its topics. A
// log that is not sealed yet may be exported as well: what is appended meanwhile comes later.
//
//     rows = format:4 store:8 (kind:1 key_size:2 key value_size:4 value)*
//     kind = 'T' of a topic, before all others of it    'E' where it ends    'B' a batch
//            'P' of a producer    'V' a value of a key    'W' that was all of the topic
//
// Clocks of two stores differ, so that the last message counts as stored when the log has come, and
// the others as much earlier as their times say.
//
// Threads: Import and Export on any; they block. Ownership: what Around refers to outlives them.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk_topic.h"
#include "broker/store/disk_writer.h"
#include "broker/store/rocks_store.h"
#include "broker/store/row_eraser.h"
#include "broker/store/storage_times.h"
#include "broker/store/topic_store.h"
#include "common/status.h"

namespace belfry::store {

// What a store has to do with logs that move.
struct MovingAround {
  RocksStore& store;
  uint64_t store_id;
  DiskTopics& topics;
  // Of which a part is here.
  DiskTopics& arriving;
  ChangedTopics& changed;
  RecentValues& recent;
  DiskWriter& writer;
  StorageTimes& times;
  // Its topics' handles lead there.
  core::MessageLog& face;
  std::atomic<uint64_t>& last_topic_id;
};

// All rows of a topic but its own number.
void DropRows(RowEraser& rows, uint64_t topic);
// For a log that has only partly arrived. After a restart, another topic may get its id.
void DropArrivingRows(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch);

// See TopicStore for all of them.
Status ExportLog(const MovingAround& around, const DiskTopic& topic, size_t bytes_max,
                 MovingPlace& place, std::string& rows);
StatusOr<std::vector<MovingLog>> ImportLogs(const MovingAround& around, std::string_view rows,
                                            const SettingsFor& settings);

}  // namespace belfry::store
