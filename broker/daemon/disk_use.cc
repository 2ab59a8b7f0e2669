// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/disk_use.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <set>
#include <system_error>

#include "broker/store/rocks/space_watch.h"

namespace belfry::daemon {
namespace {

void AddFile(const std::filesystem::path& path, const struct stat& file, v1::NodeDiskUse& use) {
  constexpr uint64_t kBlockBytes = 512;
  const uint64_t allocated = static_cast<uint64_t>(file.st_blocks) * kBlockBytes;
  const uint64_t written = std::min(allocated, static_cast<uint64_t>(file.st_size));
  use.set_reserved_bytes(use.reserved_bytes() + allocated - written);
  const std::filesystem::path extension = path.extension();
  if (extension == ".sst" || extension == ".blob") {
    use.set_table_bytes(use.table_bytes() + written);
  } else if (extension == ".log" || extension == ".seg") {
    use.set_log_bytes(use.log_bytes() + written);
  } else if (path.filename() == "ballast") {
    use.set_ballast_bytes(use.ballast_bytes() + written);
  } else {
    use.set_other_bytes(use.other_bytes() + written);
  }
}

}  // namespace

v1::NodeDiskUse MeasureDataDir(const std::string& data_dir, uint64_t free_min) {
  namespace fs = std::filesystem;
  v1::NodeDiskUse use;
  use.set_data_dir(data_dir);
  std::error_code error;
  // A node without persistent topics has no data directory: report the disk that would hold it.
  const fs::path wanted = fs::absolute(data_dir, error);
  fs::path existing = wanted;
  while (existing.has_relative_path() && !fs::exists(existing, error) && !error) {
    existing = existing.parent_path();
  }
  const fs::space_info space = fs::space(existing, error);
  if (!error) {
    use.set_free_bytes(space.available);
    use.set_free_min_bytes(store::SpaceWatch::WatermarkFor(space.capacity, free_min));
  }
  if (existing != wanted) return use;
  // A backup in progress has hard links to the store's files.
  std::set<ino_t> counted;
  for (fs::recursive_directory_iterator entry(data_dir,
                                              fs::directory_options::skip_permission_denied, error);
       !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    struct stat file {};
    // It may have been deleted since it was listed.
    if (lstat(entry->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    if (counted.insert(file.st_ino).second) AddFile(entry->path(), file, use);
  }
  if (error) use.set_problem(error.message());
  return use;
}

}  // namespace belfry::daemon
