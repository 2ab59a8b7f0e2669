// SPDX-License-Identifier: Apache-2.0
//
// The RocksDB rows of key-value entries that have not changed recently (see recent_values.h). An
// entry has up to three rows:
//
//     place  key ──▶ offset          to look up a key
//     value  offset ──▶ message      to read all entries in publish order
//     due    time ──▶ key            only if it expires or is ephemeral (LatestValues::kHeld)
//
// Threads: Thread-safe; the functions may block on the disk.
#pragma once

#include <absl/functional/function_ref.h>
#include <rocksdb/options.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/entries/value_table.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/row_eraser.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {

// `values` must be in offset order.
void PutValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                  std::span<const ValueTable::Entry> values);
// Uses only the key, offset and expiry of each entry, so the message may be empty.
void DeleteValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                     std::span<const ValueTable::Entry> values);
// Deletes all entries of a topic, including those in the journal.
void DropValueRows(RowEraser& rows, uint64_t topic);

// Calls `visit` once for each key that has a place row, with nullopt if that row is corrupt.
void FindPlaces(
    RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
    std::span<const std::string_view> keys,
    absl::FunctionRef<void(std::string_view key, const std::optional<PlaceRow>& place)> visit);

// ScanValueRows and GetValueRows call `visit` in offset order, until it returns false. They return
// false if a row is corrupt or missing.
using VisitValueRow = absl::FunctionRef<bool(core::Offset, const ValueRow&)>;
bool ScanValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                   core::Offset from, core::Offset to, VisitValueRow visit);
// Visits the rows at these offsets in ascending order, and reads at most about `bytes_max` ahead.
bool GetValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                  std::vector<core::Offset> offsets, size_t bytes_max, VisitValueRow visit);

bool HasHeldValueRows(RocksStore& store, uint64_t topic);
// Returns the mean size of a sample of the topic's messages in rows before the offset `end`, or
// nullopt if there are none or they are corrupt.
std::optional<double> MeanValueRowBytes(RocksStore& store, uint64_t topic, core::Offset end);

struct DueValue {
  uint64_t topic = 0;
  core::Offset offset = 0;
  std::string key{};
  // The key of the entry's due row, which outlives a deleted topic. Empty for a recent entry.
  std::string row{};
  // False if the entry is gone or corrupt, so that only its due row can be deleted.
  bool is_removable = true;
};
struct DueValues {
  std::vector<DueValue> values{};
  // No entry expires before this time, including those in `values`.
  int64_t next_us = std::numeric_limits<int64_t>::max();
};
// Adds the first `most` entries that expire between `from_us` and `now_us`. The bounds keep the
// search away from the tombstones of deleted rows.
void FindDueRows(RocksStore& store, int64_t from_us, int64_t now_us, size_t most, DueValues& due);

}  // namespace belfry::store
