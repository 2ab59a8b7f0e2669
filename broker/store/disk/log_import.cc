// SPDX-License-Identifier: Apache-2.0
//
// The new store's part of moving_log.h.
#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/disk/disk_values.h"
#include "broker/store/disk/moving_log.h"
#include "broker/store/disk/moving_rows.h"
#include "broker/store/disk/write_group.h"
#include "broker/store/rocks/row_kinds.h"

namespace belfry::store {
namespace {

using core::Offset;
using core::ReplayTopic;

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
  std::optional<std::string_view> copied_keys{};
  bool whole = false;
  // See MovingRow::kWhole.
  Offset begin = 0;
  std::optional<int64_t> ahead_us{};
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
      const auto kind = static_cast<MovingRow>(reader.Take<uint8_t>());
      const std::string_view key = reader.TakeBytes(reader.Take<uint16_t>());
      const std::string_view value = reader.TakeBytes(reader.Take<uint32_t>());
      if (!reader.good()) return CorruptRows();
      if (kind == MovingRow::kClock) {
        const auto there_us = static_cast<int64_t>(BytesReader(value).Take<uint64_t>());
        shift_us_ = around_.times.NowMicros() - there_us;
        continue;
      }
      const Status taken = kind == MovingRow::kTopic       ? Begin(key, value)
                           : kind == MovingRow::kForgotten ? TakeForgotten(key, value)
                                                           : Take(kind, key, value);
      if (!taken.ok()) return taken;
    }
    return {};
  }

  // Writes the parsed rows, and blocks until they are durable.
  Status Write() {
    const bool any_whole = std::any_of(arrivals_.begin(), arrivals_.end(),
                                       [](const Arrival& arrival) { return arrival.whole; });
    if (any_whole || !forgotten_.empty()) {
      // Advance the commit sequence with an empty write. Every existing checkpoint in this store is
      // then below `commit_`, which shows that its reader has not seen these logs here.
      if (Status status = Await([](rocksdb::WriteBatch&) {}); !status.ok()) return status;
      commit_ = around_.writer.committed();
    }
    Status status = Await([this](rocksdb::WriteBatch& batch) {
      for (Arrival& arrival : arrivals_) Put(arrival, batch);
      for (auto& [name, row] : forgotten_) {
        row.removed.since = commit_;
        around_.forgotten.Import(batch, name, row, settings_(name));
      }
      // The shifted times mean nothing without the clock.
      PutTimes(around_.store, batch, around_.times);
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

  Status TakeForgotten(std::string_view key, std::string_view value) {
    const std::optional<ForgottenRows::Row> row = ForgottenRows::Decode(key, value);
    if (!row || !key.starts_with(kGonePrefix)) return CorruptRows();
    const std::string_view name = key.substr(kGonePrefix.size());
    // The topic has gone on without this row, which stays in the old store as evidence for readers.
    if (around_.topics.Find(name)) return {};
    forgotten_.emplace_back(name, *row);
    whole_.push_back({.name = std::string(name)});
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

  Status Take(MovingRow kind, std::string_view key, std::string_view value) {
    if (skips_topic_) return {};
    if (arrivals_.empty()) return CorruptRows();
    Arrival& arrival = arrivals_.back();
    if (kind == MovingRow::kEnd) {
      const std::optional<EndRow> end = DecodeEnd(key, value);
      arrival.end = end.value_or(EndRow());
      return end ? Status() : CorruptRows();
    }
    if (kind == MovingRow::kBatch) {
      const std::optional<StoredBatch> batch = DecodeBatch(key, value);
      if (!batch || batch->head.base > arrival.next) return CorruptRows();
      arrival.next = std::max(arrival.next, batch->head.end());
      arrival.batches.push_back(*batch);
      return {};
    }
    if (kind == MovingRow::kHole) {
      BytesReader end(value);
      arrival.next = std::max(arrival.next, end.Take<uint64_t>());
      return end.good() ? Status() : CorruptRows();
    }
    if (kind == MovingRow::kProducer) {
      std::optional<ProducerRow> producer = DecodeProducer(key, value);
      if (!producer) return CorruptRows();
      arrival.producers.emplace_back(key.substr(ProducerPrefix(0).size()), *std::move(producer));
      return {};
    }
    if (kind == MovingRow::kValue) {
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
    if (kind == MovingRow::kCopiedKeys) {
      arrival.copied_keys = value;
      return {};
    }
    arrival.whole = kind == MovingRow::kWhole && arrival.next == arrival.end.head;
    if (!arrival.whole) return CorruptRows();
    BytesReader ending(value);
    arrival.begin = std::min(ending.Take<uint64_t>(), arrival.end.head);
    const auto ahead_us = static_cast<int64_t>(ending.Take<uint64_t>());
    if (ending.good() && shift_us_) arrival.ahead_us = ahead_us - *shift_us_;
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
      producer.time_unix_us =
          shift_us_ ? std::min(producer.time_unix_us + *shift_us_, now_us) : now_us;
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
      topic.handle->SetBegin(std::max(topic.handle->begin(), arrival.begin));
      topic.moved_ahead_us = arrival.ahead_us.value_or(end.time_unix_us - now_us);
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
    if (arrival.copied_keys)
      topic.copied_keys = std::make_unique<std::string>(*arrival.copied_keys);
    if (!arrival.whole) return;
    topic.copied_keys.reset();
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
  // How far this store's retention clock is ahead of the old one's. Release 0.6 does not say.
  std::optional<int64_t> shift_us_;
  std::vector<Arrival> arrivals_;
  std::vector<std::pair<std::string_view, ForgottenRows::Row>> forgotten_;
  std::vector<Ref<DiskTopic>> dropped_;
  std::vector<MovingLog> whole_;
  // True while the rows belong to a log that this store already has.
  bool skips_topic_ = false;
};

}  // namespace

void DropArrivingRows(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch) {
  RowEraser rows(store, batch);
  EraseRows(rows, topic, RowKind::Erased::kWithLog);
  DropValueRows(rows, topic);
}

StatusOr<std::vector<MovingLog>> ImportLogs(const MovingAround& around, std::string_view rows,
                                            const SettingsFor& settings) {
  Import import(around, settings);
  if (Status read = import.Read(rows); !read.ok()) return read;
  if (Status written = import.Write(); !written.ok()) return written;
  return import.TakeWhole();
}

}  // namespace belfry::store
