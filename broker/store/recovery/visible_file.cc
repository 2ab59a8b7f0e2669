// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/visible_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cstring>
#include <new>

namespace belfry::store {
namespace {

std::string PathOf(const std::string& directory, uint64_t store) {
  return fmt::format("{}/store-{:016x}.visible", directory, store);
}

bool OnTmpfs(const std::string& directory) {
  struct statfs system;
  return !directory.empty() && statfs(directory.c_str(), &system) == 0 &&
         system.f_type == TMPFS_MAGIC;
}

// Another one with each start of the system; empty if it is not known.
std::string BootId() {
  std::string id(36, '\0');
  const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  const ssize_t got = read(fd, id.data(), id.size());
  close(fd);
  return got == static_cast<ssize_t>(id.size()) ? id : std::string();
}

}  // namespace

std::optional<Visible> VisibleFile::Read(const std::string& directory, uint64_t store) {
  const std::string boot = BootId();
  if (!OnTmpfs(directory) || boot.empty()) return std::nullopt;
  const int fd = open(PathOf(directory, store).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return std::nullopt;
  Numbers numbers{};
  const ssize_t got = read(fd, static_cast<void*>(&numbers), sizeof numbers);
  close(fd);
  if (got != static_cast<ssize_t>(sizeof numbers)) return std::nullopt;
  if (boot != std::string_view(numbers.boot, boot.size()) || numbers.store != store) {
    return std::nullopt;
  }
  return Visible{.sequence = numbers.sequence.load(), .synced = numbers.synced.load()};
}

std::unique_ptr<VisibleFile> VisibleFile::Make(const std::string& directory, uint64_t store,
                                               Visible visible) {
  const std::string boot = BootId();
  if (!OnTmpfs(directory) || boot.empty()) return nullptr;
  const std::string path = PathOf(directory, store);
  // A new file: the old one may still be mapped by a process that is ending.
  unlink(path.c_str());
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return nullptr;
  // With its memory: a full tmpfs must not end the process at the first write.
  void* memory = MAP_FAILED;
  if (posix_fallocate(fd, 0, sizeof(Numbers)) == 0) {
    memory = mmap(nullptr, sizeof(Numbers), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  }
  close(fd);
  if (memory == MAP_FAILED) {
    unlink(path.c_str());
    return nullptr;
  }
  auto* numbers = new (memory) Numbers{};
  std::memcpy(numbers->boot, boot.data(), boot.size());
  std::unique_ptr<VisibleFile> file(new VisibleFile(numbers));
  file->Set(visible);
  numbers->store = store;
  return file;
}

VisibleFile::~VisibleFile() { munmap(static_cast<void*>(numbers_), sizeof(Numbers)); }

}  // namespace belfry::store
