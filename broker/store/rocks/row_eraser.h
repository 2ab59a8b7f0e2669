// SPDX-License-Identifier: Apache-2.0
//
// Deletes ranges of rows. After each range deletion, the next read makes RocksDB sort all range
// deletions in memory again, so a small range is deleted row by row instead.
//
// Threads: Confined. Calls may block on the disk.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/store/rocks/rocks_store.h"

namespace belfry::store {

// Returns the keys in [from, to), or nullopt if they are too many to delete singly or unreadable.
std::optional<std::vector<std::string>> FewRowsIn(RocksStore& store,
                                                  rocksdb::ColumnFamilyHandle* family,
                                                  const std::string& from, const std::string& to);

class RowEraser {
 public:
  // If `batch` is not empty, Erase always deletes whole ranges, because rows in the batch cannot be
  // looked up.
  RowEraser(RocksStore& store, rocksdb::WriteBatch& batch)
      : store_(store), batch_(batch), batch_was_empty_(batch.Count() == 0) {}

  RocksStore& store() const { return store_; }
  rocksdb::WriteBatch& batch() const { return batch_; }
  void Erase(rocksdb::ColumnFamilyHandle* family, const std::string& from, const std::string& to);

 private:
  RocksStore& store_;
  rocksdb::WriteBatch& batch_;
  const bool batch_was_empty_;
};

}  // namespace belfry::store
