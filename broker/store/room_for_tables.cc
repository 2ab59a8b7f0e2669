// SPDX-License-Identifier: Apache-2.0
#include "broker/store/room_for_tables.h"

namespace belfry::store {

bool RoomForTables::AwaitAfter(const rocksdb::Status& error) {
  MutexLock lock(mutex_);
  if (!error.IsNoSpace() || !out_of_space_ || other_error_ || stopped_) return false;
  changed_.wait_for(lock, kLook);
  return true;
}

void RoomForTables::Stop() {
  {
    MutexLock lock(mutex_);
    stopped_ = true;
  }
  changed_.notify_all();
}

void RoomForTables::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                      rocksdb::Status* error) {
  const bool table = reason == rocksdb::BackgroundErrorReason::kFlush ||
                     reason == rocksdb::BackgroundErrorReason::kFlushNoWAL ||
                     reason == rocksdb::BackgroundErrorReason::kCompaction;
  MutexLock lock(mutex_);
  if (table && error->IsNoSpace()) {
    out_of_space_ = true;
  } else {
    other_error_ = true;
  }
}

void RoomForTables::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status error,
                                         bool* by_itself) {
  error.PermitUncheckedError();
  *by_itself = false;
}

}  // namespace belfry::store
