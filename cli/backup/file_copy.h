// SPDX-License-Identifier: Apache-2.0
//
// A folder of files that appears whole or not at all: they are written into a folder of their own,
// beside it or, if it is there and empty, in it, and synced to the disk before they get their
// names.
//
// Threads: Confined to its owner. Errors: as Status, naming the file and the system's words; then
// what was written is removed.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"

namespace belfry::cli {

class FileCopy {
 public:
  enum class Owner {
    kSelf,
    // That of the folder, or of the one around it: root may write what the broker's user reads.
    kOfFolder,
  };
  // `folder` is not there yet, or empty.
  static StatusOr<FileCopy> Begin(const std::string& folder, Owner owner = Owner::kSelf);
  ~FileCopy();
  FileCopy(FileCopy&& other) noexcept;
  FileCopy& operator=(FileCopy&&) = delete;

  // Pieces of one file follow each other among those of their `source`.
  // `file` is below the folder, with slashes.
  Status Append(std::string_view file, std::string_view bytes, const std::string& source = "");
  // They get their names.
  Status Finish();

  // Where they are until then.
  const std::string& partial() const { return partial_; }
  uint64_t files() const { return files_; }
  uint64_t bytes() const { return bytes_; }

 private:
  FileCopy(std::string folder, std::string partial)
      : folder_(std::move(folder)), partial_(std::move(partial)) {}
  struct OpenFile {
    std::string name;
    int fd = -1;
  };
  Status Close(OpenFile& file);
  Status GiveAway(const std::string& path) const;
  Status MoveIntoFolder();

  std::string folder_;
  // Empty: it has its name, or was moved elsewhere.
  std::string partial_;
  // Who gets them; none: they stay ours.
  struct User {
    uid_t user;
    gid_t group;
  };
  std::optional<User> owner_;
  // By source.
  std::map<std::string, OpenFile> open_;
  uint64_t files_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace belfry::cli
