// SPDX-License-Identifier: Apache-2.0
#include "broker/store/producer_sweep.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/store/store_format.h"

namespace belfry::store {

namespace {

bool IsOld(const rocksdb::Iterator& at, int64_t now_unix_us) {
  const std::optional<ProducerRow> row = DecodeProducer(ViewOf(at.key()), ViewOf(at.value()));
  return row && row->time_unix_us < now_unix_us - ProducerSweep::kKept.count();
}

}  // namespace

std::vector<std::string> ProducerSweep::Step(int64_t now_unix_us) {
  std::vector<std::string> idle;
  if (now_unix_us < rests_until_us_) return idle;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> row(
      store_.db().NewIterator(options, store_.producers()));
  std::string producer;
  bool old = false;
  size_t rows = 0;
  row->Seek(next_);
  for (; row->Valid(); row->Next(), ++rows) {
    const std::string_view key = ViewOf(row->key());
    if (ProducerOfKey(key) != producer) {
      if (old) idle.push_back(producer);
      if (rows >= kRowsPerStep) break;
      producer = ProducerOfKey(key);
      old = true;
    }
    old = old && IsOld(*row, now_unix_us);
  }
  if (row->Valid()) {
    next_ = row->key().ToString();
  } else {
    // Where it cannot be read on, there may be younger rows of the same producer.
    if (old && row->status().ok()) idle.push_back(producer);
    next_.clear();
    rests_until_us_ = now_unix_us + kRest.count();
  }
  return idle;
}

void Forget(RocksStore& store, rocksdb::WriteBatch& batch, const std::string& producer,
            int64_t now_unix_us) {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> row(store.db().NewIterator(options, store.producers()));
  std::vector<std::string> keys;
  for (row->Seek(producer); row->Valid() && ProducerOfKey(ViewOf(row->key())) == producer;
       row->Next()) {
    if (!IsOld(*row, now_unix_us)) return;
    keys.push_back(row->key().ToString());
  }
  if (!row->status().ok()) return;
  for (const std::string& key : keys) batch.Delete(store.producers(), key);
}

}  // namespace belfry::store
