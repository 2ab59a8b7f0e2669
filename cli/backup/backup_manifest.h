// SPDX-License-Identifier: Apache-2.0
//
// A backup's "manifest" file, which lets a restore detect a missing or truncated file:
//
//     manifest = "belfry-backup-manifest 1\n" (size " " path "\n")* "end\n"
//
// Backups made before 0.5 have no manifest.
//
// Threads: functions that block on the disk. Errors: as Status, naming the file.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::cli {

inline constexpr std::string_view kManifestFile = "manifest";

// Returns the manifest of the files in `folder`.
StatusOr<std::string> ManifestOf(const std::string& folder);

// Checks that each file in the manifest of `backup` exists and has the recorded size.
Status CheckManifest(const std::string& backup);

}  // namespace belfry::cli
