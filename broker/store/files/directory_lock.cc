// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/directory_lock.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "broker/store/files/file_bytes.h"

namespace belfry::store {

StatusOr<std::unique_ptr<DirectoryLock>> DirectoryLock::Take(const std::string& directory) {
  CheckPaths();
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::path(directory).parent_path();
  if (!parent.empty()) std::filesystem::create_directories(parent, error);
  if (mkdir(directory.c_str(), 0700) == 0) {
    // Or a power cut could take it with all that was synced in it.
    Status synced = SyncFolder(parent.empty() ? "." : parent.string());
    if (!synced.ok()) return synced;
  } else if (errno != EEXIST) {
    return FailedPrecondition(
        fmt::format("cannot create the directory {}: {}; create it, or choose "
                    "another place for the store",
                    directory, std::strerror(errno)));
  }
  const std::string path = directory + "/lock";
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) {
    return FailedPrecondition(
        fmt::format("cannot write to the directory {}: {}; check the disk, and whether the "
                    "directory belongs to the user that runs the broker",
                    directory, std::strerror(errno)));
  }
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    close(fd);
    return MakeStatus(StatusCode::kAlreadyExists,
                      fmt::format("the store in {} is in use by another process; stop that broker, "
                                  "or give this one a directory of its own",
                                  directory));
  }
  return std::unique_ptr<DirectoryLock>(new DirectoryLock(fd, directory));
}

DirectoryLock::~DirectoryLock() { close(fd_); }

}  // namespace belfry::store
