// SPDX-License-Identifier: Apache-2.0
//
// The entries and promises of all groups that this node is a member of. They are in the same files,
// so that they share a write and its sync:
//
//     DIRECTORY/lock
//               segments/      raft_records.h in segment_files.h
//               db/            RocksDB, family state: "format" as in every store, "note NAME"
//
// Notes are sealed (store_seal.h); the note "segments" is the manifest of those files. Open
// migrates a directory that has its logs in RocksDB (raft_log_rows.h).
//
// Threads: Confined to the thread that drives the members. Errors: Open, as Status: DATA_LOSS if
// promises may be missing, for then this node must not vote any more. Later ones end the process.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/replicas/disk/raft_records.h"
#include "broker/replicas/disk/segment_files.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/directory_lock.h"
#include "broker/store/rocks_store.h"
#include "broker/store/write_probe.h"
#include "common/status.h"

namespace belfry::replicas {

class StoredRaftLog final : public RaftLog {
 public:
  // Makes the directory if there is none: then this is a new member, whose id `random` gives.
  static StatusOr<std::unique_ptr<StoredRaftLog>> Open(const std::string& directory,
                                                       const std::function<uint64_t()>& random,
                                                       uint64_t segment_bytes,
                                                       observability::Log& log);

  // Of this store: the member that it has promised for.
  uint64_t id() const { return id_; }

  // A row of the owner's, for what has to be stored beside the logs; empty: there is none.
  std::string Note(std::string_view name);
  void SetNote(std::string_view name, std::string_view value);

  // Ends the process if the disk takes no writes any more, or its files were removed.
  void CheckDisk() const;

  // Rises with the first promise of each process, and with RaiseMark. Others remember the mark:
  // with a lower one an old directory has come back. Starts alone do not raise it, or an old
  // directory would catch up before others hear of it. Thread-safe, as is began.
  uint64_t mark() const { return mark_; }
  // The mark from the first promise of this process on.
  uint64_t began() const { return began_; }
  // If anything was promised since it rose last.
  void RaiseMark();
  // Deletes a few segments that are not needed any more. Call it regularly, with the room on the
  // disk: the entries that keep a segment alive are copied only if they fit.
  void Reclaim(uint64_t free_bytes);

  Stored Load(GroupId group) override;
  void Store(std::span<const Change> changes, bool sync) override;
  void Forget(GroupId group, LogIndex through) override;
  void Read(GroupId group, LogIndex from,
            const std::function<bool(const LogEntry&)>& take) override;

 private:
  StoredRaftLog(std::string directory, std::unique_ptr<store::DirectoryLock> lock,
                std::unique_ptr<store::RocksStore> store, uint64_t id, uint64_t segment_bytes,
                observability::Log& log);
  Status Replay();
  Status Migrate();
  Status CopyRows();
  // For the next write of `files_`. False: the record does not fit what is stored.
  [[nodiscard]] bool Add(std::string_view head, std::string_view body = {});
  [[nodiscard]] bool Add(const Change& change);
  void Write(bool sync);
  bool is_segment_full() const { return files_.newest_bytes() >= segment_bytes_; }
  // With a checkpoint. The manifest has to be stored before anything is promised there.
  Status StartSegment();
  // False: all are still needed. SyncSegments has to follow.
  bool RetireSegments();
  // Syncs the newest segment, starts the next one if it is full, and stores the manifest.
  void SyncSegments();
  // Adds copies of the entries in that segment, so that it can go.
  void MoveEntriesOf(uint32_t segment);
  LogEntry ReadEntry(RecordPlace place);
  Status StoreManifest(rocksdb::WriteBatch batch);
  void PutNote(std::string_view name, std::string_view value, rocksdb::WriteBatch& batch);
  Status WriteRows(rocksdb::WriteBatch& batch);
  // Not OK: the disk takes no writes any more, or the files were removed.
  Status Probe() const;
  // Ends the process unless it is OK.
  void Require(const Status& written) const;

  const std::string directory_;
  const std::unique_ptr<store::DirectoryLock> lock_;
  const std::unique_ptr<store::RocksStore> store_;
  const uint64_t id_;
  observability::Log& log_;
  const store::WriteProbe probe_;
  const uint64_t segment_bytes_;
  SegmentFiles files_;
  RaftRecords records_;
  // That of `records_`, once it is synced.
  std::atomic<uint64_t> mark_{0};
  uint64_t began_ = 0;
  // Since the mark rose last.
  bool has_promised_ = false;
  // As of the last Reclaim, less the copies since.
  uint64_t free_bytes_ = 0;
};

}  // namespace belfry::replicas
