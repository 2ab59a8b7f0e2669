// SPDX-License-Identifier: Apache-2.0
//
// Stores the Raft logs, terms and votes of all shards on this node. They share the same files, so
// that a turn needs only one write and one sync:
//
//     DIRECTORY/lock
//               segments/      raft_records.h in segment_files.h
//               db/            RocksDB, family state: "format" as in every store, "note NAME"
//
// Notes have checksums (store_seal.h); the note "segments" is the manifest of the segment files.
// Open migrates a directory that has its logs in RocksDB (raft_log_rows.h).
//
// Threads: Confined to the thread that drives the members. Errors: Open returns DATA_LOSS if votes
// or acknowledged entries may be missing; the node must then not vote again. Later errors end the
// process.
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
#include "broker/store/files/directory_lock.h"
#include "broker/store/recovery/write_probe.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/status.h"

namespace belfry::replicas {

class StoredRaftLog final : public RaftLog {
 public:
  // Creates the directory if it does not exist. The node is then a new member, with a random id.
  static StatusOr<std::unique_ptr<StoredRaftLog>> Open(const std::string& directory,
                                                       const std::function<uint64_t()>& random,
                                                       uint64_t segment_bytes,
                                                       observability::Log& log);

  // Returns the id of the member whose votes and entries are stored here.
  uint64_t id() const { return id_; }

  // Returns a named value that the owner has stored beside the logs, or an empty string.
  std::string Note(std::string_view name);
  void SetNote(std::string_view name, std::string_view value);

  // Ends the process if the disk no longer takes writes, or the files were removed.
  void CheckDisk() const;

  // Returns a counter that exposes restored directories: other nodes remember it, and an old
  // directory has a lower one. It rises with each process's first promise (a synced Store) and with
  // RaiseMark. A start alone does not raise it, or an old directory could catch up unnoticed.
  // Thread-safe, as is began.
  uint64_t mark() const { return mark_; }
  // Returns the mark that this process sets with its first promise.
  uint64_t began() const { return began_; }
  // Raises the mark if there has been a promise since the last call.
  void RaiseMark();
  // Deletes a few segments that are no longer needed. Call it regularly, with the free disk space:
  // live entries are moved out of an old segment only if they fit.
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
  // Queues records for the next write of `files_`. Returns false if they contradict the stored log.
  [[nodiscard]] bool Add(std::string_view head, std::string_view body = {});
  [[nodiscard]] bool Add(const Change& change);
  void Write(bool sync);
  bool is_segment_full() const { return files_.newest_bytes() >= segment_bytes_; }
  // Starts a segment with a checkpoint. Store the manifest before writing anything else to it.
  Status StartSegment();
  // Takes old segments out of the manifest. Returns true if it did; SyncSegments must then follow.
  bool RetireSegments();
  // Syncs the newest segment, starts the next one if it is full, and stores the manifest.
  void SyncSegments();
  // Rewrites the segment's live entries into the newest segment, so that it can be deleted.
  void MoveEntriesOf(uint32_t segment);
  LogEntry ReadEntry(RecordPlace place);
  Status StoreManifest(rocksdb::WriteBatch batch);
  void PutNote(std::string_view name, std::string_view value, rocksdb::WriteBatch& batch);
  Status WriteRows(rocksdb::WriteBatch& batch);
  // Fails if the disk no longer takes writes, or the files were removed.
  Status Probe() const;
  // Ends the process unless `written` is OK.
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
  // The mark of `records_`, updated only after it is synced.
  std::atomic<uint64_t> mark_{0};
  uint64_t began_ = 0;
  // True if there has been a promise since the last RaiseMark.
  bool has_promised_ = false;
  // Free disk space at the last Reclaim, less the entries moved since.
  uint64_t free_bytes_ = 0;
};

}  // namespace belfry::replicas
