// SPDX-License-Identifier: Apache-2.0
//
// RocksDB as a store of replay topics uses it: four column families under one write-ahead log, the
// options that find damage instead of passing over it, and how a store is opened that has some.
// Tables are made for the disk: what is merged at once has to find room on a full one.
//
//     batches   append only, large values        topics, producers, state   small rows, overwritten
//
// Open tries what must hold first: every record of the log readable but for a torn end. If the log
// is damaged before its end, it is opened up to the damage, and says so (Opened::cut). All other
// damage is an error, and nothing is changed then.
//
// Threads: Thread-safe. Ownership: owns the database. Errors: as Status on opening; afterwards
// RocksDB's own, for whoever calls it.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_pools.h"
#include "broker/observability/logging.h"
#include "broker/store/files/pinned_directory.h"
#include "broker/store/rocks/merge_room.h"
#include "broker/store/rocks/room_for_tables.h"
#include "common/status.h"

namespace belfry::store {

inline rocksdb::Slice SliceOf(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view ViewOf(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }
inline std::string ErrorText(const rocksdb::Status& status) {
  return PinnedDirectory::WithNames(status.ToString());
}

// For errors of the disk. RocksDB's text names the file.
inline Status StatusOf(const rocksdb::Status& status) {
  return status.ok() ? Status() : FailedPrecondition(ErrorText(status));
}

// Verifies checksums. `snapshot`: null for the present state.
rocksdb::ReadOptions CheckedReads(const rocksdb::Snapshot* snapshot = nullptr);

// rocksdb::DB::Open, whose last parameter differs between the versions of RocksDB.
rocksdb::Status OpenDatabase(const rocksdb::DBOptions& options, const std::string& path,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                             std::vector<rocksdb::ColumnFamilyHandle*>* handles,
                             std::unique_ptr<rocksdb::DB>* db);

class RocksStore {
 public:
  struct Opened;
  // One of many on the same node takes a sixteenth of the cache, and shares what it keeps in memory
  // until it is in tables.
  enum class Size { kOnlyOne, kOneOfMany };
  static constexpr uint64_t kStoresPerNode = 16;

  // Sizes the memtables and caches of all stores of the process. Call it before the first opens.
  static void LimitMemory(const core::MemoryPools& pools);
  // The memtables of all stores that are one of many.
  static size_t MemtableBytesOfMany();
  // Those of them that are full, and wait to be flushed.
  static size_t FlushingBytesOfMany();

  // Makes an empty store at `path`, whole or not at all. There is none yet.
  static Status Create(const std::string& path, uint64_t store_id, observability::Log& log,
                       Size size = Size::kOnlyOne);
  static StatusOr<Opened> Open(const std::string& path, observability::Log& log,
                               Size size = Size::kOnlyOne);
  // Not up to the damage, if there is any: that is an error, at each start.
  static StatusOr<std::unique_ptr<RocksStore>> OpenWhole(const std::string& path,
                                                         observability::Log& log) {
    return TryOpen(path, Size::kOnlyOne, /*create=*/false, /*up_to_damage=*/false, log);
  }
  ~RocksStore();
  RocksStore(const RocksStore&) = delete;
  RocksStore& operator=(const RocksStore&) = delete;

  rocksdb::DB& db() { return *db_; }
  // Of rows that stand in the log and in no table yet.
  uint64_t BytesInMemory();
  // Of batches, that have not been merged yet.
  uint64_t WaitingTables();
  // Puts those rows into tables, and gives back the room of their logs.
  rocksdb::Status Flush();
  // Merges the one that has waited longest. That finds room where RocksDB, which takes all of them
  // together, does not.
  void MergeOldest();
  // Begins with half of what was free when the store was opened.
  MergeRoom& merges() { return *merges_; }
  // What RocksDB holds in memory, whatever the number of topics: those rows, and its cache.
  uint64_t BufferBytes();
  rocksdb::ColumnFamilyHandle* batches() { return families_[1]; }
  rocksdb::ColumnFamilyHandle* topics() { return families_[2]; }
  rocksdb::ColumnFamilyHandle* producers() { return families_[3]; }
  rocksdb::ColumnFamilyHandle* state() { return families_[4]; }

  // As DB::Write, but one that is refused because a table found no room is tried again, for as long
  // as `patient` says so.
  rocksdb::Status Write(bool sync, rocksdb::WriteBatch& batch,
                        const std::function<bool()>& patient) {
    return Write(Writing(sync), batch, patient);
  }
  // The same without a log: what was written since the last Flush is gone when the process ends
  // other than as planned. All families lose the same.
  rocksdb::Status WriteUnlogged(rocksdb::WriteBatch& batch, const std::function<bool()>& patient);
  // For Write: as long as others may take to make room again.
  static std::function<bool()> ForAWhile();
  // It does not wait any more.
  void StopWaiting() { tables_->Stop(); }

  // Into a new folder on the same disk; files that do not change any more get another name there.
  Status CopyTo(const std::string& path);

  // For simulations, which put another file system below: called with each store that is opened
  // from now on, and the options that it is about to be opened with. Not beside other threads.
  using Adapt = std::function<void(RocksStore& store, rocksdb::DBOptions& options)>;
  static void AdaptEach(Adapt adapt);

  // Releases that do not know values of keys refuse the store from then on.
  void RaiseFormat(rocksdb::WriteBatch& batch);

  // For a group of changes, with a checksum of each on its way to the log.
  static rocksdb::WriteBatch NewBatch(size_t bytes);
  static rocksdb::WriteOptions Writing(bool sync);

 private:
  RocksStore() = default;
  rocksdb::Status Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch& batch,
                        const std::function<bool()>& patient);
  // After a table found none.
  void ResumeIfThereIsRoom();
  static StatusOr<std::unique_ptr<RocksStore>> TryOpen(const std::string& path, Size size,
                                                       bool create, bool up_to_damage,
                                                       observability::Log& log);

  std::optional<PinnedDirectory> directory_;
  std::shared_ptr<rocksdb::Cache> cache_;
  std::shared_ptr<MergeRoom> merges_;
  std::shared_ptr<RoomForTables> tables_;
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<rocksdb::DB> db_;
  // The default one first, which stays empty.
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  std::atomic<bool> is_resuming_ = false;
};

struct RocksStore::Opened {
  std::unique_ptr<RocksStore> store;
  // The log was damaged before its end; what stood behind the damage is lost.
  bool cut = false;
};

}  // namespace belfry::store
