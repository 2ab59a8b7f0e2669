// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/file_copy.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <utility>

#include "cli/text/text.h"

namespace belfry::cli {
namespace {

namespace fs = std::filesystem;

Status Cannot(std::string_view what, const std::string& path, std::string_view why) {
  return Unavailable(fmt::format("cannot {} {}: {}", what, TerminalText(path), why));
}

Status Sync(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool synced = fd >= 0 && fsync(fd) == 0;
  const int error = errno;
  if (fd >= 0) close(fd);
  return synced ? Status() : Cannot("write", path, std::strerror(error));
}

// File names come from another program, and must not escape the directory.
bool StaysBelow(const fs::path& file) {
  if (file.empty() || file.is_absolute()) return false;
  for (const fs::path& part : file) {
    if (part.empty() || part == ".." || part == ".") return false;
  }
  return true;
}

// A new ext4 volume has only lost+found.
bool IsUnused(const std::string& folder, std::error_code& error) {
  if (!fs::is_directory(folder, error)) return false;
  for (const fs::directory_entry& entry : fs::directory_iterator(folder, error)) {
    if (entry.path().filename() != "lost+found") return false;
  }
  return !error;
}

}  // namespace

StatusOr<FileCopy> FileCopy::Begin(const std::string& folder, Owner owner) {
  std::error_code error;
  const std::string path = fs::absolute(folder).lexically_normal().string();
  const std::string plain = path.ends_with('/') ? path.substr(0, path.size() - 1) : path;
  const bool exists = fs::exists(plain, error);
  if (exists && !IsUnused(plain, error)) {
    return error
               ? Cannot("read", plain, error.message())
               : FailedPrecondition(fmt::format(
                     "{} exists and is not empty; specify a new directory", TerminalText(folder)));
  }
  const std::string around = fs::path(plain).parent_path().string();
  if (!exists) fs::create_directories(around, error);
  // mkdtemp makes the directory private to this user, because it holds clients' messages.
  std::string partial = (exists ? plain + "/.partial" : plain + ".partial") + "-XXXXXX";
  if (mkdtemp(partial.data()) == nullptr) return Cannot("make", partial, std::strerror(errno));
  FileCopy copy(plain, partial);
  struct stat there;
  if (owner == Owner::kOfFolder && geteuid() == 0 &&
      stat((exists ? plain : around).c_str(), &there) == 0) {
    copy.owner_ = {there.st_uid, there.st_gid};
  }
  return copy;
}

FileCopy::FileCopy(FileCopy&& other) noexcept
    : folder_(std::move(other.folder_)),
      partial_(std::exchange(other.partial_, {})),
      owner_(other.owner_),
      open_(std::exchange(other.open_, {})),
      files_(other.files_),
      bytes_(other.bytes_) {}

FileCopy::~FileCopy() {
  for (const auto& [source, file] : open_) {
    if (file.fd >= 0) close(file.fd);
  }
  std::error_code ignored;
  if (!partial_.empty()) fs::remove_all(partial_, ignored);
}

Status FileCopy::Append(std::string_view file, std::string_view bytes, const std::string& source) {
  OpenFile& last = open_[source];
  if (last.fd < 0 || file != last.name) {
    if (Status closed = Close(last); !closed.ok()) return closed;
    if (!StaysBelow(file)) {
      return Internal(fmt::format("the broker sent a file with the name '{}'", TerminalText(file)));
    }
    last.name = file;
    const fs::path path = fs::path(partial_) / last.name;
    std::error_code error;
    fs::create_directories(path.parent_path(), error);
    last.fd = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (last.fd < 0) return Cannot("write", path.string(), std::strerror(errno));
    ++files_;
  }
  bytes_ += bytes.size();
  while (!bytes.empty()) {
    const ssize_t written = write(last.fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return Cannot("write", partial_ + "/" + last.name, std::strerror(errno));
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

Status FileCopy::Close(OpenFile& file) {
  if (file.fd < 0) return {};
  const bool synced = fsync(file.fd) == 0;
  const int error = errno;
  close(std::exchange(file.fd, -1));
  return synced ? Status() : Cannot("write", partial_ + "/" + file.name, std::strerror(error));
}

Status FileCopy::ChangeOwner(const std::string& path) const {
  if (!owner_ || lchown(path.c_str(), owner_->user, owner_->group) == 0) return {};
  return Cannot("change the owner of", path, std::strerror(errno));
}

Status FileCopy::Finish() {
  for (auto& [source, file] : open_) {
    if (Status closed = Close(file); !closed.ok()) return closed;
  }
  std::error_code error;
  for (fs::recursive_directory_iterator at(partial_, error), end; !error && at != end;
       at.increment(error)) {
    const std::string path = at->path().string();
    if (Status given = ChangeOwner(path); !given.ok()) return given;
    if (!at->is_directory(error)) continue;
    if (Status synced = Sync(path); !synced.ok()) return synced;
  }
  if (error) return Cannot("read", partial_, error.message());
  if (Status given = ChangeOwner(partial_); !given.ok()) return given;
  if (Status synced = Sync(partial_); !synced.ok()) return synced;
  if (fs::exists(folder_, error)) {
    if (Status moved = MoveIntoFolder(); !moved.ok()) return moved;
  } else {
    fs::rename(partial_, folder_, error);
    if (error) return Cannot("make", folder_, error.message());
  }
  partial_.clear();
  if (Status synced = Sync(folder_); !synced.ok()) return synced;
  return Sync(fs::path(folder_).parent_path().string());
}

// Leaves the target directory itself in place, because it may be a mount point or a link to one.
Status FileCopy::MoveIntoFolder() {
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(partial_, error)) {
    const fs::path name = fs::path(folder_) / entry.path().filename();
    if (fs::exists(name, error)) return Cannot("make", name.string(), "it already exists");
    fs::rename(entry.path(), name, error);
    if (error) return Cannot("make", name.string(), error.message());
  }
  fs::remove(partial_, error);
  return error ? Cannot("read", partial_, error.message()) : Status();
}

}  // namespace belfry::cli
