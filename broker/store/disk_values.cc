// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk_values.h"

#include <rocksdb/snapshot.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/core/message/framed_messages.h"
#include "broker/store/store_format.h"
#include "broker/store/store_seal.h"
#include "broker/store/topic_scan.h"
#include "common/check.h"
#include "common/wire/wire_writer.h"

namespace belfry::store {
namespace {

using core::Offset;

rocksdb::ReadOptions CheckedReads() {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  options.total_order_seek = true;
  return options;
}

std::optional<std::string> GetRow(RocksStore& store, const rocksdb::ReadOptions& options,
                                  const std::string& key, bool* damaged) {
  std::string row;
  const rocksdb::Status got = store.db().Get(options, store.state(), key, &row);
  if (got.ok()) return row;
  *damaged = *damaged || !got.IsNotFound();
  return std::nullopt;
}

// Several rows, read at once. RocksDB then searches each table and each block only once.
struct Rows {
  Rows(RocksStore& store, const rocksdb::ReadOptions& options, std::vector<std::string> wanted)
      : keys(std::move(wanted)) {
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
    values.resize(keys.size());
    statuses.resize(keys.size());
    store.db().MultiGet(options, store.state(), keys.size(), slices.data(), values.data(),
                        statuses.data(), /*sorted_input=*/true);
  }

  // Sorted, each once.
  std::vector<std::string> keys;
  std::vector<rocksdb::PinnableSlice> values;
  std::vector<rocksdb::Status> statuses;
};

// The keys of the rows that hold the requested values. None: the store is damaged.
std::optional<std::vector<std::string>> ValueKeysOf(RocksStore& store,
                                                    const rocksdb::ReadOptions& options,
                                                    const core::ReadRequest& request,
                                                    uint64_t topic) {
  std::vector<std::string> place_keys;
  place_keys.reserve(request.keys.size());
  for (const std::string& key : request.keys) place_keys.push_back(PlaceKey(topic, key));
  const Rows rows(store, options, std::move(place_keys));
  std::vector<std::string> value_keys;
  for (size_t i = 0; i < rows.keys.size(); ++i) {
    if (rows.statuses[i].IsNotFound()) continue;
    const auto place =
        rows.statuses[i].ok() ? DecodePlace(rows.keys[i], ViewOf(rows.values[i])) : std::nullopt;
    if (!place) return std::nullopt;
    if (place->offset >= request.from && place->offset < request.to) {
      value_keys.push_back(ValueKey(topic, place->offset));
    }
  }
  return value_keys;
}

std::string HeldKey(uint64_t topic) {
  return EncodeDueKey({.expires_us = LatestValues::kHeld, .topic = topic});
}

// Values that are read, in order of their offsets.
class ReadValuesSoFar {
 public:
  explicit ReadValuesSoFar(const core::ReadRequest& request) : request_(request) {}

  // False: there is no room for it.
  bool Add(Offset offset, std::string_view message) {
    const size_t size = wire::BytesFieldSize(core::kMessagesField, message.size());
    if (!offsets_.empty() && bytes_.size() + size > request_.bytes_max) return false;
    const size_t at = bytes_.size();
    bytes_.resize(at + size);
    wire::WireWriter(bytes_.data() + at).BytesField(core::kMessagesField, message);
    offsets_.push_back(offset);
    return true;
  }
  void Finish(core::MemoryBudget* budget, core::ReadAnswer* answer) {
    if (offsets_.empty()) return;
    const auto chunk =
        core::RecordBatch::Make(request_.topic, offsets_.front(),
                                static_cast<uint32_t>(offsets_.size()), bytes_.size(), budget);
    std::copy(bytes_.begin(), bytes_.end(), chunk->data());
    answer->chunk = chunk;
    answer->offsets = std::move(offsets_);
  }

 private:
  const core::ReadRequest& request_;
  std::string bytes_;
  std::vector<Offset> offsets_;
};

void PutDue(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic, Offset offset,
            int64_t expires_us, std::string_view key) {
  const std::string due_key =
      EncodeDueKey({.expires_us = expires_us, .topic = topic, .offset = offset});
  batch.Put(store.state(), due_key, Seal(due_key, std::string(key)));
}

bool IsOver(int64_t expires_us, int64_t now_us) { return expires_us != 0 && expires_us <= now_us; }

}  // namespace

// ---- changes

ValueChanges::Known* ValueChanges::Find(uint64_t topic, std::string_view key) {
  std::string place_key = PlaceKey(topic, key);
  const auto known = known_.find(place_key);
  if (known != known_.end()) return &known->second;
  bool damaged = false;
  const auto row = GetRow(store_, CheckedReads(), place_key, &damaged);
  const auto place = row ? DecodePlace(place_key, *row) : std::nullopt;
  if (damaged || (row && !place)) return nullptr;
  Known found{.topic = topic};
  if (place) found.stored = {.offset = place->offset, .expires_us = place->expires_us};
  found.now = found.stored;
  return &known_.emplace(std::move(place_key), std::move(found)).first->second;
}

void ValueChanges::Prefetch(uint64_t topic, const std::vector<Ref<core::Record>>& records) {
  std::vector<std::string> keys;
  for (const Ref<core::Record>& record : records) {
    std::string key = PlaceKey(topic, record->key());
    if (!known_.contains(key)) keys.push_back(std::move(key));
  }
  Rows rows(store_, CheckedReads(), std::move(keys));
  for (size_t i = 0; i < rows.keys.size(); ++i) {
    Known known{.topic = topic};
    if (rows.statuses[i].ok()) {
      const auto place = DecodePlace(rows.keys[i], ViewOf(rows.values[i]));
      // Find says what is wrong.
      if (!place) continue;
      known.stored = {.offset = place->offset, .expires_us = place->expires_us};
      known.now = known.stored;
    } else if (!rows.statuses[i].IsNotFound()) {
      continue;
    }
    known_.emplace_hint(known_.end(), std::move(rows.keys[i]), std::move(known));
  }
}

void ValueChanges::Write(rocksdb::WriteBatch& batch) {
  std::vector<std::pair<std::string, const Known*>> values;
  std::vector<std::string> gone;
  for (auto& [place_key, known] : known_) {
    const bool same = known.message.get() == nullptr && known.now.has_value();
    if (same || (!known.stored && !known.now)) continue;
    if (known.stored) {
      gone.push_back(ValueKey(known.topic, known.stored->offset));
      if (known.stored->expires_us != 0) {
        gone.push_back(EncodeDueKey({.expires_us = known.stored->expires_us,
                                     .topic = known.topic,
                                     .offset = known.stored->offset}));
      }
    }
    if (known.now) {
      batch.Put(store_.state(), place_key,
                EncodePlace(place_key,
                            {.offset = known.now->offset, .expires_us = known.now->expires_us}));
      values.emplace_back(ValueKey(known.topic, known.now->offset), &known);
    } else {
      batch.Delete(store_.state(), place_key);
    }
  }
  std::sort(gone.begin(), gone.end());
  for (const std::string& key : gone) batch.Delete(store_.state(), key);
  std::sort(values.begin(), values.end());
  for (const auto& [key, known] : values) {
    const int64_t expires_us = known->now->expires_us;
    batch.Put(store_.state(), key,
              EncodeValue(key, {.expires_us = expires_us, .message = known->message->bytes()}));
    if (expires_us == 0) continue;
    due_us_ = std::min(due_us_, expires_us);
    PutDue(store_, batch, known->topic, known->now->offset, expires_us, known->message->key());
  }
  // What follows in the group is written later, and finds all this in the store.
  for (auto& [place_key, known] : known_) {
    known.stored = known.now;
    known.message = {};
  }
}

std::optional<LatestValues::Value> DiskValues::Find(std::string_view key) {
  const ValueChanges::Known* const known = changes_.Find(topic_.id(), key);
  if (known == nullptr) {
    MarkDamaged();
    return std::nullopt;
  }
  return known->now;
}

std::optional<std::string> DiskValues::MessageOf(std::string_view key, const Value& value) {
  const ValueChanges::Known* const known = changes_.Find(topic_.id(), key);
  if (known->message) return std::string(known->message->bytes());
  const std::string value_key = ValueKey(topic_.id(), value.offset);
  bool damaged = false;
  const auto row = GetRow(store_, CheckedReads(), value_key, &damaged);
  const auto found = row ? DecodeValue(value_key, *row) : std::nullopt;
  if (!found) return std::nullopt;
  return std::string(found->message);
}

std::optional<std::string> DiskValues::MessageAt(Offset offset) {
  TopicScan scan(store_, topic_, 0);
  const std::optional<StoredBatch> batch = scan.Find(offset);
  if (!batch) return std::nullopt;
  Offset next = batch->head.base;
  std::optional<std::string> message;
  core::ForEachFramedRecord(batch->records, [&](std::string_view record) {
    if (next++ != offset) return true;
    message = record;
    return false;
  });
  return message;
}

void DiskValues::Set(const Value& value, const Ref<core::Record>& message) {
  ValueChanges::Known& known = *changes_.Find(topic_.id(), message->key());
  if (!known.now) ++topic_.end.values;
  known.now = value;
  known.message = message;
}

void DiskValues::Remove(std::string_view key) {
  --topic_.end.values;
  ValueChanges::Known& known = *changes_.Find(topic_.id(), key);
  known.now.reset();
  known.message = {};
}

int64_t DiskValues::NextLeaseNumber() {
  // The topic's time is stored with its end, moves with its log, and never goes back.
  return topic_.end.time_unix_us = std::max(topic_.end.time_unix_us + 1, wall_us_);
}

bool HasHeldValues(RocksStore& store, uint64_t topic) {
  const std::string end = HeldKey(topic + 1);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.state()));
  at->Seek(HeldKey(topic));
  return at->Valid();
}

void PutValue(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic, Offset offset,
              int64_t expires_us, std::string_view message) {
  wire::MessageView view;
  BELFRY_CHECK(wire::MessageView::Parse(message, &view));
  const std::string value_key = ValueKey(topic, offset);
  batch.Put(store.state(), value_key,
            EncodeValue(value_key, {.expires_us = expires_us, .message = message}));
  const std::string place_key = PlaceKey(topic, view.key);
  batch.Put(store.state(), place_key,
            EncodePlace(place_key, {.offset = offset, .expires_us = expires_us}));
  if (expires_us != 0) PutDue(store, batch, topic, offset, expires_us, view.key);
}

void DropValues(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch) {
  batch.DeleteRange(store.state(), ValueKey(topic, 0), ValueKey(topic + 1, 0));
  batch.DeleteRange(store.state(), PlaceKey(topic, ""), PlaceKey(topic + 1, ""));
  // Other rows of expiry go when their time has come.
  batch.DeleteRange(store.state(), HeldKey(topic), HeldKey(topic + 1));
}

// ---- reading

core::ReadAnswer ReadValues(RocksStore& store, const core::ReadRequest& request, uint64_t topic,
                            int64_t now_us, core::MemoryBudget* budget) {
  core::ReadAnswer answer{
      .floor = request.topic->floor(), .head = request.topic->head(), .through = request.to};
  ReadValuesSoFar found(request);
  // The same state for all rows: while they are read, values change.
  rocksdb::ManagedSnapshot snapshot(&store.db());
  rocksdb::ReadOptions options = CheckedReads();
  options.snapshot = snapshot.snapshot();
  const core::ReadAnswer damaged{.error = ErrorCode::kStoreDamaged};
  // False: it is for the next read. None: it cannot be read.
  const auto take = [&](Offset offset, std::string_view key,
                        std::string_view row) -> std::optional<bool> {
    const std::optional<ValueRow> value = DecodeValue(key, row);
    if (!value) return std::nullopt;
    if (IsOver(value->expires_us, now_us) || found.Add(offset, value->message)) return true;
    answer.through = offset;
    return false;
  };
  if (!request.keys.empty()) {
    auto value_keys = ValueKeysOf(store, options, request, topic);
    if (!value_keys) return damaged;
    // Values may be large. At this limit RocksDB skips rows, in any order; those are read below.
    rocksdb::ReadOptions bounded = options;
    bounded.value_size_soft_limit = request.bytes_max;
    Rows rows(store, bounded, *std::move(value_keys));
    for (size_t i = 0; i < rows.keys.size(); ++i) {
      const std::string& key = rows.keys[i];
      if (rows.statuses[i].IsAborted()) {
        rows.values[i].Reset();
        rows.statuses[i] = store.db().Get(options, store.state(), key, &rows.values[i]);
      }
      const std::optional<Offset> offset = DecodeValueKey(topic, key);
      const auto taken = offset && rows.statuses[i].ok()
                             ? take(*offset, key, ViewOf(rows.values[i]))
                             : std::nullopt;
      if (!taken) return damaged;
      if (!*taken) break;
    }
  } else {
    const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.state()));
    for (at->Seek(ValueKey(topic, request.from)); at->Valid(); at->Next()) {
      const std::string_view key = ViewOf(at->key());
      const std::optional<Offset> offset = DecodeValueKey(topic, key);
      if (!offset || *offset >= request.to) break;
      const auto taken = take(*offset, key, ViewOf(at->value()));
      if (!taken) return damaged;
      if (!*taken) break;
    }
    if (!at->status().ok()) return damaged;
  }
  found.Finish(budget, &answer);
  return answer;
}

DueValues FindDue(RocksStore& store, int64_t now_us, size_t most) {
  DueValues due;
  const std::unique_ptr<rocksdb::Iterator> at(
      store.db().NewIterator(CheckedReads(), store.state()));
  for (at->Seek(EncodeDueKey({})); at->Valid(); at->Next()) {
    const std::string_view row = ViewOf(at->key());
    const std::optional<DueKey> key = DecodeDueKey(row);
    if (!key) break;
    if (key->expires_us > now_us || due.values.size() == most) {
      due.next_us = key->expires_us;
      break;
    }
    // A row that is damaged names no key, and is dropped with its value.
    const auto value = Unseal(row, ViewOf(at->value()));
    due.values.push_back({.topic = key->topic,
                          .offset = key->offset,
                          .key = std::string(value.value_or("")),
                          .row = std::string(row)});
  }
  return due;
}

}  // namespace belfry::store
