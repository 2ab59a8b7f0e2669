// SPDX-License-Identifier: Apache-2.0
//
// Finds a topic's batches in RocksDB, and verifies each one's checksum, topic and epoch before use.
//
// A RocksDB seek searches all files at once. If it hits a corrupt block in one file, the seek
// fails, although another file may have the batch. DamagedScan is the slow fallback for that case:
// it searches each file separately.
//
//     000012.sst   a:0 a:9 | a:17 b:0 | b:8      the second block is corrupt,
//     000019.sst   a:40 b:30                     which hides the intact a:40
//
// Lifecycle: one scan per read; a returned batch is valid until the next call. Threads: Confined;
// may block on the disk.
#pragma once

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/store/disk/disk_topic.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {

class TopicScan {
 public:
  enum class Part { kAll, kMemory };

  TopicScan(RocksStore& store, const DiskTopic& topic, size_t readahead, Part part = Part::kAll);
  // Scans a single table file.
  TopicScan(std::unique_ptr<rocksdb::SstFileReader> table, const DiskTopic& topic);
  TopicScan(const TopicScan&) = delete;
  TopicScan& operator=(const TopicScan&) = delete;

  // Returns the batch that contains `offset`, or nullopt if it is missing or corrupt.
  std::optional<StoredBatch> Find(core::Offset offset);
  // Returns the batch after the one last found, if it contains `offset`.
  std::optional<StoredBatch> Next(core::Offset offset);
  // Returns the start of the first intact batch that starts in [from, to), or `to` if there is
  // none.
  core::Offset NextWhole(core::Offset from, core::Offset to);

  // Explains why the last search found nothing.
  std::string problem() const;

 private:
  TopicScan(RocksStore* store, std::unique_ptr<rocksdb::SstFileReader> table,
            const DiskTopic& topic);

  void Open();
  // Moves to the first batch that starts at or after `offset`.
  void Seek(core::Offset offset);
  std::optional<StoredBatch> Current(core::Offset offset) const;
  bool is_damaged() const { return !at_->Valid() && !at_->status().ok(); }
  // Returns the first offset after the corrupt block that the last Seek, to `from`, has hit.
  core::Offset FirstOffsetAfterDamage(core::Offset from, core::Offset to);

  RocksStore* const store_;
  const std::unique_ptr<rocksdb::SstFileReader> table_;
  const DiskTopic& topic_;
  const std::string first_;
  const std::string limit_;
  // The iterator's bounds, which point into first_ and limit_.
  const rocksdb::Slice lower_;
  const rocksdb::Slice upper_;
  rocksdb::ReadOptions options_;
  std::unique_ptr<rocksdb::Iterator> at_;
};

class DamagedScan {
 public:
  DamagedScan(RocksStore& store, const DiskTopic& topic);

  std::optional<StoredBatch> Find(core::Offset offset);
  // Returns the first readable offset in [from, to), or `to` if there is none.
  core::Offset FirstWhole(core::Offset from, core::Offset to);

 private:
  // Returns false if a compaction has deleted a table file meanwhile.
  bool OpenAll(RocksStore& store, const DiskTopic& topic);

  std::vector<std::unique_ptr<TopicScan>> parts_;
  // The part that had the last batch, and probably has the next one.
  TopicScan* last_ = nullptr;
};

}  // namespace belfry::store
