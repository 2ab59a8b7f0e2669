// SPDX-License-Identifier: Apache-2.0
//
// The file "group-state" of a cluster's backup: the key-value entries of the topics belfry.group.>,
// as they were before any store was copied. A restore puts them in place of the newer entries in
// the stores, so that no group counts a job as done whose results the backup lacks.
//
//     file  = "belfry-group-state 1\n" entry* end
//     entry = size:4 check:8 belfry.v1.Message       check: FNV-1a 64 of the message
//     end   = an entry of size 0
//
// The entries of a topic are consecutive. If two have the same key, the later entry wins.
//
// Threads: functions without state; RestoreGroupState blocks on the disk.
#pragma once

#include <string>
#include <string_view>

#include "broker/store/log/topic_store.h"
#include "common/status.h"

namespace belfry::store {

inline constexpr std::string_view kGroupStateFile = "group-state";
inline constexpr std::string_view kGroupStateMagic = "belfry-group-state 1\n";

// Appends an entry to `file`. An empty message ends the file.
void AddGroupStateEntry(std::string_view message, std::string& file);

// Replaces the state of each consumer group in `store` with its state in `file`, and deletes the
// groups that `file` lacks. Returns DATA_LOSS if the file is corrupt.
Status RestoreGroupState(std::string_view file, TopicStore& store);

}  // namespace belfry::store
