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

void DataDirGuard::Exit(const std::string& directory) {
  log_.Error(
      "node.data_dir was replaced, or its files were removed while it was in use; the broker exits "
      "without touching what is there now, and opens that at its next start. Mount volumes before "
      "the broker starts, and stop it before you move or restore its data",
      {{"directory", directory}});
  log_.Flush();
  _exit(1);
}

}  // namespace belfry::daemon
