// SPDX-License-Identifier: Apache-2.0
//
// Looks at RocksDB's table files before RocksDB does. It checks all that it reads by checksums but
// one block: that of a table's properties it takes apart first, and Debian's build ends the process
// if the block's last word is damaged. So this looks at that word.
//
//     … | properties … 1 | checksum | metaindex … | checksum | footer: …, where metaindex is, …,
//     magic |
//                      ▲ how many restarts, a little-endian 32-bit number: always one
//
// Threads: a function without state; it blocks on the disk. Errors: DATA_LOSS with the file's name.
// Files that are not whole are left to RocksDB, which may have been about to write them. Source of
// the format: RocksDB 7.8, table/format.cc and table/block_based/block_based_table_builder.cc.
#pragma once

#include <string>

#include "common/status.h"

namespace belfry::store {

// Of all tables in the folder.
Status CheckTables(const std::string& folder);

}  // namespace belfry::store
