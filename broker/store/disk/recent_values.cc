// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/recent_values.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "broker/store/disk/value_rows.h"
#include "common/check.h"
#include "common/wire/message_view.h"

namespace belfry::store {
namespace {

using Change = RecentValues::Change;
using State = RecentValues::Topic::State;

// Limits the size of a row, because the journal is trimmed row by row.
constexpr size_t kRowBytesMax = 256 << 10;
// The memory overhead per row and per change. A row's overhead covers its table, which may have no
// other row.
constexpr size_t kRowOverhead = 512;
constexpr size_t kChangeOverhead = 32;
// How many obsolete rows a write deletes, in addition to one for each row that it adds.
constexpr size_t kObsoleteRowsMax = 16;

size_t BytesOf(std::span<const Change> changes) {
  size_t bytes = kRowOverhead;
  for (const Change& change : changes) bytes += kChangeOverhead + change.entry.message.size();
  return bytes;
}

std::vector<Change> ChangesOf(std::span<const JournalEntry> entries) {
  std::vector<Change> changes;
  for (const JournalEntry& entry : entries) {
    wire::MessageView message;
    BELFRY_CHECK(wire::MessageView::Parse(entry.message, &message));
    changes.push_back({.entry = entry, .key = message.key, .removes = message.payload.empty()});
  }
  return changes;
}

}  // namespace

std::vector<std::string> RecentValues::Load(const DiskTopics& topics) {
  std::vector<std::string> damaged;
  const std::string end = JournalKey(std::numeric_limits<uint64_t>::max(), 0);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store_.db().NewIterator(options, store_.state()));
  at->Seek(JournalKey(0, 0));
  if (!at->Valid() && at->status().ok()) return damaged;
  std::vector<DiskTopics::Entry> all = topics.All();
  std::ranges::sort(all, {}, [](const DiskTopics::Entry& entry) { return entry.topic->id(); });
  for (const auto& [log, settings] : all) {
    if (!at->Valid() && at->status().ok()) break;
    const std::string first = JournalKey(log->id(), 0);
    const std::string last = JournalKey(log->id() + 1, 0);
    if (!at->Valid() || ViewOf(at->key()) < first) at->Seek(first);
    const auto has_row = [&] { return at->Valid() && ViewOf(at->key()) < last; };
    if (!has_row() && (at->status().ok() || settings.keys == 0)) continue;
    const auto topic = std::make_shared<Topic>(log);
    for (; has_row(); at->Next()) {
      const auto entries = DecodeJournal(ViewOf(at->key()), ViewOf(at->value()));
      if (!entries) break;
      Add(topic, ChangesOf(*entries));
    }
    if (has_row() || !at->status().ok()) {
      topic->state = State::kDamaged;
      damaged.push_back(log->handle->name());
    }
    MutexLock lock(mutex_);
    topics_[log->id()] = topic;
    Update(*topic);
  }
  return damaged;
}

void RecentValues::Add(const std::shared_ptr<Topic>& topic, std::span<const Change> changes) {
  for (size_t i = 0; i < changes.size(); ++i) {
    topic->table.PrefetchAhead(i, changes.size(), [&](size_t at) { return changes[at].key; });
    const auto& [entry, key, removes] = changes[i];
    if (removes) {
      topic->table.Remove(key);
    } else {
      topic->table.Set({.offset = entry.offset, .expires_us = entry.expires_us}, entry.message,
                       key);
    }
  }
  journal_.push_back({.topic = topic,
                      .first = changes.front().entry.offset,
                      .end = changes.back().entry.offset + 1,
                      .bytes = BytesOf(changes)});
  bytes_ += journal_.back().bytes;
  ++topic->journal_rows;
}

void RecentValues::Update(Topic& topic) {
  if (topic.state == State::kDamaged || topic.state == State::kDropped) return;
  topic.state = topic.table.count() == topic.log->end.values ? State::kComplete : State::kPartial;
  topic.log->value_sizes.SetRecent(topic.table.count(), topic.table.message_bytes());
  const uint64_t id = topic.log->id();
  if (topic.journal_rows == 0) {
    due_.erase({topic.due_us, id});
    topics_.erase(id);
  } else if (const int64_t due_us = topic.table.due_us(); due_us != topic.due_us) {
    due_.erase({std::exchange(topic.due_us, due_us), id});
    if (due_us != std::numeric_limits<int64_t>::max()) due_[{due_us, id}] = &topic;
  }
}

// ---- writing

std::shared_ptr<RecentValues::Topic> RecentValues::Open(const Ref<DiskTopic>& log) {
  MutexLock lock(mutex_);
  std::shared_ptr<Topic>& topic = topics_[log->id()];
  if (topic == nullptr) {
    topic = std::make_shared<Topic>(log);
    if (log->end.values == 0) topic->state = State::kComplete;
  }
  if (opened_.empty() || opened_.back() != topic) opened_.push_back(topic);
  return topic;
}

bool RecentValues::Drop(const Ref<DiskTopic>& log) {
  MutexLock lock(mutex_);
  const auto found = topics_.find(log->id());
  if (found == topics_.end()) return false;
  found->second->state = State::kDropped;
  due_.erase({found->second->due_us, log->id()});
  // Until the write is applied, an empty table hides the rows from readers.
  found->second = opened_.emplace_back(std::make_shared<Topic>(log));
  found->second->state = State::kComplete;
  return true;
}

void RecentValues::Record(const std::shared_ptr<Topic>& topic, std::span<const Change> changes,
                          rocksdb::WriteBatch& batch) {
  if (journal_.empty() && planned_.empty()) store_.RaiseFormat(batch);
  while (!changes.empty()) {
    std::vector<JournalEntry> row;
    for (size_t bytes = 0; row.size() < changes.size() && bytes < kRowBytesMax;) {
      bytes += row.emplace_back(changes[row.size()].entry).message.size();
    }
    const std::string key = JournalKey(topic->log->id(), row.front().offset);
    batch.Put(store_.state(), key, EncodeJournal(key, row));
    const std::span<const Change> recorded = changes.first(row.size());
    planned_.push_back({.topic = topic, .changes = {recorded.begin(), recorded.end()}});
    changes = changes.subspan(row.size());
  }
}

void RecentValues::Trim(absl::FunctionRef<bool(const Topic&, std::string_view key)> is_changed,
                        rocksdb::WriteBatch& batch) {
  if (planned_.empty()) return;
  size_t bytes = bytes_;
  for (const PlannedRow& row : planned_) bytes += BytesOf(row.changes);
  for (; trimmed_ < journal_.size(); ++trimmed_) {
    const Row& row = journal_[trimmed_];
    const Topic& topic = *row.topic;
    const bool full = bytes > bytes_max_;
    if (!full && trimmed_ >= planned_.size() + kObsoleteRowsMax) break;
    if (topic.state == State::kComplete || topic.state == State::kPartial) {
      std::vector<ValueTable::Entry> current;
      topic.table.ForEach(row.first, row.end, [&](const ValueTable::Entry& entry) {
        if (!is_changed(topic, entry.key)) current.push_back(entry);
        return full || current.empty();
      });
      if (!full && !current.empty()) break;
      PutValueRows(store_, batch, topic.log->id(), current);
      batch.Delete(store_.state(), JournalKey(topic.log->id(), row.first));
    }
    bytes -= row.bytes;
  }
  MutexLock lock(mutex_);
  before_write_ = std::make_shared<rocksdb::ManagedSnapshot>(&store_.db());
}

void RecentValues::Apply(absl::FunctionRef<void()> commit) {
  if (opened_.empty()) return commit();
  MutexLock lock(mutex_);
  for (const PlannedRow& row : std::exchange(planned_, {})) Add(row.topic, row.changes);
  for (; trimmed_ != 0; --trimmed_) {
    Row& row = journal_.front();
    ValueTable& table = row.topic->table;
    const uint64_t count = table.count();
    const uint64_t bytes = table.message_bytes();
    table.RemoveBefore(row.end);
    if (row.topic->state != State::kDropped) {
      row.topic->log->value_sizes.OnRowsAdded(count - table.count(), bytes - table.message_bytes());
    }
    --row.topic->journal_rows;
    bytes_ -= row.bytes;
    opened_.push_back(std::move(row.topic));
    journal_.pop_front();
  }
  for (const std::shared_ptr<Topic>& topic : std::exchange(opened_, {})) Update(*topic);
  before_write_.reset();
  commit();
}

// ---- reading

RecentValues::Snapshot RecentValues::Read(uint64_t topic,
                                          absl::FunctionRef<void(const Topic&)> read) {
  MutexLock lock(mutex_);
  const auto found = topics_.find(topic);
  if (found != topics_.end()) {
    read(*found->second);
    if (found->second->state == State::kComplete) return nullptr;
  }
  return before_write_ ? before_write_ : std::make_shared<rocksdb::ManagedSnapshot>(&store_.db());
}

int64_t RecentValues::ForEachDue(int64_t now_us, absl::FunctionRef<bool(const Topic&)> read) {
  MutexLock lock(mutex_);
  auto at = due_.begin();
  while (at != due_.end() && at->first.first <= now_us && read(*at->second)) ++at;
  return due_.empty() ? std::numeric_limits<int64_t>::max() : due_.begin()->first.first;
}

}  // namespace belfry::store
