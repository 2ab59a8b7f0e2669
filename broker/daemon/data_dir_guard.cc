// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/data_dir_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "broker/daemon/disk_use.h"
#include "broker/store/files/origin_file.h"
#include "broker/store/files/pinned_directory.h"

namespace belfry::daemon {

DataDirGuard::DataDirGuard(const std::string& data_dir, observability::Log& log)
    : data_dir_(data_dir), log_(log), claim_(data_dir), volume_(FindVolume()), inode_(FindInode()) {
  store::SetPathCheck([this] { Check(); });
}

DataDirGuard::~DataDirGuard() { store::SetPathCheck({}); }

// Returns the volume of the directory or of its nearest existing ancestor; zeros if it is unknown.
DataDirGuard::Volume DataDirGuard::FindVolume() const {
  std::error_code unknown;
  for (auto path = std::filesystem::absolute(data_dir_, unknown);; path = path.parent_path()) {
    struct statx found {};
    if (statx(AT_FDCWD, path.c_str(), 0, STATX_MNT_ID, &found) == 0) {
      return {found.stx_mnt_id, found.stx_dev_major, found.stx_dev_minor};
    }
    if (errno != ENOENT || !path.has_relative_path()) return {};
  }
}

// Returns 0 if the directory does not exist.
uint64_t DataDirGuard::FindInode() const {
  struct stat found {};
  return stat(data_dir_.c_str(), &found) == 0 ? found.st_ino : 0;
}

bool DataDirGuard::HasData() const {
  constexpr std::array kNames = {"/store", "/replicas", "/topic-settings", "/shared-settings"};
  return std::ranges::any_of(
      kNames, [this](const char* name) { return access((data_dir_ + name).c_str(), F_OK) == 0; });
}

void DataDirGuard::Check() {
  const MutexLock lock(mutex_);
  if (const auto replaced = store::PinnedDirectory::FindReplaced()) Exit(*replaced);
  if (const uint64_t inode = FindInode(); inode != 0) {
    const uint64_t former = std::exchange(inode_, inode);
    if (former != 0 && former != inode && HasData()) Exit(data_dir_);
  }
  const Volume now = FindVolume();
  if (now == Volume()) return;
  const Volume before = std::exchange(volume_, now);
  if (before != Volume() && before != now && HasData()) Exit(data_dir_);
}

void DataDirGuard::CheckStore(bool is_open) {
  using Kind = store::Origin::Kind;
  const std::string directory = data_dir_ + "/store";
  const store::Origin origin = store::ReadOrigin(directory);
  if (is_open) {
    if (origin.kind == Kind::kCopy) Exit(directory);
    return;
  }
  // Brokers that store nothing may share a directory with one that does.
  const bool is_in_use =
      origin.kind == Kind::kOriginal && origin.written_unix_us > started_unix_us_;
  if (is_in_use || access((directory + "/db").c_str(), F_OK) != 0 || IsStoreLocked(data_dir_))
    return;
  // The next start must not find half of the copy.
  const v1::NodeDiskUse use = MeasureDataDir(data_dir_);
  const uint64_t bytes =
      use.table_bytes() + use.log_bytes() + use.ballast_bytes() + use.other_bytes();
  if (std::exchange(copied_bytes_, bytes) == bytes) Exit(directory);
}

void DataDirGuard::Exit(const std::string& directory) {
  log_.Error(
      "node.data_dir was replaced, or its files were removed or copied in while it was in use; the "
      "broker exits without touching what is there now, and opens that at its next start. Mount "
      "volumes before "
      "the broker starts, and stop it before you move or restore its data",
      {{"directory", directory}});
  log_.Flush();
  _exit(1);
}

}  // namespace belfry::daemon
