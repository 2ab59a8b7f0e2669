// SPDX-License-Identifier: Apache-2.0
//
// Writes a directory of files that appears completely or not at all. The files go to a temporary
// directory next to the target, or inside the target if that exists and is empty. They are synced
// to disk before they are renamed into place.
//
// Threads: Confined to its owner. Errors: a Status with the file's name and the system's error
// text. The destructor removes an unfinished copy.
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
    // The owner of the target directory, or of its parent, so that root can write files for the
    // broker's user.
    kOfFolder,
  };
  // `folder` must not exist, or must be empty.
  static StatusOr<FileCopy> Begin(const std::string& folder, Owner owner = Owner::kSelf);
  ~FileCopy();
  FileCopy(FileCopy&& other) noexcept;
  FileCopy& operator=(FileCopy&&) = delete;

  // Appends `bytes` to `file`, a slash-separated path relative to the directory. Each `source` must
  // send the pieces of a file consecutively.
  Status Append(std::string_view file, std::string_view bytes, const std::string& source = "");
  // Syncs the files and renames them into place.
  Status Finish();

  // Returns the temporary directory that holds the files until Finish.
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
  Status ChangeOwner(const std::string& path) const;
  Status MoveIntoFolder();

  std::string folder_;
  // Empty after Finish, and in a moved-from object.
  std::string partial_;
  struct User {
    uid_t user;
    gid_t group;
  };
  // The new owner of the files. Nullopt if this process's user keeps them.
  std::optional<User> owner_;
  // The file that each source is writing.
  std::map<std::string, OpenFile> open_;
  uint64_t files_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace belfry::cli
