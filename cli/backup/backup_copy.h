// SPDX-License-Identifier: Apache-2.0
//
// A folder that belfry backup has written, copied and made the data directory of one node. belfryd
// completes and checks the copy, because it knows stores (broker/store/backup/restoring.h).
//
// Threads: a function; it blocks on the disk. Errors: as Status, with what to do; the copy is of no
// use then.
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
  // Which messages cannot be read; empty: all can.
  std::string damage{};
};

// Empty: `folder` can be read as a backup.
std::string WhyNoBackup(const std::string& folder);

// Into copy.partial().
StatusOr<CheckedBackup> CopyBackup(const std::string& backup, FileCopy& copy, Interrupt& interrupt,
                                   Progress& progress);

}  // namespace belfry::cli
