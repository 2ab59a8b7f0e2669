// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/row_eraser.h"

#include <memory>

namespace belfry::store {

std::optional<std::vector<std::string>> FewRowsIn(RocksStore& store,
                                                  rocksdb::ColumnFamilyHandle* family,
                                                  const std::string& from, const std::string& to) {
  constexpr size_t kFewRows = 1000;
  constexpr size_t kFewBytes = size_t{256} << 10;
  const rocksdb::Slice bound(to);
  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  options.iterate_upper_bound = &bound;
  options.max_skippable_internal_keys = 4 * kFewRows;
  const std::unique_ptr<rocksdb::Iterator> row(store.db().NewIterator(options, family));
  std::vector<std::string> keys;
  size_t bytes = 0;
  for (row->Seek(from); row->Valid(); row->Next()) {
    bytes += row->value().size();
    if (keys.size() == kFewRows || bytes > kFewBytes) return std::nullopt;
    keys.push_back(row->key().ToString());
  }
  if (!row->status().ok()) return std::nullopt;
  return keys;
}

void RowEraser::Erase(rocksdb::ColumnFamilyHandle* family, const std::string& from,
                      const std::string& to) {
  if (const auto keys = batch_was_empty_ ? FewRowsIn(store_, family, from, to) : std::nullopt) {
    for (const std::string& key : *keys) batch_.Delete(family, key);
  } else {
    batch_.DeleteRange(family, from, to);
  }
}

}  // namespace belfry::store
