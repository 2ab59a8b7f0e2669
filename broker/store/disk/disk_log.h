// SPDX-License-Identifier: Apache-2.0
//
// Replay topics that outlive crashes, power cuts and full disks: a TopicStore on RocksDB.
//
//     Append ─▶ queue ─▶ writer: groups, offsets, duplicates, one write, sync ─▶ dispatcher ─▶
//     CommitListener                └ tip beside the next group (tip_file.h)
//     Read, Locate ─▶ readers
//
// `options.directory` is the store's own: mode 0700, locked against a second process. What stands
// in it: store_opening.h. After an unclean end whatever cannot be proven to be whole gets a new
// epoch (recovery.h): the records that survived stay readable at their offsets.
//
// Lifecycle: Open recovers, blocking; the destructor stores what was appended, hands its commits
// on, and ends cleanly, so a reactor that a commit may wait for is still running then, and nobody
// appends or reads any more. Threads: Thread-safe; its own are store-writer, store-dispatch,
// store-tip, store-reader, store-keeper. Errors: Open says what is wrong with which file and what
// to do (DATA_LOSS: damage, or a newer format), and then has changed nothing; a write or sync that
// fails ends the process at once.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "broker/core/replay/message_log.h"
#include "broker/observability/logging.h"
#include "broker/store/disk/disk_log_options.h"
#include "broker/store/disk/group_threads.h"
#include "broker/store/log/topic_store.h"
#include "common/clock.h"
#include "common/status.h"

namespace rocksdb {
class WriteBatch;
}  // namespace rocksdb

namespace belfry::store {

class RocksStore;

class DiskLog : public TopicStore {
 public:
  // The listener, the clock and the log outlive it.
  static StatusOr<std::unique_ptr<DiskLog>> Open(DiskLogOptions options,
                                                 core::CommitListener& listener, const Clock& clock,
                                                 observability::Log& log);

  // A store that other nodes have, too, and that this one leads.
  struct Shared {
    RocksStore& store;
    // Its topics' handles lead there, and may outlive the log.
    core::MessageLog& face;
    // Outlives it.
    const GroupThreads& group;
  };
  static StatusOr<std::unique_ptr<DiskLog>> OpenShared(DiskLogOptions options, Shared shared,
                                                       core::CommitListener& listener,
                                                       const Clock& clock, observability::Log& log);

  // Reports the topics that have held values to DiskLogOptions::holders. Open does it; a shared log
  // has to be asked, once its face answers reads.
  virtual void ReportHeldValues() = 0;
  // Of a shared one: see DiskWriter.
  virtual const rocksdb::WriteBatch* Plan() = 0;
  virtual void Finish() = 0;
  virtual void StepDown() = 0;
};

}  // namespace belfry::store
