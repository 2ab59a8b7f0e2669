// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_reclaimer.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "broker/store/rocks/store_format.h"

namespace belfry::replicas {
namespace {

using store::BatchKey;

constexpr uint64_t kAfterAllTopics = std::numeric_limits<uint64_t>::max();
// A search reads each topic's row, so the pause after it grows with their number.
constexpr Duration kSearchPause = std::chrono::seconds(2);
constexpr Duration kSearchPausePerTopic = std::chrono::milliseconds(5);
constexpr int kHurryWhenFull = 10;
constexpr int kReclaimRounds = 16;
constexpr int kMergesPerRound = 8;

std::unique_ptr<rocksdb::Iterator> UncachedRows(store::RocksStore& store,
                                                rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ReadOptions options = store::CheckedReads();
  options.fill_cache = false;
  return std::unique_ptr<rocksdb::Iterator>(store.db().NewIterator(options, family));
}

}  // namespace

void ReplicaReclaimer::Step(const Situation& situation) {
  const bool disk_has_changed = std::exchange(was_full_, situation.is_full) != situation.is_full;
  const rocksdb::SequenceNumber sequence = store_.db().GetLatestSequenceNumber();
  const bool is_idle = sequence == sequence_ && rounds_left_ == 0;
  if (!disk_has_changed && (is_idle || situation.now < due_)) return;
  sequence_ = sequence;
  store_.merges().Refresh(store_.db());

  const int hurry = situation.is_full ? kHurryWhenFull : 1;
  const uint64_t worth_bytes = situation.worth_bytes / hurry;
  const Findings found = Find(worth_bytes);
  due_ = situation.now +
         (kSearchPause + kSearchPausePerTopic * static_cast<int64_t>(found.topics)) / hurry;
  const auto [fewer, more] = std::minmax({found.dead_bytes, dead_bytes_});
  if (disk_has_changed || more - fewer >= worth_bytes) {
    dead_bytes_ = found.dead_bytes;
    rounds_left_ = kReclaimRounds;
  }
  if (found.dead_bytes < worth_bytes) {
    dead_bytes_ = 0;
    rounds_left_ = 0;
  }
  const bool can_flush = situation.free_bytes > 2 * store_.BytesInMemory();
  if (rounds_left_ == 0 || !can_flush) return;
  --rounds_left_;
  Free(found, situation);
}

void ReplicaReclaimer::Free(const Findings& found, const Situation& situation) {
  const bool is_mostly_dead = 2 * found.dead_bytes >= BytesOf({.topic = kAfterAllTopics});
  if (found.large.empty() && !is_mostly_dead && !situation.is_full) return;
  if (!store_.Flush().ok()) return;
  store::DeadRanges ranges = Drop(found.large);
  if (situation.is_full) {
    for (int i = 0; i < kMergesPerRound && store::MergeOne(store_); ++i) {
      rounds_left_ = kReclaimRounds;
    }
    return;
  }
  // RocksDB ignores suggestions for the deepest level that has tables, even if that is level 0.
  rocksdb::ColumnFamilyMetaData tables;
  store_.db().GetColumnFamilyMetaData(store_.batches(), &tables);
  if (tables.levels.front().files.size() == tables.file_count) store_.MergeOldest();
  if (is_mostly_dead) ranges = {{BatchKey(0, 0), BatchKey(kAfterAllTopics, 0)}};
  store::SuggestMerges(store_, ranges);
}

std::optional<ReplicaReclaimer::Dead> ReplicaReclaimer::DeadBefore(uint64_t first,
                                                                   const rocksdb::Iterator& row) {
  if (!row.status().ok()) return std::nullopt;
  const auto id = row.Valid() ? store::DecodeTopicKey(store::ViewOf(row.key())) : std::nullopt;
  if (!id) return Dead{first, kAfterAllTopics};
  const auto topic = store::DecodeTopic(store::ViewOf(row.key()), store::ViewOf(row.value()));
  return Dead{first, *id, topic ? topic->floor : 0};
}

uint64_t ReplicaReclaimer::BytesOf(const Dead& dead) {
  if (dead.empty()) return 0;
  const std::string from = BatchKey(dead.first, 0);
  const std::string to = BatchKey(dead.topic, dead.floor);
  const rocksdb::Range range(from, to);
  uint64_t bytes = 0;
  const rocksdb::SizeApproximationOptions options;
  return store_.db().GetApproximateSizes(options, store_.batches(), &range, 1, &bytes).ok() ? bytes
                                                                                            : 0;
}

void ReplicaReclaimer::KeepBatchAtFloor(Dead& dead) {
  if (dead.floor == 0) return;
  const auto batch = UncachedRows(store_, store_.batches());
  batch->SeekForPrev(BatchKey(dead.topic, dead.floor));
  uint64_t topic = 0;
  core::Offset base = 0;
  if (!batch->status().ok()) {
    dead.floor = 0;
  } else if (batch->Valid() && store::DecodeBatchKey(store::ViewOf(batch->key()), &topic, &base) &&
             topic == dead.topic) {
    dead.floor = base;
  }
}

ReplicaReclaimer::Findings ReplicaReclaimer::Find(uint64_t worth_bytes) {
  Findings found;
  const auto row = UncachedRows(store_, store_.topics());
  row->Seek(store::TopicKey(0));
  for (uint64_t first = 0;; row->Next(), ++found.topics) {
    std::optional<Dead> dead = DeadBefore(first, *row);
    if (!dead) return found;
    uint64_t bytes = BytesOf(*dead);
    if (bytes >= worth_bytes) {
      KeepBatchAtFloor(*dead);
      bytes = BytesOf(*dead);
    }
    if (bytes >= worth_bytes && !dead->empty()) found.large.push_back(*dead);
    found.dead_bytes += bytes;
    if (dead->topic == kAfterAllTopics) return found;
    first = dead->topic + 1;
  }
}

store::DeadRanges ReplicaReclaimer::Drop(const std::vector<Dead>& ranges) {
  // Keeps the tables' files until Apply runs again, because deleting them can take seconds.
  const auto pin = UncachedRows(store_, store_.batches());
  const MutexLock paused(applying_);
  const auto row = UncachedRows(store_, store_.topics());
  store::DeadRanges still_dead;
  for (const Dead& dead : ranges) {
    row->Seek(store::TopicKey(dead.first));
    const std::optional<Dead> now = DeadBefore(dead.first, *row);
    if (!now || now->topic != dead.topic || now->floor < dead.floor) continue;
    still_dead[BatchKey(dead.first, 0)] = BatchKey(dead.topic, dead.floor);
  }
  store::DropTables(store_, still_dead);
  return still_dead;
}

}  // namespace belfry::replicas
