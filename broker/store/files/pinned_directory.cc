// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/pinned_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <map>
#include <string_view>
#include <utility>

#include "common/mutex.h"

namespace belfry::store {
namespace {

constexpr std::string_view kDescriptorPaths = "/proc/self/fd/";

struct Pins {
  Mutex mutex;
  std::map<int, const PinnedDirectory*> by_fd BELFRY_GUARDED_BY(mutex);
  std::function<void()> check;
};

// The registry is never destroyed, because stores in static objects may close later.
Pins& ProcessPins() {
  static Pins& pins = *new Pins();
  return pins;
}

}  // namespace

PinnedDirectory::PinnedDirectory(std::string name)
    : name_(std::move(name)),
      fd_(open(name_.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)),
      path_(name_) {
  if (fd_ < 0 || fstat(fd_, &identity_) != 0) return;
  const std::string pinned = std::string(kDescriptorPaths) + std::to_string(fd_);
  if (access(pinned.c_str(), F_OK) == 0) path_ = pinned;
  Pins& pins = ProcessPins();
  const MutexLock lock(pins.mutex);
  pins.by_fd[fd_] = this;
}

PinnedDirectory::~PinnedDirectory() {
  if (fd_ < 0) return;
  Pins& pins = ProcessPins();
  const MutexLock lock(pins.mutex);
  pins.by_fd.erase(fd_);
  close(fd_);
}

std::optional<std::string> PinnedDirectory::FindReplaced() {
  Pins& pins = ProcessPins();
  const MutexLock lock(pins.mutex);
  for (const auto& [fd, directory] : pins.by_fd) {
    if (IsReplaced(directory->name_, directory->identity_)) return directory->name_;
  }
  return std::nullopt;
}

std::string PinnedDirectory::WithNames(std::string text) {
  Pins& pins = ProcessPins();
  for (size_t at = text.find(kDescriptorPaths); at != std::string::npos;
       at = text.find(kDescriptorPaths, at + 1)) {
    int fd = -1;
    const char* const begin = text.data() + at;
    const char* const end =
        std::from_chars(begin + kDescriptorPaths.size(), text.data() + text.size(), fd).ptr;
    const MutexLock lock(pins.mutex);
    const auto found = pins.by_fd.find(fd);
    if (found == pins.by_fd.end()) continue;
    text.replace(at, static_cast<size_t>(end - begin), found->second->name_);
  }
  return text;
}

bool IsReplaced(const std::string& path, const struct stat& opened) {
  struct stat now {};
  if (stat(path.c_str(), &now) != 0) return errno == ENOENT || errno == ENOTDIR;
  return now.st_dev != opened.st_dev || now.st_ino != opened.st_ino;
}

void CheckPaths() {
  if (const auto& check = ProcessPins().check) check();
}

void SetPathCheck(std::function<void()> check) { ProcessPins().check = std::move(check); }

}  // namespace belfry::store
