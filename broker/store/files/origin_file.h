// SPDX-License-Identifier: Apache-2.0
//
// Tells a store from a copy of it. The file `origin` holds its own birth time and inode number,
// which no copy can keep, and which survive a remount, a rename and a change of owner:
//
//     origin = birth_ns " " inode "\n"       birth_ns is 0 if the file system records none
//
// A broker replaces the file when it opens and when it closes the store. An older copy therefore
// shows even if it is written over the existing files.
//
// Threads: functions without state; they block on the disk.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace belfry::store {

struct Origin {
  enum class Kind : uint8_t {
    // There is no file: the store is new, restored, adopted, or from release 0.6 or earlier.
    kUnknown,
    kOriginal,
    kCopy,
  };

  Kind kind = Kind::kUnknown;
  // When the file was written.
  int64_t written_unix_us = 0;
};

Origin ReadOrigin(const std::string& directory);
Status RenewOrigin(const std::string& directory);

}  // namespace belfry::store
