// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/room_for_tables.h"

#include <algorithm>

namespace belfry::store {

bool RoomForTables::AwaitAfter(const rocksdb::Status& error) {
  MutexLock lock(mutex_);
  if (!error.IsNoSpace() || !out_of_space_ || other_error_ || stopped_) return false;
  changed_.wait_for(lock, kWaitInterval);
  return true;
}

void RoomForTables::Stop() {
  {
    MutexLock lock(mutex_);
    stopped_ = true;
  }
  changed_.notify_all();
}

bool RoomForTables::AwaitFlushOf(rocksdb::SequenceNumber write) {
  MutexLock lock(mutex_);
  if (flushed_ < write) changed_.wait_for(lock, kWaitInterval);
  return flushed_ >= write;
}

void RoomForTables::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) {
  if (!has_run_out()) return;
  {
    MutexLock lock(mutex_);
    flushed_ = std::max(flushed_, flush.largest_seqno);
  }
  changed_.notify_all();
}

void RoomForTables::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                      rocksdb::Status* error) {
  // A failed compaction changes nothing, and RocksDB retries it. If its error were recorded, 7.8
  // would fail the next flush without releasing that flush's memtables, and DB::Resume would wait
  // for them forever (https://github.com/facebook/rocksdb/pull/11872).
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && error->IsNoSpace()) {
    *error = rocksdb::Status::OK();
    return;
  }
  const bool table = reason == rocksdb::BackgroundErrorReason::kFlush ||
                     reason == rocksdb::BackgroundErrorReason::kFlushNoWAL;
  MutexLock lock(mutex_);
  if (table && error->IsNoSpace()) {
    out_of_space_ = true;
  } else {
    other_error_ = true;
  }
}

void RoomForTables::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status error,
                                         bool* auto_recovery) {
  error.PermitUncheckedError();
  *auto_recovery = false;
}

}  // namespace belfry::store
