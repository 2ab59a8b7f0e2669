// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/value_rows.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "broker/store/rocks/row_kinds.h"
#include "broker/store/rocks/store_seal.h"

namespace belfry::store {
namespace {

using core::Offset;

// Reads several rows at once, so that RocksDB searches each table and each block only once.
struct Rows {
  // `sorted_keys` must have no duplicates.
  Rows(RocksStore& store, const rocksdb::ReadOptions& options, std::vector<std::string> sorted_keys)
      : keys(std::move(sorted_keys)), values(keys.size()), statuses(keys.size()) {
    const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
    store.db().MultiGet(options, store.state(), keys.size(), slices.data(), values.data(),
                        statuses.data(), /*sorted_input=*/true);
  }

  std::vector<std::string> keys;
  std::vector<rocksdb::PinnableSlice> values;
  std::vector<rocksdb::Status> statuses;
};

std::string DueKeyOf(uint64_t topic, const ValueTable::Value& value) {
  return EncodeDueKey({.expires_us = value.expires_us, .topic = topic, .offset = value.offset});
}

std::string HeldKey(uint64_t topic) { return DueKeyOf(topic, {.expires_us = LatestValues::kHeld}); }

// Returns the key that the entry's value row has, provided that its place row agrees.
std::optional<std::string> KeyInOtherRows(RocksStore& store, const DueKey& due) {
  std::optional<std::string> key;
  GetValueRows(store, CheckedReads(), due.topic, {due.offset}, std::numeric_limits<size_t>::max(),
               [&key](Offset, const ValueRow& row) {
                 wire::MessageView message;
                 if (wire::MessageView::Parse(row.message, &message)) key = message.key;
                 return true;
               });
  if (!key) return std::nullopt;
  bool has_place = false;
  FindPlaces(store, CheckedReads(), due.topic, std::array<std::string_view, 1>{*key},
             [&](std::string_view, const auto& place) {
               has_place = place && place->offset == due.offset;
             });
  return has_place ? key : std::nullopt;
}

}  // namespace

// ---- writing: RocksDB inserts rows much faster in key order

void PutValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                  std::span<const ValueTable::Entry> values) {
  std::vector<std::pair<std::string, std::string>> others;
  for (const ValueTable::Entry& entry : values) {
    const auto [offset, expires_us] = entry.value;
    const std::string key = ValueKey(topic, offset);
    batch.Put(store.state(), key,
              EncodeValue(key, {.expires_us = expires_us, .message = entry.message()}));
    const std::string place_key = PlaceKey(topic, entry.key);
    others.emplace_back(place_key,
                        EncodePlace(place_key, {.offset = offset, .expires_us = expires_us}));
    if (expires_us == 0) continue;
    const std::string due_key = DueKeyOf(topic, entry.value);
    others.emplace_back(due_key, Seal(due_key, std::string(entry.key)));
  }
  std::ranges::sort(others);
  for (const auto& [key, row] : others) batch.Put(store.state(), key, row);
}

void DeleteValueRows(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic,
                     std::span<const ValueTable::Entry> values) {
  std::vector<std::string> keys;
  for (const ValueTable::Entry& entry : values) {
    keys.push_back(ValueKey(topic, entry.value.offset));
    keys.push_back(PlaceKey(topic, entry.key));
    if (entry.value.expires_us != 0) keys.push_back(DueKeyOf(topic, entry.value));
  }
  std::ranges::sort(keys);
  for (const std::string& key : keys) batch.Delete(store.state(), key);
}

void DropValueRows(RowEraser& rows, uint64_t topic) {
  RocksStore& store = rows.store();
  EraseRows(rows, topic, RowKind::Erased::kWithEntries);
  // The other due rows are deleted when they expire.
  rows.Erase(store.state(), HeldKey(topic), HeldKey(topic + 1));
}

// ---- reading

void FindPlaces(
    RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
    std::span<const std::string_view> keys,
    absl::FunctionRef<void(std::string_view key, const std::optional<PlaceRow>& place)> visit) {
  if (keys.empty()) return;
  std::vector<std::string_view> sorted(keys.begin(), keys.end());
  std::ranges::sort(sorted);
  sorted.erase(std::ranges::unique(sorted).begin(), sorted.end());
  std::vector<std::string> place_keys;
  place_keys.reserve(sorted.size());
  for (const std::string_view key : sorted) place_keys.push_back(PlaceKey(topic, key));
  const Rows rows(store, options, std::move(place_keys));
  for (size_t i = 0; i < sorted.size(); ++i) {
    if (rows.statuses[i].IsNotFound()) continue;
    visit(sorted[i],
          rows.statuses[i].ok() ? DecodePlace(rows.keys[i], ViewOf(rows.values[i])) : std::nullopt);
  }
}

bool ScanValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                   Offset from, Offset to, VisitValueRow visit) {
  // Without the bound, the iterator would step over the deleted rows of the next topics.
  const std::string end = ValueKey(topic, to);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions bounded = options;
  bounded.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(bounded, store.state()));
  for (at->Seek(ValueKey(topic, from)); at->Valid(); at->Next()) {
    const std::string_view key = ViewOf(at->key());
    const std::optional<Offset> offset = DecodeValueKey(topic, key);
    const std::optional<ValueRow> value = DecodeValue(key, ViewOf(at->value()));
    if (!offset || !value) return false;
    if (!visit(*offset, *value)) break;
  }
  return at->status().ok();
}

bool GetValueRows(RocksStore& store, const rocksdb::ReadOptions& options, uint64_t topic,
                  std::vector<Offset> offsets, size_t bytes_max, VisitValueRow visit) {
  if (offsets.empty()) return true;
  std::ranges::sort(offsets);
  std::vector<std::string> keys;
  keys.reserve(offsets.size());
  for (const Offset offset : offsets) keys.push_back(ValueKey(topic, offset));
  // Values may be large. At this limit RocksDB skips rows, in any order; those are read below.
  rocksdb::ReadOptions bounded = options;
  bounded.value_size_soft_limit = bytes_max;
  Rows rows(store, bounded, std::move(keys));
  for (size_t i = 0; i < offsets.size(); ++i) {
    bool found = rows.statuses[i].ok();
    if (rows.statuses[i].IsAborted()) {
      rows.values[i].Reset();
      found = store.db().Get(options, store.state(), rows.keys[i], &rows.values[i]).ok();
    }
    const auto value = found ? DecodeValue(rows.keys[i], ViewOf(rows.values[i])) : std::nullopt;
    if (!value) return false;
    if (!visit(offsets[i], *value)) break;
  }
  return true;
}

std::optional<double> MeanValueRowBytes(RocksStore& store, uint64_t topic, Offset end) {
  // Sample some rows from each of several offset ranges. A topic whose rows fit in one range's
  // sample is read completely.
  constexpr uint64_t kRanges = 16;
  constexpr uint64_t kRowsPerRange = 64;
  constexpr uint64_t kBytesPerRange = 256 << 10;
  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  double means = 0;
  int ranges = 0;
  Offset from = 0;
  for (uint64_t left = kRanges; left != 0 && from < end; --left) {
    uint64_t rows = 0;
    uint64_t bytes = 0;
    Offset next = end;
    const bool is_whole =
        ScanValueRows(store, options, topic, from, end, [&](Offset offset, const ValueRow& row) {
          bytes += row.message.size();
          if (++rows < kRowsPerRange && bytes < kBytesPerRange) return true;
          next = offset + 1;
          return false;
        });
    if (!is_whole) return std::nullopt;
    if (rows == 0) break;
    means += static_cast<double>(bytes) / static_cast<double>(rows);
    ++ranges;
    from = next + (end - next) / left;
  }
  return ranges == 0 ? std::nullopt : std::optional(means / ranges);
}

bool HasHeldValueRows(RocksStore& store, uint64_t topic) {
  const std::string end = HeldKey(topic + 1);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.state()));
  at->Seek(HeldKey(topic));
  return at->Valid();
}

void FindDueRows(RocksStore& store, int64_t from_us, int64_t now_us, size_t most, DueValues& due) {
  constexpr int64_t kLookAheadUs = 10'000'000;
  due.next_us = std::min(due.next_us, now_us + kLookAheadUs);
  const std::string end = EncodeDueKey({.expires_us = now_us + kLookAheadUs});
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.state()));
  for (at->Seek(EncodeDueKey({.expires_us = from_us})); at->Valid(); at->Next(), --most) {
    const std::string_view row = ViewOf(at->key());
    const std::optional<DueKey> key = DecodeDueKey(row);
    if (!key) break;
    due.next_us = std::min(due.next_us, key->expires_us);
    if (key->expires_us > now_us || most == 0) break;
    std::optional<std::string> name(Unseal(row, ViewOf(at->value())));
    // The removal of an overdue entry may be failing because another of its rows is corrupt.
    if (!name || key->expires_us < now_us - kLookAheadUs) name = KeyInOtherRows(store, *key);
    due.values.push_back({.topic = key->topic,
                          .offset = key->offset,
                          .key = name.value_or(""),
                          .row = std::string(row),
                          .is_removable = name.has_value()});
  }
}

}  // namespace belfry::store
