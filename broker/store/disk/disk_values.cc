// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/disk_values.h"

#include <algorithm>
#include <utility>

#include "broker/core/message/framed_messages.h"
#include "broker/store/disk/topic_scan.h"
#include "broker/store/entries/value_chunk.h"
#include "broker/store/rocks/store_format.h"
#include "common/check.h"

namespace belfry::store {
namespace {

using core::Offset;
using Place = ValueChanges::Key::Place;
using State = RecentValues::Topic::State;

// Another thread has created the records, so they are not in this CPU's cache.
constexpr size_t kRecordsAhead = 8;
void Prefetch(const core::Record& record) {
  constexpr size_t kCacheLine = 64;
  constexpr size_t kPrefetchedBytes = 5 * kCacheLine;
  for (size_t at = 0; at < kPrefetchedBytes; at += kCacheLine) {
    __builtin_prefetch(reinterpret_cast<const char*>(&record) + at);
  }
}

// Adds the requested entries that are in rows. `keys` are the requested keys that are not recent.
// Returns false if a row is corrupt.
bool ReadRows(RocksStore& store, const rocksdb::ReadOptions& options,
              std::span<const std::string_view> keys, ValueChunk& chunk) {
  const core::ReadRequest& request = chunk.request();
  const uint64_t topic = request.topic->id();
  const auto add = [&](Offset offset, const ValueRow& row) {
    return chunk.Add({.offset = offset, .expires_us = row.expires_us}, row.message);
  };
  if (request.keys.empty()) {
    return ScanValueRows(store, options, topic, request.from, request.to, add);
  }
  bool whole = true;
  std::vector<Offset> offsets;
  FindPlaces(store, options, topic, keys,
             [&](std::string_view, const std::optional<PlaceRow>& place) {
               whole = whole && place;
               if (place && place->offset >= request.from && place->offset < request.to) {
                 offsets.push_back(place->offset);
               }
             });
  return whole && GetValueRows(store, options, topic, std::move(offsets), request.bytes_max, add);
}

}  // namespace

// ---- changes

ValueChanges::Topic& ValueChanges::Prepare(const Ref<DiskTopic>& log,
                                           std::span<const Ref<core::Record>> records) {
  std::shared_ptr<RecentValues::Topic> opened = recent_.Open(log);
  const RecentValues::Topic& recent = *opened;
  Topic& topic = topics_[&recent];
  if (topic.recent == nullptr) {
    topic.recent = std::move(opened);
    order_.push_back(&topic);
  }
  topic.keys.reserve(topic.keys.size() + records.size());
  std::vector<std::string_view> unknown;
  std::vector<Key*> keys;
  unknown.reserve(records.size());
  keys.reserve(records.size());
  for (size_t i = 0; i < records.size(); ++i) {
    if (i + kRecordsAhead < records.size()) Prefetch(*records[i + kRecordsAhead]);
    const Ref<core::Record>& record = records[i];
    const auto [key, added] = topic.keys.try_emplace(record->key());
    if (!added) continue;
    unknown.push_back(record->key());
    key->second = keys.emplace_back(&topic.prepared.emplace_back());
  }
  if (recent.state == State::kDamaged) {
    for (Key* const key : keys) key->place = Place::kDamaged;
    return topic;
  }
  recent.table.FindAll(unknown, [&](size_t index, const ValueTable::Entry& entry) {
    *keys[index] = {.place = Place::kRecent, .before = entry.value, .has_value = true};
  });
  if (recent.state == State::kComplete) return topic;
  std::vector<std::string_view> not_recent;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!keys[i]->has_value) not_recent.push_back(unknown[i]);
  }
  FindPlaces(store_, CheckedReads(), log->id(), not_recent,
             [&](std::string_view key, const std::optional<PlaceRow>& row) {
               Key& found = *topic.keys.find(key)->second;
               found.place = row ? Place::kRows : Place::kDamaged;
               if (row) found.before = {.offset = row->offset, .expires_us = row->expires_us};
               found.has_value = row.has_value();
             });
  return topic;
}

void ValueChanges::Write(rocksdb::WriteBatch& batch) {
  for (const Topic* const topic : order_) {
    if (topic->recent->state != State::kDropped) Write(*topic, batch);
  }
  recent_.Trim(
      [&](const RecentValues::Topic& recent, std::string_view key) {
        const auto topic = topics_.find(&recent);
        if (topic == topics_.end()) return false;
        const auto found = topic->second.keys.find(key);
        return found != topic->second.keys.end() && found->second->message;
      },
      batch);
}

void ValueChanges::Write(const Topic& topic, rocksdb::WriteBatch& batch) {
  std::vector<RecentValues::Change> changes;
  changes.reserve(topic.prepared.size());
  std::vector<ValueTable::Entry> replaced;
  for (const Key& key : topic.prepared) {
    if (!key.message) continue;
    const std::string_view name = key.message->key();
    changes.push_back({.entry = {.offset = key.after.offset,
                                 .expires_us = key.after.expires_us,
                                 .message = key.message->bytes()},
                       .key = name,
                       .removes = !key.has_value});
    if (key.after.expires_us != 0) due_us_ = std::min(due_us_, key.after.expires_us);
    if (key.place == Place::kRows) replaced.push_back({.value = key.before, .key = name});
  }
  if (changes.empty()) return;
  DeleteValueRows(store_, batch, topic.recent->log->id(), replaced);
  // The changes are already in offset order, unless the write has several messages for a key.
  const auto offset = [](const RecentValues::Change& change) { return change.entry.offset; };
  if (!std::ranges::is_sorted(changes, {}, offset)) std::ranges::sort(changes, {}, offset);
  recent_.Record(topic.recent, changes, batch);
}

std::optional<LatestValues::Value> DiskValues::Find(std::string_view key) {
  const auto prepared = changes_.keys.find(key);
  BELFRY_CHECK(prepared != changes_.keys.end());
  key_ = prepared->second;
  const ValueChanges::Key& found = *key_;
  if (found.place == Place::kDamaged) MarkDamaged();
  if (!found.has_value) return std::nullopt;
  return found.message ? found.after : found.before;
}

std::optional<std::string> DiskValues::MessageOf(std::string_view key, const Value& value) {
  const ValueChanges::Key& found = *key_;
  if (found.message) return std::string(found.message->bytes());
  if (found.place == Place::kRecent) return changes_.recent->table.Find(key)->message();
  std::optional<std::string> message;
  GetValueRows(store_, CheckedReads(), topic_.id(), {value.offset},
               std::numeric_limits<size_t>::max(), [&](Offset, const ValueRow& row) {
                 message = row.message;
                 return true;
               });
  return message;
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
  ValueChanges::Key& key = *key_;
  if (!std::exchange(key.has_value, true)) ++topic_.end.values;
  key.after = value;
  key.message = message;
}

void DiskValues::Remove(Offset offset, const Ref<core::Record>& message) {
  ValueChanges::Key& key = *key_;
  --topic_.end.values;
  key.has_value = false;
  key.after = {.offset = offset};
  key.message = message;
}

int64_t DiskValues::NextLeaseNumber() {
  // The topic's timestamp is stored in its end row, moves with its log, and never decreases.
  return topic_.end.time_unix_us = std::max(topic_.end.time_unix_us + 1, wall_us_);
}

// ---- reading

core::ReadAnswer ReadValues(RocksStore& store, RecentValues& recent,
                            const core::ReadRequest& request, int64_t now_us,
                            core::MemoryBudget* budget) {
  ValueChunk in_table(request, now_us);
  std::vector<std::string_view> keys(request.keys.begin(), request.keys.end());
  bool damaged = false;
  const auto rows = recent.Read(request.topic->id(), [&](const RecentValues::Topic& topic) {
    damaged = topic.state == State::kDamaged;
    topic.table.Read(in_table);
    if (topic.state != State::kPartial) return;
    std::erase_if(keys, [&](std::string_view key) { return topic.table.Find(key).has_value(); });
  });
  ValueChunk chunk(request, now_us);
  if (damaged || (rows && !ReadRows(store, CheckedReads(rows->snapshot()), keys, chunk))) {
    return {.error = ErrorCode::kStoreDamaged};
  }
  chunk.Append(std::move(in_table));
  return chunk.Finish(budget);
}

bool ScanValues(RocksStore& store, RecentValues& recent, uint64_t topic, Offset from,
                size_t bytes_max, VisitValueRow visit) {
  std::vector<std::pair<LatestValues::Value, std::string>> in_table;
  bool damaged = false;
  const auto rows = recent.Read(topic, [&](const RecentValues::Topic& found) {
    damaged = found.state == State::kDamaged;
    size_t bytes = 0;
    found.table.ForEach(from, core::kNoOffset, [&](const ValueTable::Entry& entry) {
      in_table.emplace_back(entry.value, entry.message());
      return std::exchange(bytes, bytes + in_table.back().second.size()) < bytes_max;
    });
  });
  bool more = !damaged;
  const auto take = [&](Offset offset, const ValueRow& row) { return more = visit(offset, row); };
  if (more && rows &&
      !ScanValueRows(store, CheckedReads(rows->snapshot()), topic, from, core::kNoOffset, take)) {
    return false;
  }
  for (const auto& [value, message] : in_table) {
    if (more) take(value.offset, {.expires_us = value.expires_us, .message = message});
  }
  return !damaged;
}

// HasHeldValues and FindDue search the tables first, so that they find a value that moves to rows
// meanwhile.

bool HasHeldValues(RocksStore& store, RecentValues& recent, uint64_t topic) {
  bool held = false;
  const auto rows = recent.Read(
      topic, [&](const RecentValues::Topic& found) { held = found.table.has_ephemeral_keys(); });
  return held || (rows && HasHeldValueRows(store, topic));
}

DueValues FindDue(RocksStore& store, RecentValues& recent, int64_t from_us, int64_t now_us,
                  size_t most) {
  DueValues due;
  due.next_us = recent.ForEachDue(now_us, [&](const RecentValues::Topic& topic) {
    // The topic's new store removes these entries. Here they would crowd out other topics' entries.
    if (topic.log->handle->moved_away()) return true;
    for (const ValueTable::Entry& entry : topic.table.Expired(now_us, most - due.values.size())) {
      due.values.push_back(
          {.topic = topic.log->id(), .offset = entry.value.offset, .key = std::string(entry.key)});
    }
    return due.values.size() < most;
  });
  FindDueRows(store, from_us, now_us, most, due);
  return due;
}

}  // namespace belfry::store
