// SPDX-License-Identifier: Apache-2.0
//
// What a store on disk keeps of the logs that it has forgotten (empty_logs.h): the cells of its
// summary, and for each name a small row. The next log of that name goes on from the row, in a new
// epoch, so that its offsets and fencing tokens are higher than all before.
//
// Threads: Confined to the writer, but for LoadForgotten. The functions may block on the disk.
#pragma once

#include "broker/store/disk_topic.h"
#include "broker/store/forgotten_logs.h"
#include "broker/store/rocks_store.h"

namespace belfry::store {

void LoadForgotten(RocksStore& store, ForgottenLogs& summary);
void PutForgotten(RocksStore& store, rocksdb::WriteBatch& batch, const DiskTopic& topic,
                  ForgottenLogs& summary);
// Before the first row of a new log is written.
void ContinueForgotten(RocksStore& store, rocksdb::WriteBatch& batch, DiskTopic& topic);

}  // namespace belfry::store
