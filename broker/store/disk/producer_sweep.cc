// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/producer_sweep.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/store/rocks/store_format.h"

namespace belfry::store {

namespace {

// The last time at which the row is kept.
int64_t ExpiryOf(const rocksdb::Iterator& at) {
  const std::string_view key = ViewOf(at.key());
  const std::optional<ProducerRow> row = DecodeProducer(key, ViewOf(at.value()));
  if (!row) return std::numeric_limits<int64_t>::max();
  const auto kept = IsIdempotencyRowKey(key) ? kIdempotencyWindow : ProducerSweep::kKept;
  return row->time_unix_us + kept.count();
}

std::unique_ptr<rocksdb::Iterator> RowsOf(RocksStore& store) {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  return std::unique_ptr<rocksdb::Iterator>(store.db().NewIterator(options, store.producers()));
}

}  // namespace

std::vector<std::string> ProducerSweep::Step(int64_t now_unix_us, uint64_t keys_stored) {
  const uint64_t new_keys = keys_stored - std::exchange(keys_stored_, keys_stored);
  const bool rests = next_.empty() && now_unix_us < rests_until_us_;
  const size_t for_keys = now_unix_us > keys_due_us_ ? kRowsPerNewKey * new_keys : 0;
  const size_t rows_max = (rests ? 0 : kRowsPerStep) + for_keys;
  std::vector<std::string> idle;
  if (rows_max == 0) return idle;
  if (next_.empty()) next_keys_due_us_ = now_unix_us + kIdempotencyWindow.count();
  const std::unique_ptr<rocksdb::Iterator> row = RowsOf(store_);
  std::string producer;
  bool old = false;
  size_t rows = 0;
  row->Seek(next_);
  for (; row->Valid(); row->Next(), ++rows) {
    const std::string_view key = ViewOf(row->key());
    if (ProducerOfKey(key) != producer) {
      if (old) idle.push_back(producer);
      if (rows >= rows_max) break;
      producer = ProducerOfKey(key);
      old = true;
    }
    const int64_t expiry_us = ExpiryOf(*row);
    old = old && expiry_us < now_unix_us;
    if (!old && IsIdempotencyRowKey(key)) next_keys_due_us_ = std::min(next_keys_due_us_, expiry_us);
  }
  if (row->Valid()) {
    next_ = row->key().ToString();
  } else {
    // Where it cannot be read on, there may be younger rows of the same producer.
    if (old && row->status().ok()) idle.push_back(producer);
    next_.clear();
    rests_until_us_ = now_unix_us + kRest.count();
    keys_due_us_ = next_keys_due_us_;
  }
  return idle;
}

size_t Forget(RocksStore& store, rocksdb::WriteBatch& batch, std::span<const std::string> producers,
              int64_t now_unix_us) {
  const std::unique_ptr<rocksdb::Iterator> row = RowsOf(store);
  size_t idempotency_keys = 0;
  std::vector<std::string> keys;
  for (const std::string& producer : producers) {
    keys.clear();
    bool old = true;
    for (row->Seek(producer); old && row->Valid() && ProducerOfKey(ViewOf(row->key())) == producer;
         row->Next()) {
      old = ExpiryOf(*row) < now_unix_us;
      keys.push_back(row->key().ToString());
    }
    if (!old || !row->status().ok()) continue;
    for (const std::string& key : keys) batch.Delete(store.producers(), key);
    idempotency_keys += std::ranges::count_if(keys, IsIdempotencyRowKey);
  }
  return idempotency_keys;
}

}  // namespace belfry::store
