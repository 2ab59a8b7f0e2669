// SPDX-License-Identifier: Apache-2.0
//
// Reads the files of a directory piece by piece, for a caller that sends them elsewhere. The
// destructor deletes the directory.
//
// Threads: Next and List block on the disk, one at a time. Errors: as Status, naming the file.
#pragma once

#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"

namespace belfry::store {

class DirectoryReader {
 public:
  struct Piece {
    // The path relative to the directory, with forward slashes.
    std::string file{};
    uint64_t file_bytes = 0;
    // The next bytes of the file. Empty only for an empty file.
    std::string bytes{};
  };

  explicit DirectoryReader(std::string folder) : folder_(std::move(folder)) {}
  ~DirectoryReader();
  DirectoryReader(const DirectoryReader&) = delete;
  DirectoryReader& operator=(const DirectoryReader&) = delete;

  const std::string& folder() const { return folder_; }
  // Records the files that the directory has now. Call before Next.
  Status List();
  // Returns the next piece, of at most `bytes_max` bytes, or nullopt after the last one.
  StatusOr<std::optional<Piece>> Next(uint64_t bytes_max);

 private:
  const std::string folder_;
  // Files still to be read, from back to front.
  std::vector<Piece> files_;
  std::ifstream reading_;
  uint64_t left_ = 0;
};

}  // namespace belfry::store
