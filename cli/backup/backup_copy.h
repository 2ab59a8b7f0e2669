// SPDX-License-Identifier: Apache-2.0
//
// Copies a directory written by belfry backup, and turns the copy into the data directory of one
// node. belfryd completes and verifies the copy, because only it knows the store's format
// (broker/store/backup/restoring.h).
//
// Threads: functions that block on the disk. Errors: a Status that says what to do; the copy is
// then unusable.
#pragma once

#include <cstdint>
#include <string>

#include "cli/backup/file_copy.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/progress.h"
#include "common/status.h"

namespace belfry::cli {

inline constexpr char kRestoreInterrupted[] =
    "interrupted before anything was restored; run the command again";

struct CheckedBackup {
  uint64_t topics = 0;
  // Describes the corrupt messages. Empty if there are none.
  std::string damage{};
};

// Returns why `folder` cannot be read as a backup, or an empty string if it can.
std::string WhyNoBackup(const std::string& folder);

// Copies the backup into copy.partial(), and verifies it there. With a `filter`, also lists the
// idempotency keys of its topics there, in the file idempotency-keys.
StatusOr<CheckedBackup> CopyBackup(const std::string& backup, FileCopy& copy, Interrupt& interrupt,
                                   Progress& progress, const std::string& filter = "");

}  // namespace belfry::cli
