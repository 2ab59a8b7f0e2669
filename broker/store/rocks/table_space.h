// SPDX-License-Identifier: Apache-2.0
//
// Frees the disk space of deleted batches sooner than RocksDB's own compactions (*merges*) would.
//
// Threads: functions that block on the disk. Errors: RocksDB logs them; they do not affect reads.
#pragma once

#include <map>
#include <string>

#include "broker/store/rocks/rocks_store.h"

namespace belfry::store {

// Ranges of batches whose deletion is durable. Maps each range's first key to its exclusive end.
using DeadRanges = std::map<std::string, std::string>;

// Deletes the tables that lie wholly within a range, except those of level 0. Needs no free space.
void DropTables(RocksStore& store, const DeadRanges& ranges);
// Makes RocksDB merge the tables that overlap a range, in the background.
void SuggestMerges(RocksStore& store, const DeadRanges& ranges);
// Runs one small merge, for a disk that has no room for RocksDB's large ones. Returns false if none
// fits, or none is needed.
bool MergeOne(RocksStore& store);

}  // namespace belfry::store
