// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/topic_scan.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <utility>

namespace belfry::store {
namespace {

using core::Offset;

// A compaction may delete table files while DamagedScan opens them.
constexpr int kAttemptsMax = 10;

}  // namespace

TopicScan::TopicScan(RocksStore* store, std::unique_ptr<rocksdb::SstFileReader> table,
                     const DiskTopic& topic)
    : store_(store),
      table_(std::move(table)),
      topic_(topic),
      first_(BatchKey(topic.id(), 0)),
      limit_(BatchKey(topic.id() + 1, 0)),
      lower_(SliceOf(first_)),
      upper_(SliceOf(limit_)) {
  options_.verify_checksums = true;
  // History is usually read once, so keep it out of the block cache.
  options_.fill_cache = false;
  options_.iterate_lower_bound = &lower_;
  options_.iterate_upper_bound = &upper_;
}

TopicScan::TopicScan(RocksStore& store, const DiskTopic& topic, size_t readahead, Part part)
    : TopicScan(&store, nullptr, topic) {
  options_.readahead_size = readahead;
  if (part == Part::kMemory) options_.read_tier = rocksdb::kMemtableTier;
  Open();
}

TopicScan::TopicScan(std::unique_ptr<rocksdb::SstFileReader> table, const DiskTopic& topic)
    : TopicScan(nullptr, std::move(table), topic) {
  Open();
}

void TopicScan::Open() {
  at_.reset(table_ ? table_->NewIterator(options_)
                   : store_->db().NewIterator(options_, store_->batches()));
}

void TopicScan::Seek(Offset offset) {
  // An iterator that has hit corruption may keep its error, so replace it.
  if (is_damaged()) Open();
  at_->Seek(BatchKey(topic_.id(), offset));
}

std::optional<StoredBatch> TopicScan::Current(Offset offset) const {
  if (!at_->Valid()) return std::nullopt;
  std::optional<StoredBatch> batch = DecodeBatch(ViewOf(at_->key()), ViewOf(at_->value()));
  const bool whole = batch && batch->head.topic == topic_.id() && batch->head.base <= offset &&
                     offset < batch->head.end() &&
                     batch->head.epoch == topic_.EpochOf(batch->head.base);
  return whole ? batch : std::nullopt;
}

std::optional<StoredBatch> TopicScan::Find(Offset offset) {
  const std::string key = BatchKey(topic_.id(), offset);
  Seek(offset);
  if (at_->Valid() && ViewOf(at_->key()) == key) return Current(offset);
  if (!is_damaged()) at_->SeekForPrev(key);
  if (!is_damaged()) return Current(offset);
  // A backward seek also reads the blocks around the batch, which may be corrupt. Search forward
  // instead, from exponentially earlier offsets.
  for (Offset back = 1;; back *= 2) {
    const Offset start = offset - std::min(back, offset);
    Offset base = NextWhole(start, offset + 1);
    const bool begun = base <= offset || start == 0;
    for (; base <= offset; base = NextWhole(base + 1, offset + 1)) {
      if (std::optional<StoredBatch> batch = Current(offset)) return batch;
    }
    if (begun) return std::nullopt;
  }
}

std::optional<StoredBatch> TopicScan::Next(Offset offset) {
  if (at_->Valid()) at_->Next();
  return Current(offset);
}

Offset TopicScan::FirstOffsetAfterDamage(Offset from, Offset to) {
  // The error names the file and the block.
  const std::string damage = problem();
  Offset bad = from;
  Offset good = to;
  while (bad + 1 < good) {
    const Offset middle = bad + (good - bad) / 2;
    Seek(middle);
    (is_damaged() && problem() == damage ? bad : good) = middle;
  }
  return good;
}

Offset TopicScan::NextWhole(Offset from, Offset to) {
  while (from < to) {
    Seek(from);
    if (is_damaged()) {
      from = FirstOffsetAfterDamage(from, to);
      continue;
    }
    uint64_t topic = 0;
    if (!at_->Valid() || !DecodeBatchKey(ViewOf(at_->key()), &topic, &from)) return to;
    if (from < to && Current(from)) return from;
    ++from;
  }
  return to;
}

std::string TopicScan::problem() const {
  return at_->status().ok() ? "corrupt data" : ErrorText(at_->status());
}

DamagedScan::DamagedScan(RocksStore& store, const DiskTopic& topic) {
  for (int i = 0; i < kAttemptsMax && !OpenAll(store, topic); ++i) {
  }
}

bool DamagedScan::OpenAll(RocksStore& store, const DiskTopic& topic) {
  parts_.clear();
  // Open the memtables before listing the table files, so that a concurrent flush hides no batch.
  parts_.push_back(std::make_unique<TopicScan>(store, topic, 0, TopicScan::Part::kMemory));
  const std::string first = BatchKey(topic.id(), 0);
  const std::string limit = BatchKey(topic.id() + 1, 0);
  const rocksdb::Options options = store.db().GetOptions(store.batches());
  rocksdb::ColumnFamilyMetaData family;
  store.db().GetColumnFamilyMetaData(store.batches(), &family);
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.largestkey < first || file.smallestkey >= limit) continue;
      auto table = std::make_unique<rocksdb::SstFileReader>(options);
      const rocksdb::Status opened = table->Open(file.directory + "/" + file.relative_filename);
      if (opened.IsPathNotFound()) return false;
      if (opened.ok()) parts_.push_back(std::make_unique<TopicScan>(std::move(table), topic));
    }
  }
  return true;
}

std::optional<StoredBatch> DamagedScan::Find(Offset offset) {
  if (last_ != nullptr) {
    if (std::optional<StoredBatch> batch = last_->Next(offset)) return batch;
  }
  for (const auto& part : parts_) {
    last_ = part.get();
    if (std::optional<StoredBatch> batch = part->Find(offset)) return batch;
  }
  last_ = nullptr;
  return std::nullopt;
}

Offset DamagedScan::FirstWhole(Offset from, Offset to) {
  if (Find(from)) return from;
  for (const auto& part : parts_) to = part->NextWhole(from, to);
  return to;
}

}  // namespace belfry::store
