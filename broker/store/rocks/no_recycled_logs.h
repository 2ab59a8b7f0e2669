// SPDX-License-Identifier: Apache-2.0
//
// Keeps RocksDB from mistaking corruption in a write-ahead log or manifest for a record of a
// recycled log. Belfry recycles no logs, so a header with such a type is garbage. RocksDB 7.8 would
// end the log there without an error, and 9.4 and later would reread the header forever. This Env
// presents an unknown type instead, so that RocksDB reports the corruption. The file is not
// modified.
//
// Threads: Thread-safe. Ownership: `target` outlives the Env, which outlives the database. Source
// of the format: RocksDB 9.10, db/log_format.h and db/log_reader.cc (ReadPhysicalRecord).
#pragma once

#include <rocksdb/env.h>

#include <memory>

namespace belfry::store {

std::unique_ptr<rocksdb::Env> WithoutRecycledLogs(rocksdb::Env* target);

}  // namespace belfry::store
