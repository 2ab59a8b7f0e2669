// SPDX-License-Identifier: Apache-2.0
//
// The entries and promises of all groups that this node is a member of, in one RocksDB, so that
// they share a write and its sync:
//
//     DIRECTORY/lock, db/
//       family batches   group:8 index:8          = term:8 data
//       family state     "ballot" group:8         = term:8 vote:8 commit:8
//                        "run" group:8 first:8    = term:8        see ReplicaLog::Run
//
// Rows of `state` are sealed (store_seal.h). The row "format" is as in every store.
//
// Threads: Confined to the thread that drives the members. Errors: Open, as Status: DATA_LOSS if
// promises may be missing, for then this node must not vote any more. Later ones end the process.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/observability/logging.h"
#include "broker/replicas/raft/replica_log.h"
#include "broker/store/directory_lock.h"
#include "broker/store/rocks_store.h"
#include "broker/store/write_probe.h"
#include "common/status.h"

namespace belfry::replicas {

class StoredReplicaLog final : public ReplicaLog {
 public:
  // Makes the directory if there is none: then this is a new member, whose id `random` gives.
  static StatusOr<std::unique_ptr<StoredReplicaLog>> Open(const std::string& directory,
                                                          const std::function<uint64_t()>& random,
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

  Stored Load(GroupId group) override;
  void Store(std::span<const Change> changes, bool sync) override;
  void Forget(GroupId group, LogIndex through) override;
  void Read(GroupId group, LogIndex from,
            const std::function<bool(const LogEntry&)>& take) override;

 private:
  struct Tail {
    std::vector<Run> runs{{}};
    LogIndex last = 0;
  };

  StoredReplicaLog(std::string directory, std::unique_ptr<store::DirectoryLock> lock,
                   std::unique_ptr<store::RocksStore> store, uint64_t id, observability::Log& log);
  void Begin(GroupId group, Run begin, rocksdb::WriteBatch& batch);
  void Replace(GroupId group, std::span<const LogEntry> entries, rocksdb::WriteBatch& batch);
  void Write(rocksdb::WriteBatch& batch, bool sync);
  void PutNote(std::string_view name, std::string_view value, rocksdb::WriteBatch& batch);
  void PutNextMark(rocksdb::WriteBatch& batch);
  std::string Get(const std::string& key);
  [[noreturn]] void Damaged(std::string_view what);

  const std::string directory_;
  const std::unique_ptr<store::DirectoryLock> lock_;
  const std::unique_ptr<store::RocksStore> store_;
  const uint64_t id_;
  observability::Log& log_;
  const store::WriteProbe probe_;
  std::atomic<uint64_t> mark_;
  const uint64_t began_;
  // Since the mark rose last.
  bool has_promised_ = false;
  // Of groups that were loaded.
  std::map<GroupId, Tail> tails_;
};

}  // namespace belfry::replicas
