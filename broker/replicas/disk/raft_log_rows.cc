// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/raft_log_rows.h"

#include <rocksdb/convenience.h>

#include <memory>
#include <string>
#include <string_view>

#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/store_seal.h"

namespace belfry::replicas {
namespace {

constexpr std::string_view kBallotPrefix = "ballot";
constexpr std::string_view kRunPrefix = "run";

std::string RowKey(std::string_view prefix, GroupId group) {
  std::string key(prefix);
  store::PutNumber(key, group);
  return key;
}

// `visit` gets the key without the prefix.
using VisitRow = std::function<Status(store::BytesReader key, store::BytesReader value)>;
Status ForEachRow(store::RocksStore& store, rocksdb::ColumnFamilyHandle* family,
                  std::string_view prefix, const VisitRow& visit) {
  const std::unique_ptr<rocksdb::Iterator> row(
      store.db().NewIterator(store::CheckedReads(), family));
  for (row->Seek(store::SliceOf(prefix)); row->Valid(); row->Next()) {
    const std::string_view key = store::ViewOf(row->key());
    if (!key.starts_with(prefix)) break;
    const std::string_view bytes = store::ViewOf(row->value());
    const auto value = family == store.state() ? store::Unseal(key, bytes) : bytes;
    if (!value) return DataLoss("a row of a raft log is corrupt");
    Status visited =
        visit(store::BytesReader(key.substr(prefix.size())), store::BytesReader(*value));
    if (!visited.ok()) return visited;
  }
  if (row->status().ok()) return {};
  const std::string why = store::ErrorText(row->status());
  return row->status().IsCorruption() ? DataLoss(why) : FailedPrecondition(why);
}

Status ReadGroupRows(store::RocksStore& store, RaftLog::Change change,
                     const std::function<Status(const RaftLog::Change&)>& take) {
  // The entries have their terms, so only the first run is needed.
  const auto take_run = [&](store::BytesReader key, store::BytesReader value) {
    if (!change.begin)
      change.begin = {.first = key.Take<uint64_t>(), .term = value.Take<uint64_t>()};
    return Status();
  };
  Status read = ForEachRow(store, store.state(), RowKey(kRunPrefix, change.group), take_run);
  if (read.ok()) read = take(change);
  if (!read.ok()) return read;
  const auto take_entry = [&](store::BytesReader key, store::BytesReader value) {
    const LogEntry entry{
        .index = key.Take<uint64_t>(), .term = value.Take<uint64_t>(), .data = value.rest()};
    return take({.group = change.group, .ballot = change.ballot, .entries = {&entry, 1}});
  };
  return ForEachRow(store, store.batches(), RowKey("", change.group), take_entry);
}

}  // namespace

Status ReadRaftLogRows(store::RocksStore& store,
                       const std::function<Status(const RaftLog::Change&)>& take) {
  const auto take_group = [&](store::BytesReader key, store::BytesReader value) {
    const HardState ballot{.term = value.Take<uint64_t>(),
                           .vote = value.Take<uint64_t>(),
                           .commit = value.Take<uint64_t>()};
    return ReadGroupRows(store, {.group = key.Take<uint64_t>(), .ballot = ballot}, take);
  };
  return ForEachRow(store, store.state(), kBallotPrefix, take_group);
}

void DeleteRaftLogRows(store::RocksStore& store, rocksdb::WriteBatch& batch) {
  batch.DeleteRange(store.batches(), RowKey("", 0), RowKey("", UINT64_MAX));
  for (const std::string_view prefix : {kBallotPrefix, kRunPrefix}) {
    batch.DeleteRange(store.state(), RowKey(prefix, 0), RowKey(prefix, UINT64_MAX));
  }
}

Status FreeRaftLogRows(store::RocksStore& store) {
  uint64_t bytes = 0;
  store.db().GetIntProperty(store.batches(), rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
  if (bytes == 0) return {};
  // Deleting files needs no free space, but leaves the tables of level 0 to the compaction.
  rocksdb::Status freed =
      rocksdb::DeleteFilesInRange(&store.db(), store.batches(), nullptr, nullptr);
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  if (freed.ok()) freed = store.db().CompactRange(options, store.batches(), nullptr, nullptr);
  return store::StatusOf(freed);
}

}  // namespace belfry::replicas
