// SPDX-License-Identifier: Apache-2.0
//
// Keeps a store's writes in the directory that it opened, although an operator may move that
// directory or mount a volume over it. RocksDB gets a path that cannot move, /proc/self/fd/N. All
// other code calls CheckPaths before it creates, renames or deletes a file.
//
// Threads: Thread-safe. Errors: without /proc, or without the directory, path() is the given path.
#pragma once

#include <sys/stat.h>

#include <functional>
#include <optional>
#include <string>

namespace belfry::store {

class PinnedDirectory {
 public:
  explicit PinnedDirectory(std::string name);
  ~PinnedDirectory();
  PinnedDirectory(const PinnedDirectory&) = delete;
  PinnedDirectory& operator=(const PinnedDirectory&) = delete;

  const std::string& path() const { return path_; }

  // Returns the name of any pinned directory of this process that was moved, deleted or replaced.
  static std::optional<std::string> FindReplaced();
  // Replaces pinned paths in an error message by the names that operators know.
  static std::string WithNames(std::string text);

 private:
  const std::string name_;
  const int fd_;
  std::string path_;
  struct stat identity_ {};
};

// Returns true if `path` is missing or names a file other than `opened`. Returns false if stat
// fails for another reason.
bool IsReplaced(const std::string& path, const struct stat& opened);

// Runs the process's path check, if any. The check does not return if a directory was replaced.
void CheckPaths();
// Sets the check that CheckPaths runs. Call while no store is open.
void SetPathCheck(std::function<void()> check);

}  // namespace belfry::store
