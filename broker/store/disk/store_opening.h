// SPDX-License-Identifier: Apache-2.0
//
// From a directory to a store that can be served: locks it, makes or opens RocksDB, reads the
// topics, judges what is whole (recovery.h), and gives new epochs where it is not, on the disk
// before anybody is served.
//
//     DIRECTORY/lock      held with flock
//               tip       tip_file.h
//               ballast   space_watch.h
//               offline/  offline_rules.h
//               db/       RocksDB's; db.new/ while it is made the first time
//
// ReadStore is the part of it that a copy of a replicated log needs: what was lost there is decided
// by its group (replicas/).
//
// Threads: Confined to whoever opens; may take a second. Errors: as Status, naming the file and the
// cure; then nothing was changed that was there.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/store/disk/disk_log_options.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/files/directory_lock.h"
#include "broker/store/recovery/tip_file.h"
#include "broker/store/recovery/visible_file.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/status.h"

namespace belfry::store {

struct OpenedStore {
  std::unique_ptr<DirectoryLock> lock{};
  // None: it is somebody else's.
  std::unique_ptr<RocksStore> rocks{};
  uint64_t id = 0;
  uint64_t sequence = 0;
  uint64_t last_topic_id = 0;
  StorageTimes::Kept times{};
  std::unique_ptr<TipFile> tip{};
  std::string tip_path{};
  std::unique_ptr<VisibleFile> visible{};
};

// The topics are put into `topics`, with handles of `log`.
StatusOr<OpenedStore> OpenStore(const DiskLogOptions& options, core::MessageLog& log,
                                DiskTopics& topics, const Clock& clock, observability::Log& lines);
// The same of a store that is open, as it stands: nothing is written.
StatusOr<OpenedStore> ReadStore(RocksStore& store, const std::string& directory,
                                core::MessageLog& log, DiskTopics& topics);
// Messages may be missing from it: its topics go on in new epochs, behind what is still there, and
// with commits that nobody has heard of, behind a loss mark. What says so goes into `batch`.
Status BeginEpochs(RocksStore& store, const std::string& directory, rocksdb::WriteBatch& batch,
                   const std::function<uint64_t()>& random, const Clock& clock,
                   observability::Log& lines);
// The number that its owner keeps under this name (TopicStore::Keep); 0: none.
uint64_t KeptIn(RocksStore& store, std::string_view name);
struct CheckedStore {
  uint64_t topics = 0;
  // The store's ID, and the sequence of its last commit.
  uint64_t id = 0;
  uint64_t sequence = 0;
  // Which messages cannot be read; empty: all can.
  std::string damage{};
};
// Reads every table of a store that nobody has open. Damage elsewhere than in messages is an error.
StatusOr<CheckedStore> CheckStore(const std::string& directory, observability::Log& lines);
// Makes an empty one in DIRECTORY/db, whole or not at all.
Status MakeStore(const std::string& directory, uint64_t id, observability::Log& lines,
                 RocksStore::Size size);

}  // namespace belfry::store
