// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/moving_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "broker/store/disk/disk_values.h"
#include "broker/store/disk/moving_keys.h"
#include "broker/store/disk/moving_rows.h"
#include "broker/store/disk/topic_scan.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {
namespace {

using core::Offset;

void BeginRows(const MovingAround& around, bool all_rows, std::string& rows) {
  if (!rows.empty()) return;
  PutNumber(rows, kFormatWithoutValues);
  PutNumber(rows, around.store_id);
  if (!all_rows) return;
  std::string now;
  PutNumber(now, static_cast<uint64_t>(around.times.NowMicros()));
  PutRow(rows, MovingRow::kClock, {}, now);
}

// Returns the value of the row kWhole.
std::string EndingOf(const MovingAround& around, const DiskTopic& topic, Offset floor,
                     Offset head) {
  std::string value;
  PutNumber(value, topic.handle->begin());
  if (floor >= head) return value;
  std::optional<int64_t> ahead_us;
  for (const Offset offset : {floor, head - 1}) {
    const std::optional<BatchHead> batch = around.reader.HeadAt(topic, offset);
    if (!batch) continue;
    const int64_t of_batch = batch->time_unix_us - topic.StoredAt(*batch, around.times);
    ahead_us = std::min(ahead_us.value_or(of_batch), of_batch);
  }
  if (ahead_us) PutNumber(value, static_cast<uint64_t>(*ahead_us));
  return value;
}

}  // namespace

Status ExportLog(const MovingAround& around, const DiskTopic& topic, size_t bytes_max,
                 MovingPlace& place, std::string& rows) {
  RocksStore& store = around.store;
  BeginRows(around, place.all_rows, rows);
  // Before the end row, which is then final.
  const bool is_sealed = topic.handle->moved_away();
  const auto unreadable = [&](const rocksdb::Status& why) {
    return Internal(
        fmt::format("cannot read the log of topic {}: {}", topic.handle->name(), ErrorText(why)));
  };
  const TopicRow row = {.name = topic.handle->name(),
                        .epoch = topic.handle->epoch(),
                        .floor = topic.handle->floor(),
                        .floor_bytes = topic.floor_bytes,
                        .past = {topic.handle->past().begin(), topic.handle->past().end()}};
  const std::string topic_key = TopicKey(topic.id());
  PutRow(rows, MovingRow::kTopic, topic_key, EncodeTopic(topic_key, row));
  // Export up to the current end. Later appends follow in the next export.
  const std::string end_key = EndKey(topic.id());
  std::string end_row;
  const rocksdb::Status got =
      store.db().Get(rocksdb::ReadOptions(), store.topics(), end_key, &end_row);
  // Nothing was ever appended.
  if (got.IsNotFound()) end_row = EncodeEnd(end_key, {});
  if (!got.ok() && !got.IsNotFound()) return unreadable(got);
  const std::optional<EndRow> end = DecodeEnd(end_key, end_row);
  if (!end) return unreadable(rocksdb::Status::Corruption("its end position"));
  PutRow(rows, MovingRow::kEnd, end_key, end_row);

  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.batches()));
  place.next = std::max(place.next, row.floor);
  const core::Moved& moved = topic.handle->moved();
  const auto put_batch = [&](const StoredBatch& batch) {
    BatchHead head = batch.head;
    // For readers with a checkpoint in this store, the batch was committed when the log arrived.
    if (head.base < moved.end) head.commit = moved.commit;
    PutRow(rows, MovingRow::kBatch, BatchKey(topic.id(), head.base),
           EncodeBatch(head, batch.records));
    place.next = head.end();
  };
  std::optional<DamagedScan> damaged;
  for (at->SeekForPrev(BatchKey(topic.id(), place.next)); place.next < end->head;) {
    if (rows.size() >= bytes_max) return {};
    const std::optional<StoredBatch> batch =
        at->Valid() ? DecodeBatch(ViewOf(at->key()), ViewOf(at->value())) : std::nullopt;
    if (batch && batch->head.topic == topic.id() && batch->head.base <= place.next &&
        place.next < batch->head.end()) {
      put_batch(*batch);
      at->Next();
      continue;
    }
    // A hole is a range of corrupt messages that an earlier restore has skipped.
    const bool is_hole = at->status().ok() && (batch || !at->Valid()) && !topic.handle->dead() &&
                         topic.handle->floor() <= place.next;
    if (!is_hole && !place.skip_damaged) {
      return unreadable(at->status().ok()
                            ? rocksdb::Status::Corruption(fmt::format("at {}", place.next))
                            : at->status());
    }
    if (!damaged) damaged.emplace(store, topic);
    if (const std::optional<StoredBatch> hidden = damaged->Find(place.next)) {
      put_batch(*hidden);
    } else {
      const Offset whole = std::max(damaged->FirstWhole(place.next, end->head), place.next + 1);
      place.skipped_messages += whole - std::exchange(place.next, whole);
      std::string hole_end;
      PutNumber(hole_end, whole);
      PutRow(rows, MovingRow::kHole, {}, hole_end);
    }
    at->SeekForPrev(BatchKey(topic.id(), place.next));
  }
  if (place.all_rows) {
    const StatusOr<bool> has_keys = ExportKeys(around, topic, end->head, bytes_max, place, rows);
    if (!has_keys.ok())
      return unreadable(rocksdb::Status::Corruption(MessageOf(has_keys.status())));
    if (!*has_keys) return {};
  }
  if (!is_sealed) return {};
  const std::string prefix = ProducerPrefix(topic.id());
  const auto keys = IdempotencyRowKeys(topic.id());
  const std::unique_ptr<rocksdb::Iterator> producer(
      store.db().NewIterator(options, store.producers()));
  for (producer->Seek(SliceOf(prefix + place.producer)); producer->Valid(); producer->Next()) {
    if (place.all_rows && ViewOf(producer->key()).starts_with(keys.first)) {
      producer->Seek(keys.second);
      if (!producer->Valid()) break;
    }
    const std::string_view key = ViewOf(producer->key());
    if (!key.starts_with(prefix)) break;
    const std::string_view rest = key.substr(prefix.size());
    if (rest == place.producer) continue;
    if (rows.size() >= bytes_max) return {};
    PutRow(rows, MovingRow::kProducer, key, ViewOf(producer->value()));
    place.producer = rest;
  }
  if (!producer->status().ok() && !place.skip_damaged) return unreadable(producer->status());
  bool full = false;
  const auto put = [&](Offset offset, const ValueRow& value) {
    full = rows.size() >= bytes_max;
    if (full) return false;
    const std::string key = ValueKey(topic.id(), offset);
    PutRow(rows, MovingRow::kValue, key, EncodeValue(key, value));
    place.value = offset + 1;
    return true;
  };
  if (!ScanValues(store, around.recent, topic.id(), place.value, bytes_max, put)) {
    if (!place.skip_damaged)
      return unreadable(rocksdb::Status::Corruption("its key-value entries"));
    place.skipped_values = true;
  }
  if (full) return {};
  PutRow(rows, MovingRow::kWhole, {}, EndingOf(around, topic, row.floor, end->head));
  place.whole = true;
  return {};
}

Status ExportForgottenRows(const MovingAround& around, const ForgottenSearch& search,
                           size_t bytes_max, std::string& after, std::string& rows) {
  // A log that has just been forgotten has no row until the writer's batch is written.
  std::promise<void> written;
  around.writer.Change([](rocksdb::WriteBatch&) {}, /*sync=*/false, [&] { written.set_value(); });
  written.get_future().wait();
  const rocksdb::Status read =
      around.forgotten.Export(search, after, [&](std::string_view key, std::string_view value) {
        BeginRows(around, /*all_rows=*/true, rows);
        PutRow(rows, MovingRow::kForgotten, key, value);
        return rows.size() < bytes_max;
      });
  if (read.ok()) return {};
  return Internal(fmt::format("cannot read the rows of forgotten topics: {}", ErrorText(read)));
}

}  // namespace belfry::store
