// SPDX-License-Identifier: Apache-2.0
//
// The rows of values on disk that have not changed recently (recent_values.h):
//
//     place  key ──▶ offset          to look one up
//     value  offset ──▶ message      to read all, in the order in which they were published
//     due    time ──▶ key            of those that expire, or are held (LatestValues::kHeld)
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

#include "broker/store/rocks_store.h"
#include "broker/store/row_eraser.h"
#include "broker/store/store_format.h"
#include "broker/store/value_table.h"

namespace belfry::store {

// `values`: in the order of their offsets.
void PutValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                  std::span<const ValueTable::Entry> values);
// Needs no messages.
void DeleteValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                     std::span<const ValueTable::Entry> values);
// All values of a topic, also those in the journal.
void DropValueRows(RowEraser& rows, uint64_t topic);

// Calls `visit` once for each key that has a place. The place is none if it is damaged.
void FindPlaces(
    RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
    std::span<const std::string_view> keys,
    absl::FunctionRef<void(std::string_view key, const std::optional<PlaceRow>& place)> visit);

// These call `visit` in the order of offsets, until it returns false. They return false if a row is
// damaged or missing.
using VisitValueRow = absl::FunctionRef<bool(core::Offset, const ValueRow&)>;
bool ScanValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                   core::Offset from, core::Offset to, VisitValueRow visit);
// Reads about `bytes_max` ahead.
bool GetValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                  std::vector<core::Offset> offsets, size_t bytes_max, VisitValueRow visit);

bool HasHeldValueRows(RocksStore& store, uint64_t topic);

struct DueValue {
  uint64_t topic = 0;
  core::Offset offset = 0;
  std::string key{};
  // Its row of expiry, which remains when a topic is deleted. Empty for a recent value.
  std::string row{};
};
struct DueValues {
  std::vector<DueValue> values{};
  // When to look again.
  int64_t next_us = std::numeric_limits<int64_t>::max();
};
// Adds the first `most` values that expire from `from_us` to `now_us`. The bounds keep the search
// away from the rows that were deleted.
void FindDueRows(RocksStore& store, int64_t from_us, int64_t now_us, size_t most, DueValues& due);

}  // namespace belfry::store
