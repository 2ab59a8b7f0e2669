// SPDX-License-Identifier: Apache-2.0
#include "broker/store/forgotten_rows.h"

#include <memory>
#include <string>

#include "broker/store/store_bytes.h"
#include "broker/store/store_seal.h"

namespace belfry::store {
namespace {

// The grammar is in store_format.cc.
constexpr std::string_view kGonePrefix = "gone";
constexpr std::string_view kCellPrefix = "cell";

std::string GoneKey(const DiskTopic& topic) {
  return std::string(kGonePrefix) + topic.handle->name();
}

std::string CellKey(uint32_t number) {
  std::string key(kCellPrefix);
  PutNumber(key, number);
  return key;
}

void PutNumbers(RocksStore& store, rocksdb::WriteBatch& batch, const std::string& key,
                std::initializer_list<uint64_t> numbers) {
  std::string row;
  for (const uint64_t number : numbers) PutNumber(row, number);
  batch.Put(store.state(), key, Seal(key, std::move(row)));
}

}  // namespace

void LoadForgotten(RocksStore& store, ForgottenLogs& summary) {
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
    const ForgottenLogs::Stored last = {row.Take<uint64_t>(), row.Take<uint64_t>()};
    summary.Load(BytesReader(key.substr(kCellPrefix.size())).Take<uint32_t>(), last);
  }
}

void PutForgotten(RocksStore& store, rocksdb::WriteBatch& batch, const DiskTopic& topic,
                  ForgottenLogs& summary) {
  const EndRow& end = topic.end;
  if (end.head == 0) return;
  const auto time = static_cast<uint64_t>(end.time_unix_us);
  PutNumbers(store, batch, GoneKey(topic), {topic.handle->epoch(), end.head, end.commit, time});
  for (const uint32_t number : summary.Add(topic.handle->name(), {end.commit, time})) {
    const ForgottenLogs::Stored cell = summary.cell(number);
    PutNumbers(store, batch, CellKey(number), {cell.commit, cell.time_unix_us});
  }
}

void ContinueForgotten(RocksStore& store, rocksdb::WriteBatch& batch, DiskTopic& topic) {
  const std::string key = GoneKey(topic);
  std::string value;
  if (!store.db().Get(CheckedReads(), store.state(), key, &value).ok()) return;
  batch.Delete(store.state(), key);
  // Without the row the new epoch begins at offset 0, as after a deletion.
  const auto bytes = Unseal(key, value);
  if (!bytes) return;
  BytesReader row(*bytes);
  topic.forgotten_epoch = row.Take<uint64_t>();
  topic.end.head = row.Take<uint64_t>();
  topic.end.commit = row.Take<uint64_t>();
  const auto time = row.Take<uint64_t>();
  topic.end.time_unix_us = static_cast<int64_t>(time);
  topic.handle->BeginAt(topic.end.head, {topic.end.commit, time});
  const std::string end_key = EndKey(topic.id());
  batch.Put(store.topics(), end_key, EncodeEnd(end_key, topic.end));
}

}  // namespace belfry::store
