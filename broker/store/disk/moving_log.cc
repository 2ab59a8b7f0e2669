// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/moving_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/disk/disk_values.h"
#include "broker/store/disk/topic_scan.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {
namespace {

using core::Offset;
using core::ReplayTopic;

enum class Kind : char {
  kTopic = 'T',
  kEnd = 'E',
  kBatch = 'B',
  // The messages before this offset are damaged.
  kHole = 'H',
  kProducer = 'P',
  kValue = 'V',
  kWhole = 'W'
};

void PutRow(std::string& rows, Kind kind, std::string_view key, std::string_view value) {
  rows += static_cast<char>(kind);
  PutNumber(rows, static_cast<uint16_t>(key.size()));
  rows += key;
  PutNumber(rows, static_cast<uint32_t>(value.size()));
  rows += value;
}

// The rows of one log within an import.
struct Arrival {
  Ref<DiskTopic> topic{};
  TopicRow row{};
  // The log's end row in the old store.
  EndRow end{};
  std::vector<StoredBatch> batches{};
  // The next batch must start at or before this offset.
  Offset next = 0;
  // Each producer's row key without the topic prefix, and its row.
  std::vector<std::pair<std::string_view, ProducerRow>> producers{};
  std::vector<ValueTable::Entry> values{};
  bool whole = false;
};

Status CorruptRows() {
  return DataLoss(
      "a log that is moving to this node is damaged, or was written by a newer release; it stays "
      "where it is");
}

class Import {
 public:
  Import(const MovingAround& around, const SettingsFor& settings)
      : around_(around), settings_(settings) {}

  Status Read(std::string_view rows) {
    BytesReader reader(rows);
    const auto format = reader.Take<uint32_t>();
    from_ = reader.Take<uint64_t>();
    if (!reader.good() || format > kFormatVersion) return CorruptRows();
    while (!reader.rest().empty()) {
      const auto kind = static_cast<Kind>(reader.Take<uint8_t>());
      const std::string_view key = reader.TakeBytes(reader.Take<uint16_t>());
      const std::string_view value = reader.TakeBytes(reader.Take<uint32_t>());
      if (!reader.good()) return CorruptRows();
      const Status taken = kind == Kind::kTopic ? Begin(key, value) : Take(kind, key, value);
      if (!taken.ok()) return taken;
    }
    return {};
  }

  // Writes the parsed rows, and blocks until they are durable.
  Status Write() {
    const bool any_whole = std::any_of(arrivals_.begin(), arrivals_.end(),
                                       [](const Arrival& arrival) { return arrival.whole; });
    if (any_whole) {
      // Advance the commit sequence with an empty write. Every existing checkpoint in this store is
      // then below `commit_`, which shows that its reader has not seen these logs here.
      if (Status status = Await([](rocksdb::WriteBatch&) {}); !status.ok()) return status;
      commit_ = around_.writer.committed();
    }
    Status status = Await([this](rocksdb::WriteBatch& batch) {
      for (Arrival& arrival : arrivals_) Put(arrival, batch);
    });
    if (!status.ok()) return status;
    for (const Arrival& arrival : arrivals_) MakeVisible(arrival);
    return {};
  }

  std::vector<MovingLog> TakeWhole() { return std::move(whole_); }

 private:
  Status Await(StoreChange change) {
    std::promise<void> written;
    around_.writer.Remove(std::move(change), /*sync=*/true, [&] { written.set_value(); });
    written.get_future().wait();
    return around_.writer.stepped_down() ? Unavailable("another node has become the leader")
                                         : Status();
  }

  Status Begin(std::string_view key, std::string_view value) {
    std::optional<TopicRow> row = DecodeTopic(key, value);
    if (!row) return CorruptRows();
    skips_topic_ = false;
    if (const Ref<DiskTopic> here = around_.topics.Find(row->name)) {
      if (here->handle->epoch() != row->epoch) {
        return FailedPrecondition(fmt::format(
            "topic {} has a log here and another at its previous location; delete one of them",
            row->name));
      }
      // The log has already arrived, but the old store does not know that yet.
      whole_.push_back({.name = row->name, .epoch = row->epoch, .next = here->handle->moved().end});
      skips_topic_ = true;
      return {};
    }
    Ref<DiskTopic> topic = around_.arriving.Find(row->name);
    if (topic && topic->handle->epoch() != row->epoch) {
      around_.arriving.Remove(row->name);
      dropped_.push_back(std::exchange(topic, {}));
    }
    if (!topic) topic = Make(*row);
    const Offset next = std::max(topic->end.head, row->floor);
    arrivals_.push_back({.topic = std::move(topic), .row = *std::move(row), .next = next});
    return {};
  }

  Ref<DiskTopic> Make(const TopicRow& row) {
    const auto make = [&] {
      const Offset begin = row.past.empty() ? 0 : row.past.back().end;
      auto handle = Ref<const ReplayTopic>::Adopt(
          new ReplayTopic(around_.face, row.name, row.epoch, ++around_.last_topic_id, begin));
      return Ref<DiskTopic>::Adopt(
          new DiskTopic(std::move(handle), core::Durability::kSync, row.past));
    };
    return around_.arriving.FindOrAdd(row.name, {}, make).first;
  }

  Status Take(Kind kind, std::string_view key, std::string_view value) {
    if (skips_topic_) return {};
    if (arrivals_.empty()) return CorruptRows();
    Arrival& arrival = arrivals_.back();
    if (kind == Kind::kEnd) {
      const std::optional<EndRow> end = DecodeEnd(key, value);
      arrival.end = end.value_or(EndRow());
      return end ? Status() : CorruptRows();
    }
    if (kind == Kind::kBatch) {
      const std::optional<StoredBatch> batch = DecodeBatch(key, value);
      if (!batch || batch->head.base > arrival.next) return CorruptRows();
      arrival.next = std::max(arrival.next, batch->head.end());
      arrival.batches.push_back(*batch);
      return {};
    }
    if (kind == Kind::kHole) {
      BytesReader end(value);
      arrival.next = std::max(arrival.next, end.Take<uint64_t>());
      return end.good() ? Status() : CorruptRows();
    }
    if (kind == Kind::kProducer) {
      std::optional<ProducerRow> producer = DecodeProducer(key, value);
      if (!producer) return CorruptRows();
      arrival.producers.emplace_back(key.substr(ProducerPrefix(0).size()), *std::move(producer));
      return {};
    }
    if (kind == Kind::kValue) {
      const std::optional<ValueRow> row = DecodeValue(key, value);
      wire::MessageView message;
      if (!row || key.size() < sizeof(uint64_t) ||
          !wire::MessageView::Parse(row->message, &message))
        return CorruptRows();
      BytesReader offset(key.substr(key.size() - sizeof(uint64_t)));
      arrival.values.push_back(
          {.value = {.offset = offset.Take<uint64_t>(), .expires_us = row->expires_us},
           .key = message.key,
           .rest = row->message});
      return {};
    }
    arrival.whole = kind == Kind::kWhole && arrival.next == arrival.end.head;
    if (!arrival.whole) return CorruptRows();
    whole_.push_back(
        {.name = arrival.row.name, .epoch = arrival.row.epoch, .next = arrival.end.head});
    return {};
  }

  // Runs on the writer's thread.
  void Put(Arrival& arrival, rocksdb::WriteBatch& batch) {
    for (const Ref<DiskTopic>& topic : std::exchange(dropped_, {})) {
      DropArrivingRows(around_.store, topic->id(), batch);
    }
    DiskTopic& topic = *arrival.topic;
    const uint64_t id = topic.id();
    EndRow& end = topic.end;
    for (StoredBatch& moved : arrival.batches) {
      BatchHead& head = moved.head;
      if (head.base < end.head) continue;
      head.topic = id;
      batch.Put(around_.store.batches(), BatchKey(id, head.base), EncodeBatch(head, moved.records));
      end = {.head = head.end(),
             .bytes = head.bytes_before + moved.records.size(),
             .time_unix_us = head.time_unix_us,
             .commit = head.commit};
    }
    if (core::Mutated(core::Mutant::kMovedWithoutProducers)) arrival.producers.clear();
    if (core::Mutated(core::Mutant::kMovedWithoutValues)) arrival.values.clear();
    const std::string prefix = ProducerPrefix(id);
    const int64_t now_us = around_.times.NowMicros();
    for (auto& [rest, producer] : arrival.producers) {
      producer.time_unix_us = now_us;
      const std::string key = prefix + std::string(rest);
      batch.Put(around_.store.producers(), key, EncodeProducer(key, producer));
    }
    PutValueRows(around_.store, batch, id, arrival.values);
    core::TopicSettings settings;
    core::Moved moved = {.store = from_, .end = kStillArriving};
    if (arrival.whole) {
      settings = settings_(arrival.row.name);
      end = arrival.end;
      end.commit = commit_;
      moved = {.store = from_, .end = end.head, .commit = commit_};
      topic.handle->SetMoved(moved);
      topic.moved_ahead_us = end.time_unix_us - now_us;
      const std::string ahead_key = MovedAheadKey(id);
      batch.Put(around_.store.state(), ahead_key,
                EncodeNumber(ahead_key, static_cast<uint64_t>(topic.moved_ahead_us)));
    }
    const std::string moved_key = MovedKey(id);
    batch.Put(around_.store.state(), moved_key, EncodeMoved(moved_key, moved));
    // Carry over the floor, so that messages removed by retention do not count as missing.
    topic.handle->RaiseFloor(std::min(arrival.row.floor, end.head), RemovedBefore(arrival));
    topic.floor_bytes = std::min(arrival.row.floor_bytes, end.bytes);
    PutTopicRow(around_.store, batch, topic, settings);
    const std::string end_key = EndKey(id);
    batch.Put(around_.store.topics(), end_key, EncodeEnd(end_key, end));
  }

  static core::Removed RemovedBefore(const Arrival& arrival) {
    if (arrival.row.floor == 0) return {};
    const EndRow& end = arrival.end;
    return {.last = {end.commit, static_cast<uint64_t>(end.time_unix_us)}, .since = end.commit};
  }

  // Updates the in-memory state after the write. A complete log becomes visible to readers.
  void MakeVisible(const Arrival& arrival) {
    for (const ValueTable::Entry& entry : arrival.values) {
      if (entry.value.expires_us != 0) around_.changed.Expire(entry.value.expires_us);
    }
    DiskTopic& topic = *arrival.topic;
    topic.handle->Commit(topic.end.head, topic.end.commit);
    topic.bytes_committed = topic.end.bytes;
    topic.purged = topic.handle->floor();
    topic.purged_bytes = topic.floor_bytes;
    topic.UpdateBytes();
    if (!arrival.whole) return;
    around_.changed.CountValues(topic);
    around_.arriving.Remove(arrival.row.name);
    around_.topics.FindOrAdd(arrival.row.name, settings_(arrival.row.name),
                             [&] { return arrival.topic; });
    around_.changed.Add(arrival.topic);
  }

  const MovingAround& around_;
  const SettingsFor& settings_;
  // The old store's id, and the commit sequence at which its logs arrive in this store.
  uint64_t from_ = 0;
  uint64_t commit_ = 0;
  std::vector<Arrival> arrivals_;
  std::vector<Ref<DiskTopic>> dropped_;
  std::vector<MovingLog> whole_;
  // True while the rows belong to a log that this store already has.
  bool skips_topic_ = false;
};

}  // namespace

void DropArrivingRows(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch) {
  RowEraser rows(store, batch);
  DropRows(rows, topic);
  DropValueRows(rows, topic);
  batch.Delete(store.state(), MovedKey(topic));
}

void DropRows(RowEraser& rows, uint64_t topic) {
  RocksStore& store = rows.store();
  rows.batch().Delete(store.topics(), TopicKey(topic));
  rows.batch().Delete(store.topics(), EndKey(topic));
  rows.Erase(store.batches(), BatchKey(topic, 0), BatchKey(topic + 1, 0));
  rows.Erase(store.producers(), ProducerPrefix(topic), ProducerPrefix(topic + 1));
}

Status ExportLog(const MovingAround& around, const DiskTopic& topic, size_t bytes_max,
                 MovingPlace& place, std::string& rows) {
  RocksStore& store = around.store;
  if (rows.empty()) {
    PutNumber(rows, kFormatWithoutValues);
    PutNumber(rows, around.store_id);
  }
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
  PutRow(rows, Kind::kTopic, topic_key, EncodeTopic(topic_key, row));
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
  PutRow(rows, Kind::kEnd, end_key, end_row);

  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.batches()));
  place.next = std::max(place.next, row.floor);
  const core::Moved& moved = topic.handle->moved();
  const auto put_batch = [&](const StoredBatch& batch) {
    BatchHead head = batch.head;
    // For readers with a checkpoint in this store, the batch was committed when the log arrived.
    if (head.base < moved.end) head.commit = moved.commit;
    PutRow(rows, Kind::kBatch, BatchKey(topic.id(), head.base), EncodeBatch(head, batch.records));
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
      PutRow(rows, Kind::kHole, {}, hole_end);
    }
    at->SeekForPrev(BatchKey(topic.id(), place.next));
  }
  if (!topic.handle->moved_away()) return {};
  const std::string prefix = ProducerPrefix(topic.id());
  const std::unique_ptr<rocksdb::Iterator> producer(
      store.db().NewIterator(options, store.producers()));
  for (producer->Seek(SliceOf(prefix + place.producer)); producer->Valid(); producer->Next()) {
    const std::string_view key = ViewOf(producer->key());
    if (!key.starts_with(prefix)) break;
    const std::string_view rest = key.substr(prefix.size());
    if (rest == place.producer) continue;
    if (rows.size() >= bytes_max) return {};
    PutRow(rows, Kind::kProducer, key, ViewOf(producer->value()));
    place.producer = rest;
  }
  if (!producer->status().ok() && !place.skip_damaged) return unreadable(producer->status());
  bool full = false;
  const auto put = [&](Offset offset, const ValueRow& value) {
    full = rows.size() >= bytes_max;
    if (full) return false;
    const std::string key = ValueKey(topic.id(), offset);
    PutRow(rows, Kind::kValue, key, EncodeValue(key, value));
    place.value = offset + 1;
    return true;
  };
  if (!ScanValues(store, around.recent, topic.id(), place.value, bytes_max, put)) {
    if (!place.skip_damaged)
      return unreadable(rocksdb::Status::Corruption("its key-value entries"));
    place.skipped_values = true;
  }
  if (full) return {};
  PutRow(rows, Kind::kWhole, {}, {});
  place.whole = true;
  return {};
}

StatusOr<std::vector<MovingLog>> ImportLogs(const MovingAround& around, std::string_view rows,
                                            const SettingsFor& settings) {
  Import import(around, settings);
  if (Status read = import.Read(rows); !read.ok()) return read;
  if (Status written = import.Write(); !written.ok()) return written;
  return import.TakeWhole();
}

}  // namespace belfry::store
