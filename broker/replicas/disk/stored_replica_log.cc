// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/stored_replica_log.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/fail_stop.h"
#include "broker/store/store_bytes.h"
#include "broker/store/store_format.h"
#include "broker/store/store_opening.h"
#include "broker/store/store_seal.h"
#include "common/check.h"

namespace belfry::replicas {
namespace {

using core::Mutant;
using core::Mutated;

constexpr std::string_view kMarkNote = "mark";

std::string EntryKey(GroupId group, LogIndex index) {
  std::string key;
  store::PutNumber(key, group);
  store::PutNumber(key, index);
  return key;
}

std::string BallotKey(GroupId group) {
  std::string key = "ballot";
  store::PutNumber(key, group);
  return key;
}

std::string RunsPrefix(GroupId group) {
  std::string key = "run";
  store::PutNumber(key, group);
  return key;
}

std::string RunKey(GroupId group, LogIndex first) {
  std::string key = RunsPrefix(group);
  store::PutNumber(key, first);
  return key;
}

void PutRun(store::RocksStore& store, GroupId group, const ReplicaLog::Run& run,
            rocksdb::WriteBatch& batch) {
  const std::string key = RunKey(group, run.first);
  std::string row;
  store::PutNumber(row, run.term);
  batch.Put(store.state(), key, store::Seal(key, std::move(row)));
}

}  // namespace

StatusOr<std::unique_ptr<StoredReplicaLog>> StoredReplicaLog::Open(
    const std::string& directory, const std::function<uint64_t()>& random,
    observability::Log& log) {
  auto lock = store::DirectoryLock::Take(directory);
  if (!lock.ok()) return lock.status();
  const std::string path = directory + "/db";
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown)) {
    const std::string owner = std::filesystem::path(directory).parent_path().filename();
    const uint64_t id = Mutated(Mutant::kMemberIdReused) ? store::SealHash(owner) : random();
    Status made = store::MakeStore(directory, id, log, store::RocksStore::Size::kOnlyOne);
    if (!made.ok()) return made;
  }
  auto opened = store::RocksStore::OpenWhole(path, log);
  if (opened.status().code() == StatusCode::kDataLoss) {
    return DataLoss(
        fmt::format("the votes of this node in {} are damaged ({}), so it must not vote again",
                    directory, MessageOf(opened.status())));
  }
  if (!opened.ok()) return opened.status();
  std::string value;
  const rocksdb::Status got = (*opened)->db().Get(rocksdb::ReadOptions(), (*opened)->state(),
                                                  store::SliceOf(store::kFormatKey), &value);
  const std::optional<store::FormatRow> format =
      got.ok() ? store::DecodeFormat(value) : std::nullopt;
  if (!format) return DataLoss(fmt::format("{} is damaged: its row \"format\"", directory));
  if (format->version > store::kFormatVersion) {
    return FailedPrecondition(
        fmt::format("{} was written by a newer release; start that one", directory));
  }
  return std::unique_ptr<StoredReplicaLog>(
      new StoredReplicaLog(directory, *std::move(lock), *std::move(opened), format->store, log));
}

StoredReplicaLog::StoredReplicaLog(std::string directory,
                                   std::unique_ptr<store::DirectoryLock> lock,
                                   std::unique_ptr<store::RocksStore> store, uint64_t id,
                                   observability::Log& log)
    : directory_(std::move(directory)),
      lock_(std::move(lock)),
      store_(std::move(store)),
      id_(id),
      log_(log),
      probe_(directory_ + "/lock"),
      mark_(std::strtoull(Note(kMarkNote).c_str(), nullptr, 10)),
      began_(mark_ + 1) {}

void StoredReplicaLog::Damaged(std::string_view what) {
  store::FailStop(log_, "a read", directory_, fmt::format("{} is not what was written", what));
}

std::string StoredReplicaLog::Get(const std::string& key) {
  std::string value;
  const rocksdb::Status got =
      store_->db().Get(rocksdb::ReadOptions(), store_->state(), store::SliceOf(key), &value);
  if (got.IsNotFound()) return {};
  if (!got.ok()) store::FailStop(log_, "a read", directory_, got.ToString());
  const std::optional<std::string_view> row = store::Unseal(key, value);
  if (!row) Damaged(key);
  return std::string(*row);
}

std::string StoredReplicaLog::Note(std::string_view name) {
  return Get("note " + std::string(name));
}

void StoredReplicaLog::SetNote(std::string_view name, std::string_view value) {
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  PutNote(name, value, batch);
  Write(batch, /*sync=*/true);
}

void StoredReplicaLog::PutNote(std::string_view name, std::string_view value,
                               rocksdb::WriteBatch& batch) {
  const std::string key = "note " + std::string(name);
  batch.Put(store_->state(), key, store::Seal(key, std::string(value)));
}

void StoredReplicaLog::PutNextMark(rocksdb::WriteBatch& batch) {
  if (!Mutated(Mutant::kMarkForgotten)) PutNote(kMarkNote, fmt::format("{}", mark_ + 1), batch);
}

void StoredReplicaLog::RaiseMark() {
  if (!std::exchange(has_promised_, false)) return;
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  PutNextMark(batch);
  Write(batch, /*sync=*/true);
  // Others hear of it when it is safe.
  ++mark_;
}

ReplicaLog::Stored StoredReplicaLog::Load(GroupId group) {
  Stored stored;
  if (const std::string row = Get(BallotKey(group)); !row.empty()) {
    store::BytesReader reader(row);
    stored.ballot.term = reader.Take<uint64_t>();
    stored.ballot.vote = reader.Take<uint64_t>();
    stored.ballot.commit = reader.Take<uint64_t>();
  }
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  const std::string prefix = RunsPrefix(group);
  const std::unique_ptr<rocksdb::Iterator> row(store_->db().NewIterator(options, store_->state()));
  std::vector<Run> runs;
  for (row->Seek(prefix); row->Valid() && row->key().starts_with(prefix); row->Next()) {
    const std::string_view key = store::ViewOf(row->key());
    const auto value = store::Unseal(key, store::ViewOf(row->value()));
    if (!value) Damaged("a term of a log");
    runs.push_back({store::BytesReader(key.substr(prefix.size())).Take<uint64_t>(),
                    store::BytesReader(*value).Take<uint64_t>()});
  }
  if (!row->status().ok()) store::FailStop(log_, "a read", directory_, row->status().ToString());
  if (!runs.empty()) stored.runs = std::move(runs);

  const std::unique_ptr<rocksdb::Iterator> entry(
      store_->db().NewIterator(options, store_->batches()));
  stored.last = stored.runs.front().first;
  entry->SeekForPrev(EntryKey(group, UINT64_MAX));
  if (entry->Valid()) {
    store::BytesReader key(store::ViewOf(entry->key()));
    if (key.Take<uint64_t>() == group) stored.last = key.Take<uint64_t>();
  }
  if (!entry->status().ok())
    store::FailStop(log_, "a read", directory_, entry->status().ToString());
  tails_[group] = {stored.runs, stored.last};
  return stored;
}

void StoredReplicaLog::Begin(GroupId group, Run begin, rocksdb::WriteBatch& batch) {
  Tail& tail = tails_.at(group);
  batch.DeleteRange(store_->batches(), EntryKey(group, 0), EntryKey(group, UINT64_MAX));
  for (const Run& run : tail.runs) batch.Delete(store_->state(), RunKey(group, run.first));
  PutRun(*store_, group, begin, batch);
  tail = {.runs = {begin}, .last = begin.first};
}

void StoredReplicaLog::Replace(GroupId group, std::span<const LogEntry> entries,
                               rocksdb::WriteBatch& batch) {
  Tail& tail = tails_.at(group);
  const LogIndex first = entries.front().index;
  if (first <= tail.last) {
    batch.DeleteRange(store_->batches(), EntryKey(group, first), EntryKey(group, UINT64_MAX));
    while (tail.runs.size() > 1 && tail.runs.back().first >= first) {
      batch.Delete(store_->state(), RunKey(group, tail.runs.back().first));
      tail.runs.pop_back();
    }
  }
  for (const LogEntry& entry : entries) {
    if (entry.term != tail.runs.back().term) {
      // So that it is known where the log begins.
      if (tail.runs.size() == 1) PutRun(*store_, group, tail.runs.front(), batch);
      tail.runs.push_back({entry.index, entry.term});
      PutRun(*store_, group, tail.runs.back(), batch);
    }
    std::string term;
    store::PutNumber(term, entry.term);
    const std::string key = EntryKey(group, entry.index);
    const rocksdb::Slice key_parts[] = {store::SliceOf(key)};
    const rocksdb::Slice value_parts[] = {store::SliceOf(term), store::SliceOf(entry.data)};
    batch.Put(store_->batches(), {key_parts, 1}, {value_parts, 2});
  }
  tail.last = entries.back().index;
}

void StoredReplicaLog::Store(std::span<const Change> changes, bool sync) {
  const bool is_first_promise = sync && mark_ < began_;
  size_t bytes = 1024;
  for (const Change& change : changes) {
    for (const LogEntry& entry : change.entries) bytes += entry.data.size() + 64;
  }
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(bytes);
  for (const Change& change : changes) {
    const std::string key = BallotKey(change.group);
    std::string row;
    store::PutNumber(row, change.ballot.term);
    store::PutNumber(row, Mutated(Mutant::kVoteForgotten) ? 0 : change.ballot.vote);
    store::PutNumber(row, change.ballot.commit);
    batch.Put(store_->state(), key, store::Seal(key, std::move(row)));
    if (change.begin) Begin(change.group, *change.begin, batch);
    if (!change.entries.empty()) Replace(change.group, change.entries, batch);
  }
  if (is_first_promise) PutNextMark(batch);
  Write(batch, sync && !Mutated(Mutant::kPromiseNotSynced));
  if (is_first_promise) ++mark_;
  has_promised_ = has_promised_ || sync;
}

void StoredReplicaLog::Write(rocksdb::WriteBatch& batch, bool sync) {
  const rocksdb::Status written = Mutated(Mutant::kPromiseNotLogged)
                                      ? store_->WriteUnlogged(batch, store::RocksStore::ForAWhile())
                                      : store_->Write(sync, batch, store::RocksStore::ForAWhile());
  if (!written.ok()) store::FailStop(log_, "a write", directory_, written.ToString());
  if (sync) CheckDisk();
}

void StoredReplicaLog::CheckDisk() const {
  if (const std::string why = probe_.Look(); !why.empty()) {
    store::FailStop(log_, "a sync", directory_, why);
  }
}

void StoredReplicaLog::Forget(GroupId group, LogIndex through) {
  Tail& tail = tails_.at(group);
  if (through <= tail.runs.front().first) return;
  BELFRY_CHECK(through <= tail.last);
  size_t next = 1;
  while (next < tail.runs.size() && tail.runs[next].first <= through) ++next;
  std::vector<Run> left = {{through, tail.runs[next - 1].term}};
  left.insert(left.end(), tail.runs.begin() + static_cast<std::ptrdiff_t>(next), tail.runs.end());
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  for (const Run& run : tail.runs) batch.Delete(store_->state(), RunKey(group, run.first));
  for (const Run& run : left) PutRun(*store_, group, run, batch);
  batch.DeleteRange(store_->batches(), EntryKey(group, 0), EntryKey(group, through + 1));
  Write(batch, /*sync=*/false);
  tail.runs = std::move(left);
}

void StoredReplicaLog::Read(GroupId group, LogIndex from,
                            const std::function<bool(const LogEntry&)>& take) {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  // For a member that was away: once.
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(store_->db().NewIterator(options, store_->batches()));
  for (at->Seek(EntryKey(group, from)); at->Valid(); at->Next(), ++from) {
    if (store::ViewOf(at->key()) != EntryKey(group, from)) return;
    store::BytesReader value(store::ViewOf(at->value()));
    const auto term = value.Take<uint64_t>();
    if (!take({from, term, value.rest()})) return;
  }
  if (!at->status().ok()) store::FailStop(log_, "a read", directory_, at->status().ToString());
}

}  // namespace belfry::replicas
