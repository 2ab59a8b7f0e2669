// SPDX-License-Identifier: Apache-2.0
//
// Marks a data directory as in use by a running broker, so that belfry restore can refuse it. The
// directory may be empty, or absent because the broker has stored nothing yet or an operator has
// moved it aside. The marks are therefore shared locks that need no file: one on the directory, and
// one on its nearest existing ancestor, each on the byte that the rest of the path hashes to.
//
// Threads: Confined to its owner. Errors: a directory that cannot be read or locked has no mark.
#pragma once

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "common/fnv1a.h"

namespace belfry {

// Whether a broker has the directory's store open.
inline bool IsStoreLocked(const std::string& data_dir) {
  const int fd = open((data_dir + "/store/lock").c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
  close(fd);
  return is_locked;
}

class DataDirClaim {
 public:
  explicit DataDirClaim(const std::string& data_dir) {
    for (Mark& mark : MarksOf(data_dir, F_RDLCK)) {
      const int fd = open(mark.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      if (fd < 0) continue;
      fds_.push_back(fd);
      fcntl(fd, F_OFD_SETLK, &mark.lock);
      if (mark.is_on_ancestor) break;
    }
  }
  ~DataDirClaim() {
    for (const int fd : fds_) close(fd);
  }
  DataDirClaim(const DataDirClaim&) = delete;
  DataDirClaim& operator=(const DataDirClaim&) = delete;

  static bool Exists(const std::string& data_dir) {
    for (Mark& mark : MarksOf(data_dir, F_WRLCK)) {
      const int fd = open(mark.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      if (fd < 0) continue;
      const bool is_held = fcntl(fd, F_OFD_GETLK, &mark.lock) == 0 && mark.lock.l_type != F_UNLCK;
      close(fd);
      if (is_held) return true;
    }
    return false;
  }

 private:
  struct Mark {
    std::filesystem::path directory;
    bool is_on_ancestor = false;
    struct flock lock {};
  };

  // Returns the possible marks, from the directory itself upwards.
  static std::vector<Mark> MarksOf(const std::string& data_dir, int16_t type) {
    namespace fs = std::filesystem;
    std::error_code unknown;
    fs::path whole = fs::weakly_canonical(fs::absolute(data_dir, unknown), unknown);
    if (!whole.has_filename()) whole = whole.parent_path();
    std::vector<Mark> marks;
    for (fs::path at = whole;; at = at.parent_path()) {
      Mark& mark = marks.emplace_back(Mark{at, at != whole});
      mark.lock.l_type = type;
      mark.lock.l_start = static_cast<off_t>(Fnv1a(whole.lexically_relative(at).string()) >> 2);
      mark.lock.l_len = 1;
      if (!at.has_relative_path()) return marks;
    }
  }

  std::vector<int> fds_;
};

}  // namespace belfry
