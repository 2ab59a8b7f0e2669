// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/write_group.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "broker/core/replay/record_batch.h"
#include "broker/store/disk/forgotten_rows.h"
#include "broker/store/log/append_plan.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"

namespace belfry::store {

void PutTopicRow(RocksStore& store, rocksdb::WriteBatch& batch, DiskTopic& topic,
                 const core::TopicSettings& settings) {
  if (topic.rows != nullptr) std::exchange(topic.rows, nullptr)->Revive(batch, topic, settings);
  TopicRow row{.name = topic.handle->name(),
               .epoch = topic.handle->epoch(),
               .settings = settings,
               .floor = topic.handle->floor(),
               .floor_bytes = topic.floor_bytes.load(std::memory_order_relaxed)};
  row.settings.durability = topic.durability;
  // Those that end where the present epoch begins stay, for they tell where that is.
  for (const PastEpoch& past : topic.handle->past()) {
    if (past.end > row.floor || past.end == topic.handle->begin()) row.past.push_back(past);
  }
  if (row.floor != 0) {
    const std::string removed_key = RemovedKey(topic.id());
    const RemovedRow removed = {row.floor, topic.handle->begin(), topic.handle->removed()};
    batch.Put(store.state(), removed_key, EncodeRemoved(removed_key, removed));
  }
  const std::string key = TopicKey(topic.id());
  batch.Put(store.topics(), key, EncodeTopic(key, row));
  if (settings.keys != 0) store.RaiseFormat(batch);
  topic.written = true;
}

void PutTimes(RocksStore& store, rocksdb::WriteBatch& batch, StorageTimes& times) {
  batch.Put(store.state(), SliceOf(kTimesKey), Seal(kTimesKey, times.Encode()));
}

namespace {

// What is kept of a producer; none: some of it cannot be read.
std::optional<ProducerWindow> LoadWindow(RocksStore& store, uint64_t topic,
                                         std::string_view producer) {
  const std::string prefix = ProducerPrefix(topic, producer);
  // Without a bound, the iterator could step over millions of expired idempotency keys.
  const std::string end = prefix + "\xff\xff";
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> row(store.db().NewIterator(options, store.producers()));
  std::map<uint64_t, ProducerRow> rows;
  for (row->Seek(SliceOf(prefix)); row->Valid(); row->Next()) {
    const std::string_view key = ViewOf(row->key());
    if (!key.starts_with(prefix)) break;
    std::optional<ProducerRow> decoded = DecodeProducer(key, ViewOf(row->value()));
    if (!decoded) return std::nullopt;
    rows.emplace(decoded->number, std::move(*decoded));
  }
  if (!row->status().ok()) return std::nullopt;
  ProducerWindow window;
  if (rows.empty()) return window;
  // The ring holds the last ones without a hole; those before them may have been forgotten.
  const uint64_t last = rows.rbegin()->first;
  if (rows.begin()->first != last - rows.size() + 1) return std::nullopt;
  const uint64_t pushed_out = rows.rbegin()->second.pushed_out;
  std::vector<ProducerWindow::Batch> batches;
  for (auto& [number, kept] : rows) batches.push_back(std::move(kept.batch));
  window.Restore(batches, pushed_out, last);
  return window;
}

}  // namespace

WriteGroup::WriteGroup(const Around& around, uint64_t sequence, size_t bytes)
    : around_(around),
      sequence_(sequence),
      values_(around.store, around.recent),
      keys_(around.store),
      batch_(RocksStore::NewBatch(bytes)),
      before_(sequence) {}

WriteGroup::Pending& WriteGroup::PendingOf(const Ref<DiskTopic>& topic, size_t bytes, bool sync) {
  const auto found = open_.find(topic.get());
  if (found != open_.end()) {
    Pending& open = pending_[found->second];
    const bool fits = open.bytes + bytes <= kBatchBytesMax || open.records.empty() || bytes == 0;
    if (fits && open.sync == sync) return open;
  }
  open_[topic.get()] = pending_.size();
  pending_.push_back({.topic = topic, .base = topic->end.head, .sync = sync});
  return pending_.back();
}

void WriteGroup::Append(core::Append append) {
  const Ref<DiskTopic> topic = around_.topics.FindId(append.topic->id());
  const auto settings = around_.topics.SettingsOf(append.topic->id());
  // Deleted or moved while it waited: sent again, it goes where the topic is kept now.
  if (!topic || !settings || topic->sealed) return Refuse(std::move(append), ErrorCode::kStoreBusy);
  // Opened while this node led the group before: see LedTopics::OpenFor.
  if (topic->handle.get() != append.topic.get()) {
    return Refuse(std::move(append), ErrorCode::kOwnerAway);
  }
  // Whoever made it may not have come round to it yet.
  if (!topic->written) PutTopicRow(around_.store, batch_, *topic, *settings);
  const ProducerWindow* window = nullptr;
  std::string producer = append.producer_id;
  if (!producer.empty()) {
    window = Window(topic->id(), producer);
    // It may be a repetition, so that it may be stored: not FAILED.
    if (window == nullptr) return Refuse(std::move(append), ErrorCode::kSequenceTooOld);
  }
  std::optional<DiskValues> values;
  if (settings->keys != 0) {
    values.emplace(around_.store, *topic, settings->keys, around_.clock.WallUnixMicros(),
                   values_.Prepare(topic, append.records), around_.changed.holders());
  }
  const std::vector<IdempotencyEntries> keys = LoadKeys(topic->id(), append);
  AppendPlan plan = PlanAppend(std::move(append), window, topic->end.head,
                               values ? &*values : nullptr, /*lacks_memory=*/false, keys);
  if (!keys.empty()) DiskCounters::Add(around_.counters.idempotency_keys, keys_.Write(batch_));
  DiskCounters::Add(around_.counters.duplicates, plan.duplicates);

  const size_t bytes = core::FramedBytesOf(plan.records);
  const bool sync = topic->durability == core::Durability::kSync;
  tells_stored_ = tells_stored_ || sync;
  Pending& pending = PendingOf(topic, bytes, sync);
  pending.settled.push_back(std::move(plan.settled));
  if (!plan.batch.sequences.empty()) {
    around_.producers.Add(plan.batch);
    ProducerRow row{.number = window->added(),
                    .pushed_out = window->pushed_out(),
                    .time_unix_us = around_.times.NowMicros()};
    row.batch = std::move(plan.batch);
    const std::string key = ProducerKey(topic->id(), producer, row.number);
    batch_.Put(around_.store.producers(), key, EncodeProducer(key, row));
  }
  pending.bytes += bytes;
  for (Ref<core::Record>& record : plan.records) {
    record->Place({topic->handle->epoch(), topic->end.head++});
    pending.records.push_back(std::move(record));
  }
}

void WriteGroup::Refuse(core::Append append, ErrorCode error) {
  // Its own: it says nothing of a topic that may be gone.
  Pending refused;
  refused.settled.push_back(RefuseAppend(append, error));
  refused.topic = Ref<DiskTopic>::Adopt(new DiskTopic(std::move(append.topic), {}, {}));
  pending_.push_back(std::move(refused));
}

const ProducerWindow* WriteGroup::Window(uint64_t topic, const std::string& producer) {
  bool readable = true;
  const ProducerWindow& window = around_.producers.Use(topic, producer, [&] {
    std::optional<ProducerWindow> loaded = LoadWindow(around_.store, topic, producer);
    readable = loaded.has_value();
    return std::move(loaded).value_or(ProducerWindow());
  });
  if (readable) return &window;
  around_.producers.Forget();
  DiskCounters::Add(around_.counters.damaged_reads);
  around_.damaged.Warn("producer deduplication state is corrupt; its messages end as UNKNOWN",
                       {{"topic_id", topic}, {"producer", producer}});
  return nullptr;
}

std::vector<IdempotencyEntries> WriteGroup::LoadKeys(uint64_t topic, const core::Append& append) {
  if (append.idempotency_keys.empty()) return {};
  std::vector<IdempotencyEntries> keys =
      keys_.Load(topic, append.idempotency_keys, around_.times.NowMicros());
  const auto state_of = [](const IdempotencyEntries& key) { return key.own->state; };
  if (std::ranges::contains(keys, IdempotencyEntry::State::kDamaged, state_of)) {
    DiskCounters::Add(around_.counters.damaged_reads);
    around_.damaged.Warn("a stored idempotency key is corrupt; its messages end as UNKNOWN",
                         {{"topic_id", topic}});
  }
  return keys;
}

void WriteGroup::Encode(Pending& pending) {
  EndRow& end = pending.topic->end;
  const int64_t wall_us = around_.clock.WallUnixMicros();
  end.time_unix_us = std::max(end.time_unix_us, wall_us);
  end.commit = pending.commit = ++sequence_;
  if (around_.times.Note(sequence_, wall_us, end.time_unix_us)) times_changed_ = true;
  const BatchHead head{.topic = pending.topic->id(),
                       .epoch = pending.topic->handle->epoch(),
                       .base = pending.base,
                       .count = static_cast<uint32_t>(pending.records.size()),
                       .time_unix_us = end.time_unix_us,
                       .commit = sequence_,
                       .bytes_before = end.bytes};
  end.bytes += pending.bytes;
  batch_.Put(around_.store.batches(), BatchKey(head.topic, head.base),
             EncodeBatch(head, pending.records));
  const std::string end_key = EndKey(head.topic);
  batch_.Put(around_.store.topics(), end_key, EncodeEnd(end_key, end));
  DiskCounters::Add(around_.counters.commits);
  DiskCounters::Add(around_.counters.records, pending.records.size());
  DiskCounters::Add(around_.counters.bytes, pending.bytes);
}

void WriteGroup::EncodePending() {
  for (; encoded_ < pending_.size(); ++encoded_) {
    if (!pending_[encoded_].records.empty()) Encode(pending_[encoded_]);
  }
  open_.clear();
}

rocksdb::WriteBatch& WriteGroup::Finish() {
  EncodePending();
  values_.Write(batch_);
  if (sequence_ != before_) {
    batch_.Put(around_.store.state(), SliceOf(kCommitKey), EncodeNumber(kCommitKey, sequence_));
  }
  if (times_changed_) PutTimes(around_.store, batch_, around_.times);
  return batch_;
}

void WriteGroup::MakeVisible() {
  around_.recent.Apply([this] {
    for (const Pending& pending : pending_) {
      if (pending.records.empty()) continue;
      DiskTopic& topic = *pending.topic;
      topic.bytes_committed.fetch_add(pending.bytes, std::memory_order_relaxed);
      topic.UpdateBytes();
      around_.changed.CountValues(topic);
      topic.handle->Commit(pending.base + pending.records.size(), pending.commit);
      around_.changed.Add(pending.topic);
    }
  });
  around_.changed.Expire(values_.due_us());
}

bool WriteGroup::tells_of_values() const {
  const auto depends = [](const core::AppendPart& part) {
    return part.error == ErrorCode::kConditionFailed || part.error == ErrorCode::kTooManyKeys ||
           part.error == ErrorCode::kNotANumber;
  };
  for (const Pending& pending : pending_) {
    for (const core::Settled& settled : pending.settled) {
      if (std::ranges::any_of(settled.parts, depends)) return true;
    }
  }
  return false;
}

void WriteGroup::MarkUnknown() {
  for (Pending& pending : pending_) {
    pending.records.clear();
    for (core::Settled& settled : pending.settled) {
      for (core::AppendPart& part : settled.parts) part.error = ErrorCode::kOwnerLost;
    }
  }
}

std::vector<core::Commit> WriteGroup::TakeCommits() {
  std::vector<core::Commit> commits;
  commits.reserve(pending_.size());
  for (Pending& pending : pending_) {
    core::Commit commit{.topic = pending.topic->handle, .stored = pending.sync};
    commit.records.assign(std::make_move_iterator(pending.records.begin()),
                          std::make_move_iterator(pending.records.end()));
    commit.settled = std::move(pending.settled);
    commits.push_back(std::move(commit));
  }
  return commits;
}

}  // namespace belfry::store
