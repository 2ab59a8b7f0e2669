// SPDX-License-Identifier: Apache-2.0
//
// Takes up room on a file system, as another program might.
//
// Threads: Confined to the test. Ownership: its file goes with the file system. Errors: fails the
// test.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <string>
#include <utility>

namespace belfry::test {

class DiskFiller {
 public:
  explicit DiskFiller(std::string path) : path_(std::move(path)) {}

  // Until this much is left.
  void FillUpTo(uint64_t free_bytes) const {
    const int fd = open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ASSERT_GE(fd, 0) << std::strerror(errno);
    // Others write and remove files meanwhile, so the room that was free can be gone. XFS can also
    // refuse in one piece what it grants in smaller ones.
    int error = 0;
    int refusals = 0;
    uint64_t piece = UINT64_MAX;
    for (uint64_t left = Free(); left > free_bytes && error == 0; left = Free()) {
      const off_t end = lseek(fd, 0, SEEK_END);
      const uint64_t bytes = std::min(left - free_bytes, piece);
      error = posix_fallocate(fd, end, static_cast<off_t>(bytes));
      if (error != ENOSPC || ++refusals == kMaxRefusals) continue;
      error = ftruncate(fd, end) == 0 ? 0 : errno;
      piece = std::max(bytes / 2, kMinPieceBytes);
    }
    close(fd);
    EXPECT_EQ(error, 0) << std::strerror(error);
  }
  void Remove() const { std::filesystem::remove(path_); }

 private:
  static constexpr int kMaxRefusals = 100;
  static constexpr uint64_t kMinPieceBytes = 4096;

  uint64_t Free() const { return std::filesystem::space(path_).available; }

  const std::string path_;
};

}  // namespace belfry::test
