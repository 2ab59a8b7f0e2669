// SPDX-License-Identifier: Apache-2.0
//
// A temporary folder for the disks of one seed, in memory if possible: it is written all the time.
#pragma once

#include <stdlib.h>

#include <filesystem>
#include <string>

#include "common/check.h"

namespace belfry::sim {

class Folder {
 public:
  Folder() {
    const std::filesystem::path memory = "/dev/shm";
    std::error_code unknown;
    path_ =
        (std::filesystem::is_directory(memory, unknown) ? memory
                                                        : std::filesystem::temp_directory_path()) /
        "belfry-sim-XXXXXX";
    BELFRY_CHECK(mkdtemp(path_.data()) != nullptr);
  }
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace belfry::sim
