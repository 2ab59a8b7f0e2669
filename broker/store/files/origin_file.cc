// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/origin_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <sstream>

#include "broker/store/files/file_bytes.h"

namespace belfry::store {
namespace {

struct Identity {
  int64_t birth_ns = 0;
  uint64_t inode = 0;
  int64_t written_unix_us = 0;
};

int64_t NanosOf(const statx_timestamp& time) { return time.tv_sec * 1'000'000'000 + time.tv_nsec; }

std::optional<Identity> IdentityOf(const std::string& path) {
  struct statx file {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME | STATX_INO | STATX_MTIME, &file) != 0) {
    return std::nullopt;
  }
  return Identity{(file.stx_mask & STATX_BTIME) != 0 ? NanosOf(file.stx_btime) : 0, file.stx_ino,
                  NanosOf(file.stx_mtime) / 1000};
}

}  // namespace

Origin ReadOrigin(const std::string& directory) {
  constexpr size_t kBytesMax = 4096;
  const std::string path = directory + "/origin";
  const std::optional<Identity> actual = IdentityOf(path);
  const StatusOr<std::string> text = ReadWholeFile(path, kBytesMax);
  if (!actual || !text.ok()) return {};
  Identity noted;
  std::istringstream(*text) >> noted.birth_ns >> noted.inode;
  // Prefer the birth time, because inode numbers can change with a remount.
  const bool is_same = noted.birth_ns != 0 && actual->birth_ns != 0
                           ? noted.birth_ns == actual->birth_ns
                           : noted.inode == actual->inode;
  return {is_same ? Origin::Kind::kOriginal : Origin::Kind::kCopy, actual->written_unix_us};
}

Status RenewOrigin(const std::string& directory) {
  const std::string path = directory + "/origin";
  const std::string fresh = path + ".new";
  RemoveAll(fresh);
  if (Status made = AppendToFile(fresh, ""); !made.ok()) return made;
  const std::optional<Identity> identity = IdentityOf(fresh);
  if (!identity) return Internal(fmt::format("cannot read {}: {}", fresh, std::strerror(errno)));
  const Status written =
      WriteInFile(fresh, 0, fmt::format("{} {}\n", identity->birth_ns, identity->inode));
  if (!written.ok()) return written;
  if (const std::error_code error = Rename(fresh, path)) {
    return Internal(fmt::format("cannot rename {}: {}", fresh, error.message()));
  }
  return SyncFolder(directory);
}

}  // namespace belfry::store
