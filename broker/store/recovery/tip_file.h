// SPDX-License-Identifier: Apache-2.0
//
// The tip: the commit sequence that is known to be synced, in a file of its own beside RocksDB's.
// A log file of RocksDB that is lost, or cut where a bit flipped, opens as a store that is merely
// shorter; the tip tells that it was longer.
//
//     slot 0, at 0      slot 1, at 4096       each: magic:8 version:4 flags:4 store:8 number:8
//                                             sequence:8 checksum:8 (XXH3-64)
//
// Slots are written in turns, so that a torn write leaves the other one. The number tells which is
// newer. Flag 1: the process ended in order, and nothing came after this.
//
// Threads: Confined to its owner. Errors: as Status, naming the file.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::store {

struct Tip {
  uint64_t store = 0;
  uint64_t sequence = 0;
  bool clean = false;
  // Rises with every write.
  uint64_t number = 0;

  bool operator==(const Tip&) const = default;
};

class TipFile {
 public:
  static constexpr size_t kSlotBytes = 4096;
  static constexpr size_t kFileBytes = 2 * kSlotBytes;

  // What stands in the file; none: there is no file, or no slot of it is whole. No file is made.
  static StatusOr<std::optional<Tip>> Read(const std::string& path);
  // For writing: made if there is none, at its full size, so that a write changes no size.
  static StatusOr<std::unique_ptr<TipFile>> Open(const std::string& path, uint64_t last_number);
  ~TipFile();
  TipFile(const TipFile&) = delete;
  TipFile& operator=(const TipFile&) = delete;

  // Into the next slot, and synced.
  Status Write(uint64_t store, uint64_t sequence, bool clean);

  static std::string Encode(const Tip& tip);
  static std::optional<Tip> Decode(std::string_view slot);
  // Of the file's bytes.
  static std::optional<Tip> Newest(std::string_view bytes);

 private:
  TipFile(std::string path, int fd, uint64_t number)
      : path_(std::move(path)), fd_(fd), number_(number) {}

  const std::string path_;
  const int fd_;
  uint64_t number_;
};

}  // namespace belfry::store
