// SPDX-License-Identifier: Apache-2.0
//
// Lets writes survive when another program fills the disk during a RocksDB flush.
// RocksDB then rejects every write, before it reaches the write-ahead log, until DB::Resume. A
// write that was rejected only for this reason can safely be retried. After an error in the
// write-ahead log or the manifest it cannot, because the state on disk is unknown.
//
// RocksDB's automatic resume is disabled. In 7.8 its thread may still be running when the database
// is closed, which crashes the process.
//
// Threads: Thread-safe. Ownership: shared with RocksDB. Source: RocksDB 7.8, db/error_handler.cc
// (HandleKnownErrors), db/db_impl/db_impl_write.cc (PreprocessWrite).
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <atomic>

#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::store {

class RoomForTables final : public rocksdb::EventListener {
 public:
  // Returns true, after a short wait, if the write that failed with `error` may be retried.
  // Otherwise returns false immediately.
  [[nodiscard]] bool AwaitAfter(const rocksdb::Status& error);
  // Ends all waiting, because the store is about to close.
  void Stop();
  // Returns true if any flush has run out of space since the store was opened.
  bool has_run_out() const { return out_of_space_; }
  // Waits briefly for a flush. Returns true if a flushed table has this write or a later one.
  // Requires has_run_out(), because earlier flushes are not tracked.
  [[nodiscard]] bool AwaitFlushOf(rocksdb::SequenceNumber write);

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error,
                            bool* auto_recovery) override;

 private:
  static constexpr Duration kWaitInterval = std::chrono::milliseconds(100);

  Mutex mutex_;
  Condition changed_;
  // Set when a flush runs out of space. Never reset, because a write that later fails for another
  // reason has its own error.
  std::atomic<bool> out_of_space_ = false;
  bool other_error_ BELFRY_GUARDED_BY(mutex_) = false;
  bool stopped_ BELFRY_GUARDED_BY(mutex_) = false;
  rocksdb::SequenceNumber flushed_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::store
