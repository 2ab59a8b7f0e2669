// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/merge_room.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <filesystem>

namespace belfry::store {
namespace {

// RocksDB has a limit on the total size of its tables, beyond which it also refuses writes, and a
// buffer within that limit that compactions may not use. This limit exceeds every disk, so the
// buffer alone determines the allowance.
constexpr uint64_t kUnreachableLimit = uint64_t{1} << 62;

}  // namespace

MergeRoom::MergeRoom() : files_(rocksdb::NewSstFileManager(rocksdb::Env::Default())) {
  files_->SetMaxAllowedSpaceUsage(kUnreachableLimit);
  Allow(0);
}

void MergeRoom::GiveTo(rocksdb::DBOptions& options) {
  options.sst_file_manager = files_;
  options.listeners.push_back(shared_from_this());
}

void MergeRoom::Allow(uint64_t bytes) {
  // Until the next call, new tables reduce the allowance and deleted tables raise it, as on disk.
  files_->SetCompactionBufferSize(kUnreachableLimit -
                                  std::min(kUnreachableLimit, files_->GetTotalSize() + bytes));
}

uint64_t MergeRoom::owed() const {
  uint64_t bytes = 0;
  MutexLock lock(mutex_);
  for (const auto& [job, owed] : owed_) bytes += owed;
  return bytes;
}

void MergeRoom::OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) { Refresh(*db); }

void MergeRoom::Refresh(const rocksdb::DB& db) {
  if (watchers_ != 0) return;
  std::error_code unknown;
  const std::filesystem::space_info disk = std::filesystem::space(db.GetName(), unknown);
  if (!unknown) Allow(disk.available / 2);
}

void MergeRoom::OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  uint64_t bytes = 0;
  for (const std::string& table : job.input_files) {
    std::error_code unknown;
    const uintmax_t size = std::filesystem::file_size(table, unknown);
    if (!unknown) bytes += size;
  }
  MutexLock lock(mutex_);
  owed_[job.job_id] = bytes;
}

void MergeRoom::OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) {
  MutexLock lock(mutex_);
  const auto found = owed_.find(table.job_id);
  if (found != owed_.end()) found->second -= std::min(found->second, table.file_size);
}

void MergeRoom::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  MutexLock lock(mutex_);
  owed_.erase(job.job_id);
}

}  // namespace belfry::store
