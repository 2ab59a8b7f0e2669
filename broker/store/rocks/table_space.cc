// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/table_space.h"

#include <rocksdb/convenience.h>
#include <rocksdb/experimental.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <limits>
#include <vector>

namespace belfry::store {
namespace {

using Tables = std::vector<rocksdb::SstFileMetaData>;

// Returns the total size of the tables that overlap [first, last]. `tables` must be in key order.
uint64_t BytesWithin(const Tables& tables, const std::string& first, const std::string& last) {
  auto table = std::partition_point(tables.begin(), tables.end(),
                                    [&](const auto& one) { return one.largestkey < first; });
  uint64_t bytes = 0;
  for (; table != tables.end() && table->smallestkey <= last; ++table) bytes += table->size;
  return bytes;
}

std::vector<rocksdb::Range> JoinAdjacent(const DeadRanges& ranges) {
  std::vector<rocksdb::Range> joined;
  for (const auto& [from, to] : ranges) {
    if (!joined.empty() && joined.back().limit == rocksdb::Slice(from)) {
      joined.back().limit = to;
    } else {
      joined.emplace_back(from, to);
    }
  }
  return joined;
}

}  // namespace

void DropTables(RocksStore& store, const DeadRanges& ranges) {
  if (ranges.empty()) return;
  const std::vector<rocksdb::Range> joined = JoinAdjacent(ranges);
  std::vector<rocksdb::RangePtr> whole;
  whole.reserve(joined.size());
  for (const rocksdb::Range& range : joined) whole.emplace_back(&range.start, &range.limit);
  rocksdb::DeleteFilesInRanges(&store.db(), store.batches(), whole.data(), whole.size(),
                               /*include_end=*/false)
      .PermitUncheckedError();
}

void SuggestMerges(RocksStore& store, const DeadRanges& ranges) {
  for (const rocksdb::Range& range : JoinAdjacent(ranges)) {
    rocksdb::experimental::SuggestCompactRange(&store.db(), store.batches(), &range.start,
                                               &range.limit)
        .PermitUncheckedError();
  }
}

bool MergeOne(RocksStore& store) {
  const uint64_t waiting = store.WaitingTables();
  store.MergeOldest();
  if (store.WaitingTables() < waiting) return true;
  // The oldest table did not fit together with the earlier tables that it overlaps. Merge the
  // cheapest table of level 1 into the level below instead, or failing that, try the deeper levels.
  rocksdb::ColumnFamilyMetaData family;
  store.db().GetColumnFamilyMetaData(store.batches(), &family);
  rocksdb::CompactionOptions options;
  // Use the column family's compression.
  options.compression = rocksdb::kDisableCompressionOption;
  options.output_file_size_limit = store.db().GetOptions(store.batches()).target_file_size_base;
  for (size_t level = 1; level + 1 < family.levels.size(); ++level) {
    const Tables& below = family.levels[level + 1].files;
    const rocksdb::SstFileMetaData* best = nullptr;
    uint64_t least = std::numeric_limits<uint64_t>::max();
    for (const rocksdb::SstFileMetaData& table : family.levels[level].files) {
      // If no table is waiting, merge only to reclaim the space of deleted rows.
      if (table.being_compacted || (waiting == 0 && table.num_deletions == 0)) continue;
      const uint64_t bytes = table.size + BytesWithin(below, table.smallestkey, table.largestkey);
      if (bytes >= least) continue;
      least = bytes;
      best = &table;
    }
    if (best != nullptr &&
        store.db()
            .CompactFiles(options, store.batches(), {best->name}, static_cast<int>(level) + 1)
            .ok()) {
      return true;
    }
  }
  return false;
}

}  // namespace belfry::store
