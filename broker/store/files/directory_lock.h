// SPDX-License-Identifier: Apache-2.0
//
// A store's directory: made if need be, readable by its owner alone, and held against every other
// process for as long as this lives.
//
// Threads: Confined to its owner. Errors: as Status, saying what to do; ALREADY_EXISTS: another
// process holds it.
#pragma once

#include <memory>
#include <string>

#include "broker/store/files/pinned_directory.h"
#include "common/status.h"

namespace belfry::store {

class DirectoryLock {
 public:
  static StatusOr<std::unique_ptr<DirectoryLock>> Take(const std::string& directory);
  ~DirectoryLock();
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;

 private:
  DirectoryLock(int fd, const std::string& directory) : fd_(fd), directory_(directory) {}
  const int fd_;
  const PinnedDirectory directory_;
};

}  // namespace belfry::store
