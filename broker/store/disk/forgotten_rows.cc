// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/forgotten_rows.h"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/disk/store_opening.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/row_kinds.h"
#include "broker/store/rocks/store_seal.h"
#include "common/fnv1a.h"
#include "common/topic/rule_filter.h"

namespace belfry::store {
namespace {

// The grammar is in store_format.cc.
std::string GoneKey(std::string_view name) { return std::string(kGonePrefix).append(name); }

std::string CellKey(uint32_t number) {
  std::string key(kCellPrefix);
  PutNumber(key, number);
  return key;
}

std::string BytesOfNumbers(std::initializer_list<uint64_t> numbers) {
  std::string bytes;
  for (const uint64_t number : numbers) PutNumber(bytes, number);
  return bytes;
}

// Never returns 0. Eras and epochs are stored, so this function is part of the store's format.
uint64_t DerivedId(std::initializer_list<uint64_t> numbers) {
  return Fnv1a(BytesOfNumbers(numbers)) | 1;
}

void LoadCells(RocksStore& store, ForgottenLogs& summary) {
  const std::string end = CellKey(UINT32_MAX);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.state()));
  for (at->Seek(CellKey(0)); at->Valid(); at->Next()) {
    const std::string_view key = ViewOf(at->key());
    const auto bytes = Unseal(key, ViewOf(at->value()));
    if (!bytes) continue;
    BytesReader row(*bytes);
    ForgottenLogs::Cell cell = {.last = {row.Take<uint64_t>(), row.Take<uint64_t>()}};
    cell.since = std::max(row.Take<uint64_t>(), cell.last.commit);
    summary.Load(BytesReader(key.substr(kCellPrefix.size())).Take<uint32_t>(), cell);
  }
}

}  // namespace

ForgottenRows::ForgottenRows(RocksStore& store, uint64_t store_id, DiskTopics& topics,
                             core::MessageLog& face)
    : store_(store),
      store_id_(store_id),
      topics_(topics),
      face_(face),
      marks_{KeptIn(store, kLostKey), KeptIn(store, kLostAsyncKey)},
      era_(KeptIn(store, kEraKey)),
      placement_(KeptIn(store, kEraRulesKey)),
      on_disk_(KeptIn(store, kEraDiskKey)) {
  LoadCells(store, summary_);
}

// ---- rows

std::optional<ForgottenRows::Row> ForgottenRows::Decode(std::string_view key,
                                                        std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  Row row = {.head = {reader.Take<uint64_t>(), reader.Take<uint64_t>()}};
  row.removed.last = {reader.Take<uint64_t>(), reader.Take<uint64_t>()};
  // Rows written by release 0.4 end here, and the reader returns zeros for the other fields.
  row.removed.since = reader.Take<uint64_t>();
  row.begin = reader.Take<uint64_t>();
  row.era = reader.Take<uint64_t>();
  row.from = reader.Take<uint64_t>();
  if (row.from == 0) row.removed.since = std::max(row.removed.since, row.removed.last.commit);
  return row;
}

std::string ForgottenRows::Encode(std::string_view key, const Row& row) {
  const core::Removed& removed = row.removed;
  std::string bytes =
      BytesOfNumbers({row.head.epoch, row.head.offset, removed.last.commit,
                      removed.last.time_unix_us, removed.since, row.begin, row.era});
  if (row.from != 0) PutNumber(bytes, row.from);
  return Seal(key, std::move(bytes));
}

void ForgottenRows::Put(rocksdb::WriteBatch& batch, std::string_view name, const Row& row) {
  const std::string key = GoneKey(name);
  batch.Put(store_.state(), key, Encode(key, row));
}

void ForgottenRows::Summarize(rocksdb::WriteBatch& batch, std::string_view name,
                              const ForgottenLogs::Cell& lost) {
  for (const uint32_t number : summary_.Add(name, lost)) {
    const ForgottenLogs::Cell cell = summary_.cell(number);
    const std::string key = CellKey(number);
    batch.Put(store_.state(), key,
              Seal(key, BytesOfNumbers({cell.last.commit, cell.last.time_unix_us, cell.since})));
  }
}

std::optional<ForgottenRows::Row> ForgottenRows::Read(std::string_view name) const {
  {
    const MutexLock lock(mutex_);
    if (const auto found = unwritten_.find(name); found != unwritten_.end()) {
      return found->second.row;
    }
  }
  const std::string key = GoneKey(name);
  std::string value;
  if (!store_.db().Get(CheckedReads(), store_.state(), key, &value).ok()) return std::nullopt;
  return Decode(key, value);
}

uint64_t ForgottenRows::EraOf(const core::TopicSettings& settings) const {
  if (core::Mutated(core::Mutant::kEraOutlivesLoss)) return DerivedId({era_});
  const bool is_async = settings.durability == core::Durability::kAsync && settings.replicas == 1;
  return DerivedId({era_, marks_.of_all, is_async ? marks_.of_async + 1 : 0});
}

ForgottenRows::Row ForgottenRows::Current(Row row, const core::TopicSettings& settings) const {
  const MutexLock lock(mutex_);
  const uint64_t era = EraOf(settings);
  if (row.era == era && !core::Mutated(core::Mutant::kRevivedInNewEpoch)) return row;
  row.head.epoch = DerivedId({row.head.epoch, era});
  row.begin = row.head.offset;
  return row;
}

void ForgottenRows::Describe(const core::ReplayTopic& log, const Row& stored,
                             const core::TopicSettings& settings) const {
  const Row row = Current(stored, settings);
  log.Continue(row.head, row.begin, row.removed);
  if (row.from == 0) return;
  log.SetMoved({.store = row.from, .end = row.head.offset, .commit = row.removed.since});
  log.Commit(row.head.offset, row.removed.since);
}

// ---- forgetting and reviving logs

bool ForgottenRows::Forget(rocksdb::WriteBatch& batch, const DiskTopic& topic) {
  const core::ReplayTopic& log = *topic.handle;
  const MutexLock lock(mutex_);
  const std::optional<core::TopicSettings> settings = topics_.SettingsOf(topic.id());
  if (!settings || !topic.written || !topics_.RemoveIdle(topic, [] {})) return false;
  log.Forget();
  Unwritten& unwritten = unwritten_[log.name()];
  ++unwritten.writes;
  unwritten.row.reset();
  if (topic.end.head == 0) return true;
  const ForgottenLogs::Cell lost = {
      {topic.end.commit, static_cast<uint64_t>(topic.end.time_unix_us)},
      std::max(log.removed().since, topic.end.commit)};
  // A log that is not served may have missed messages, so its row belongs to no era.
  const bool is_served = settings->replay != core::ReplayKind::kNone;
  unwritten.row = {.head = {log.epoch(), topic.end.head},
                   .begin = log.begin(),
                   .removed = {.last = lost.last, .since = lost.since},
                   .era = is_served ? EraOf(*settings) : 0};
  Put(batch, log.name(), *unwritten.row);
  Summarize(batch, log.name(), lost);
  return true;
}

void ForgottenRows::Resolve(const core::ReplayTopic& log, const core::TopicSettings& settings) {
  if (!log.pending()) return;
  const MutexLock lock(resolving_);
  if (!log.pending()) return;
  // Without a row the log begins at offset 0 of a new epoch, as after a deletion.
  if (const std::optional<Row> row = Read(log.name())) Describe(log, *row, settings);
  log.SetPending(false);
}

void ForgottenRows::Revive(rocksdb::WriteBatch& batch, DiskTopic& topic,
                           const core::TopicSettings& settings) {
  const core::ReplayTopic& log = *topic.handle;
  Resolve(log, settings);
  if (log.head() == 0) return;
  Erase(batch, log.name());
  topic.end = {.head = log.head(),
               .time_unix_us = static_cast<int64_t>(log.removed().last.time_unix_us),
               .commit = log.last_commit()};
  if (log.moved().store != 0) {
    const std::string moved_key = MovedKey(topic.id());
    batch.Put(store_.state(), moved_key, EncodeMoved(moved_key, log.moved()));
  }
  const std::string key = EndKey(topic.id());
  batch.Put(store_.topics(), key, EncodeEnd(key, topic.end));
}

Ref<DiskTopic> ForgottenRows::Delete(std::string_view name) {
  const MutexLock lock(mutex_);
  Unwritten& unwritten = unwritten_[std::string(name)];
  unwritten = {.writes = unwritten.writes + 1};
  return topics_.Remove(name);
}

void ForgottenRows::Erase(rocksdb::WriteBatch& batch, std::string_view name) {
  batch.Delete(store_.state(), GoneKey(name));
}

void ForgottenRows::OnWritten(std::string_view name) {
  const MutexLock lock(mutex_);
  const auto found = unwritten_.find(name);
  if (--found->second.writes == 0) unwritten_.erase(found);
}

void ForgottenRows::FollowPlacement(DiskWriter& writer, const TopicStore::Placement& placement,
                                    uint64_t era) {
  const uint64_t digest = placement.digest;
  const uint64_t disk_digest = placement.disk_digest;
  if (!placement.left.empty()) {
    writer.Review([this, left = placement.left](rocksdb::WriteBatch& batch) {
      for (const std::string& name : left) {
        std::optional<Row> row = Read(name);
        if (row && std::exchange(row->era, 0) != 0) Put(batch, name, *row);
      }
    });
  }
  {
    const MutexLock lock(mutex_);
    // Release 0.6 stores only the first digest, which also changes with replication factors.
    const bool has_moved = std::exchange(placement_, digest) != digest;
    const bool is_other = std::exchange(on_disk_, disk_digest) != disk_digest;
    if (!has_moved && !is_other) return;
    const auto has_rows = [this](const std::string& filter) {
      return summary_.LastOf(RuleFilter::Of(filter).widest()).last.commit != 0;
    };
    if (has_moved && is_other && std::ranges::any_of(placement.filters, has_rows)) era_ = era;
    era = era_;
  }
  writer.Change(
      [this, digest, disk_digest, era](rocksdb::WriteBatch& batch) {
        batch.Put(store_.state(), SliceOf(kEraKey), EncodeNumber(kEraKey, era));
        batch.Put(store_.state(), SliceOf(kEraRulesKey), EncodeNumber(kEraRulesKey, digest));
        batch.Put(store_.state(), SliceOf(kEraDiskKey), EncodeNumber(kEraDiskKey, disk_digest));
      },
      /*sync=*/true, {});
}

void ForgottenRows::EndEra(DiskWriter& writer, uint64_t era) {
  {
    const MutexLock lock(mutex_);
    era_ = era;
  }
  writer.Change(
      [this, era](rocksdb::WriteBatch& batch) {
        batch.Put(store_.state(), SliceOf(kEraKey), EncodeNumber(kEraKey, era));
      },
      /*sync=*/true, {});
}

// ---- moves

rocksdb::Status ForgottenRows::Export(const ForgottenSearch& search, std::string& after,
                                      Add add) const {
  // So that one call does not take long, even if few rows leave.
  constexpr size_t kRowsPerCall = 500'000;
  std::vector<std::string> prefixes = search.prefixes;
  std::ranges::sort(prefixes);
  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  const std::string end = GoneKey("\xff");
  const rocksdb::Slice bound(end);
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store_.db().NewIterator(options, store_.state()));
  size_t scanned = 0;
  bool has_found = false;
  for (const std::string& prefix : prefixes) {
    const std::string first = GoneKey(prefix);
    for (at->Seek(std::max(first, GoneKey(after) + '\0'));
         at->Valid() && ViewOf(at->key()).starts_with(first); at->Next()) {
      const std::string_view key = ViewOf(at->key());
      after = key.substr(kGonePrefix.size());
      const std::optional<core::TopicSettings> settings = search.settings_if_leaving(after);
      // A corrupt row counts as none, here as in its own store.
      if (std::optional<Row> row = settings ? Decode(key, ViewOf(at->value())) : std::nullopt) {
        has_found = true;
        row->removed.last.commit = row->removed.since;
        row->from = store_id_;
        if (!add(key, Encode(key, Current(*row, *settings)))) return {};
      }
      if (++scanned == kRowsPerCall) return {};
    }
    if (!at->status().ok()) return at->status();
  }
  if (!has_found) after.clear();
  return {};
}

void ForgottenRows::Import(rocksdb::WriteBatch& batch, std::string_view name, Row row,
                           const core::TopicSettings& settings) {
  const std::optional<Row> own = Read(name);
  if (own && own->removed.last.time_unix_us > row.removed.last.time_unix_us) return;
  const MutexLock lock(mutex_);
  row.era = EraOf(settings);
  Put(batch, name, row);
  Summarize(batch, name, {{row.removed.since, row.removed.last.time_unix_us}, row.removed.since});
}

// ---- listings

Ref<const core::ReplayTopic> ForgottenRows::HandleOf(std::string_view name, const Row& row,
                                                     const core::TopicSettings& settings) const {
  auto log = Ref<const core::ReplayTopic>::Adopt(
      new core::ReplayTopic(face_, std::string(name), row.head.epoch, /*id=*/0));
  Describe(*log, row, settings);
  log->Forget();
  return log;
}

bool ForgottenRows::Scan(rocksdb::Iterator& at, FilterView filter, uint64_t after,
                         TopicMap<Row>& rows) {
  const std::string prefix = GoneKey(PrefixOf(filter));
  size_t scanned = 0;
  for (at.Seek(prefix); at.Valid() && ViewOf(at.key()).starts_with(prefix); at.Next()) {
    const std::string_view key = ViewOf(at.key());
    if (filter.kind == FilterKind::kLiteral && key != prefix) break;
    if (++scanned > kScannedMax) return false;
    const std::string_view name = key.substr(kGonePrefix.size());
    if (!Matches(filter, name)) continue;
    const std::optional<Row> row = Decode(key, ViewOf(at.value()));
    if (!row) return false;
    if (row->removed.since > after) rows.emplace(name, *row);
  }
  return at.status().ok();
}

TopicStore::Listed ForgottenRows::List(FilterView filter, std::optional<uint64_t> after,
                                       const SettingsFor& settings) {
  const bool is_literal = filter.kind == FilterKind::kLiteral;
  std::vector<DiskTopics::Entry> logs;
  std::vector<std::pair<std::string, std::optional<Row>>> unwritten;
  ForgottenLogs::Cell cell;
  // Open the iterator before listing the logs. A new log enters the table before its row is
  // deleted, so the listing finds at least one of the two.
  std::unique_ptr<rocksdb::Iterator> stored;
  {
    const MutexLock lock(mutex_);
    cell = summary_.LastOf(filter);
    if (after && cell.since > (is_literal ? 0 : *after)) {
      stored.reset(store_.db().NewIterator(CheckedReads(), store_.state()));
      for (const auto& [name, change] : unwritten_) {
        if (Matches(filter, name)) unwritten.emplace_back(name, change.row);
      }
    }
    logs = topics_.Matching(filter);
  }
  TopicStore::Listed listed;
  for (const DiskTopics::Entry& entry : logs) {
    Resolve(*entry.topic->handle, entry.settings);
    listed.logs.push_back(entry.topic->handle);
  }
  TopicMap<Row> rows;
  const bool has_all = after && (stored == nullptr || (is_literal && !logs.empty()) ||
                                 Scan(*stored, filter, is_literal ? 0 : *after, rows));
  if (!has_all && cell.last.commit != 0) listed.summary = {store_id_, cell.last, cell.since};
  if (core::Mutated(core::Mutant::kRowsNotListed)) return listed;
  for (const auto& [name, row] : unwritten) {
    row ? void(rows.insert_or_assign(name, *row)) : void(rows.erase(name));
  }
  for (size_t i = 0; i < logs.size() && !rows.empty(); ++i) rows.erase(listed.logs[i]->name());
  for (const auto& [name, row] : rows) listed.logs.push_back(HandleOf(name, row, settings(name)));
  // Sort by name, so that simulations are deterministic.
  std::ranges::sort(listed.logs.begin() + static_cast<ptrdiff_t>(logs.size()), listed.logs.end(),
                    {}, [](const auto& log) { return std::string_view(log->name()); });
  return listed;
}

TopicStore::Listed ForgottenRows::ListPage(FilterView filter,
                                           const core::ReplayCatalog::Page& page) {
  TopicStore::Listed listed;
  for (const DiskTopics::Entry& entry : topics_.Matching(filter, page, &listed.page_through)) {
    Resolve(*entry.topic->handle, entry.settings);
    listed.logs.push_back(entry.topic->handle);
  }
  return listed;
}

}  // namespace belfry::store
