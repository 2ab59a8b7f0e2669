// SPDX-License-Identifier: Apache-2.0
//
// Keeps RocksDB's compactions (*merges*) within the free disk space. A compaction writes its output
// before it deletes its input, and Debian's build of RocksDB aborts the process if the disk fills
// up meanwhile. A compaction that does not fit waits, and is reconsidered every second.
//
// A SpaceWatch sets the allowance. Without one, as on a follower's replica, the allowance is half
// of the space that was free at the last flush or Refresh.
//
// Lifecycle: call Allow before GiveTo, because the initial allowance is zero. Threads: Thread-safe.
// Ownership: shared with RocksDB. Units: bytes. Source: RocksDB 7.8, file/sst_file_manager_impl.cc
// (EnoughRoomForCompaction).
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_manager.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

#include "common/mutex.h"

namespace belfry::store {

class MergeRoom final : public rocksdb::EventListener,
                        public std::enable_shared_from_this<MergeRoom> {
 public:
  static std::shared_ptr<MergeRoom> Make() { return std::shared_ptr<MergeRoom>(new MergeRoom()); }
  void GiveTo(rocksdb::DBOptions& options);

  // Sets the space that all compactions together may use from now on, including running ones.
  void Allow(uint64_t bytes);
  // Registers a watcher that calls Allow. Flushes set the allowance only while there is none.
  void Watch() { ++watchers_; }
  void Unwatch() { --watchers_; }
  // Sets the allowance from the free space, unless there is a watcher.
  void Refresh(const rocksdb::DB& db);
  // Returns the bytes that running compactions may still write.
  uint64_t owed() const;

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& job) override;
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;

 private:
  MergeRoom();

  const std::shared_ptr<rocksdb::SstFileManager> files_;
  std::atomic<int> watchers_{0};
  mutable Mutex mutex_;
  // Bytes still to be written, by compaction job.
  std::map<int, uint64_t> owed_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
