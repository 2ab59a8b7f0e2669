// SPDX-License-Identifier: Apache-2.0
//
// Small files as a whole: read, and replaced so that after a power cut either the old or the new
// one is there.
//
// Threads: functions without state; they block on the disk. Errors: NOT_FOUND if there is no such
// file (reading), FAILED_PRECONDITION otherwise, with the path and the system's words.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <system_error>

#include "common/status.h"

namespace belfry::store {

StatusOr<std::string> ReadWholeFile(const std::string& path, size_t bytes_max);

// Mode 0600, by another name and a rename; file and folder are synced. `before_it_counts` runs when
// only the rename is left, nearly all that can fail has not, and the old file still stands; after
// an error of it the old one stays.
Status ReplaceFile(const std::string& path, std::string_view bytes,
                   const std::function<Status()>& before_it_counts = {});

// Made if there is none. The disk begins to write it at once, so that there is little left to do
// for SyncFile.
Status AppendToFile(const std::string& path, std::string_view bytes);

// At this offset of a file that exists; synced.
Status WriteInFile(const std::string& path, size_t offset, std::string_view bytes);

// So that names in it stand after a power cut.
Status SyncFolder(const std::string& folder);
// So that its bytes do.
Status SyncFile(const std::string& path);

// Mode 0700, with its parents; one that is there stays as it is.
Status MakeFolder(const std::string& path);

// Deletes a file or a directory, as far as it can.
void RemoveAll(const std::string& path);
std::error_code Rename(const std::string& from, const std::string& to);

}  // namespace belfry::store
