// SPDX-License-Identifier: Apache-2.0
//
// Reads the raft logs of `replicas` format 1, which kept them in RocksDB, for their migration:
//
//     family batches   group:8 index:8          = term:8 data
//     family state     "ballot" group:8         = term:8 vote:8 commit:8      sealed
//                      "run" group:8 first:8    = term:8                      sealed
//
// Threads: functions without state. Errors: as Status; DATA_LOSS for damage.
#pragma once

#include <functional>

#include "broker/replicas/raft/raft_log.h"
#include "broker/store/rocks_store.h"
#include "common/status.h"

namespace belfry::replicas {

// Gives `take` the changes that build the same logs again, until one fails.
Status ReadRaftLogRows(store::RocksStore& store,
                       const std::function<Status(const RaftLog::Change&)>& take);
void DeleteRaftLogRows(store::RocksStore& store, rocksdb::WriteBatch& batch);
// Removes the tables of deleted rows, if there are any. No later write would.
Status FreeRaftLogRows(store::RocksStore& store);

}  // namespace belfry::replicas
