// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/merge_room.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <filesystem>

namespace belfry::store {
namespace {

// RocksDB knows a limit for all tables, behind which it also refuses to be written to, and a part
// of it that merges leave alone. This limit is beyond every disk; the part makes it what is
// allowed.
constexpr uint64_t kBeyondAll = uint64_t{1} << 62;

}  // namespace

MergeRoom::MergeRoom() : files_(rocksdb::NewSstFileManager(rocksdb::Env::Default())) {
  files_->SetMaxAllowedSpaceUsage(kBeyondAll);
  Allow(0);
}

void MergeRoom::GiveTo(rocksdb::DBOptions& options) {
  options.sst_file_manager = files_;
  options.listeners.push_back(shared_from_this());
}

void MergeRoom::Allow(uint64_t bytes) {
  // Tables that come or go until the next call take from it, or add to it, as on the disk.
  files_->SetCompactionBufferSize(kBeyondAll -
                                  std::min(kBeyondAll, files_->GetTotalSize() + bytes));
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
