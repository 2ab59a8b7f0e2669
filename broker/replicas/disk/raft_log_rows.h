// SPDX-License-Identifier: Apache-2.0
//
// Reads the raft logs of `replicas` format 1, which kept them in RocksDB, for their migration:
//
//     family batches   group:8 index:8          = term:8 data
//     family state     "ballot" group:8         = term:8 vote:8 commit:8      sealed
//                      "run" group:8 first:8    = term:8                      sealed
//
// Threads: Thread-safe; the functions have no state. Errors: a Status; DATA_LOSS for corruption.
#pragma once

#include <functional>

#include "broker/replicas/raft/raft_log.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/status.h"

namespace belfry::replicas {

// Passes `take` the changes that rebuild the logs, and stops at the first error.
Status ReadRaftLogRows(store::RocksStore& store,
                       const std::function<Status(const RaftLog::Change&)>& take);
void DeleteRaftLogRows(store::RocksStore& store, rocksdb::WriteBatch& batch);
// Deletes any table files that still hold deleted rows. No later write would compact them away.
Status FreeRaftLogRows(store::RocksStore& store);

}  // namespace belfry::replicas
