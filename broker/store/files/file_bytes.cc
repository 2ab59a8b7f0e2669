// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/file_bytes.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "broker/store/files/pinned_directory.h"

namespace belfry::store {
namespace {

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int get() const { return fd_; }

 private:
  const int fd_;
};

Status Failed(std::string_view what, const std::string& path, int error) {
  const StatusCode code = error == ENOENT ? StatusCode::kNotFound : StatusCode::kFailedPrecondition;
  return MakeStatus(code, fmt::format("cannot {} {}: {}", what, path, std::strerror(error)));
}

bool WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t wrote = write(fd, bytes.data(), bytes.size());
    if (wrote < 0 && errno == EINTR) continue;
    if (wrote < 0) return false;
    bytes.remove_prefix(static_cast<size_t>(wrote));
  }
  return true;
}

std::string FolderOf(const std::string& path) {
  const std::string folder = std::filesystem::path(path).parent_path();
  return folder.empty() ? "." : folder;
}

}  // namespace

Status SyncFolder(const std::string& folder) {
  const Descriptor file(open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (file.get() < 0 || fsync(file.get()) != 0) return Failed("sync the directory", folder, errno);
  return {};
}

Status SyncFile(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 || fsync(file.get()) != 0) return Failed("sync", path, errno);
  return {};
}

StatusOr<std::string> ReadWholeFile(const std::string& path, size_t bytes_max) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() < 0) return Failed("read", path, errno);
  struct stat status;
  if (fstat(file.get(), &status) != 0) return Failed("read", path, errno);
  if (!S_ISREG(status.st_mode)) {
    return FailedPrecondition(fmt::format("cannot read {}: it is not a regular file", path));
  }
  std::string bytes;
  char chunk[64 * 1024];
  while (bytes.size() <= bytes_max) {
    const ssize_t got = read(file.get(), chunk, sizeof(chunk));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return Failed("read", path, errno);
    if (got == 0) return bytes;
    bytes.append(chunk, static_cast<size_t>(got));
  }
  return FailedPrecondition(
      fmt::format("cannot read {}: it is larger than {} bytes", path, bytes_max));
}

Status ReplaceFile(const std::string& path, std::string_view bytes,
                   const std::function<Status()>& before_it_counts) {
  const std::string fresh = path + ".new";
  CheckPaths();
  {
    const Descriptor file(
        open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (file.get() < 0) return Failed("write", fresh, errno);
    if (!WriteAll(file.get(), bytes)) return Failed("write", fresh, errno);
    if (fsync(file.get()) != 0) return Failed("sync", fresh, errno);
  }
  if (const Status status = before_it_counts ? before_it_counts() : Status(); !status.ok()) {
    unlink(fresh.c_str());
    return status;
  }
  CheckPaths();
  if (rename(fresh.c_str(), path.c_str()) != 0) return Failed("replace", path, errno);
  return SyncFolder(FolderOf(path));
}

Status AppendToFile(const std::string& path, std::string_view bytes) {
  CheckPaths();
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  if (file.get() < 0 || !WriteAll(file.get(), bytes)) return Failed("write", path, errno);
  const auto size = static_cast<off_t>(bytes.size());
  // What cannot be begun now is done by SyncFile.
  sync_file_range(file.get(), lseek(file.get(), 0, SEEK_CUR) - size, size, SYNC_FILE_RANGE_WRITE);
  return {};
}

Status WriteInFile(const std::string& path, size_t offset, std::string_view bytes) {
  CheckPaths();
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (file.get() < 0 || lseek(file.get(), static_cast<off_t>(offset), SEEK_SET) < 0 ||
      !WriteAll(file.get(), bytes)) {
    return Failed("write", path, errno);
  }
  return fdatasync(file.get()) == 0 ? Status() : Failed("sync", path, errno);
}

Status MakeFolder(const std::string& path) {
  std::error_code error;
  if (path.empty() || std::filesystem::is_directory(path, error)) return {};
  if (Status status = MakeFolder(std::filesystem::path(path).parent_path()); !status.ok()) {
    return status;
  }
  CheckPaths();
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return Failed("make", path, errno);
  return SyncFolder(FolderOf(path));
}

void RemoveAll(const std::string& path) {
  CheckPaths();
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

std::error_code Rename(const std::string& from, const std::string& to) {
  CheckPaths();
  std::error_code error;
  std::filesystem::rename(from, to, error);
  return error;
}

}  // namespace belfry::store
