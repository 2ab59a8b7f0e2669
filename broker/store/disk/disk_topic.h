// SPDX-License-Identifier: Apache-2.0
//
// What the log on disk keeps in memory of one topic. Small: there may be a hundred thousand.
//
// Threads: each part says whose it is. Ownership: counted.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/replay/replay_topic.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/entries/value_sizes.h"
#include "broker/store/log/due_topics.h"
#include "broker/store/log/topic_table.h"
#include "broker/store/rocks/store_format.h"
#include "common/mutex.h"
#include "common/ref_counted.h"

namespace belfry::store {

class ForgottenRows;
class HolderWatch;

struct DiskTopic final : RefCounted {
  DiskTopic(Ref<const core::ReplayTopic> the_handle, core::Durability the_durability,
            std::span<const PastEpoch> past)
      : handle(std::move(the_handle)), durability(the_durability) {
    handle->SetPast(past);
  }

  uint64_t id() const { return handle->id(); }
  // In which epoch the batch with this base was written.
  core::Epoch EpochOf(core::Offset base) const {
    for (const PastEpoch& earlier : handle->past()) {
      if (base < earlier.end) return earlier.epoch;
    }
    return handle->epoch();
  }

  // By the retention clock.
  int64_t StoredAt(const BatchHead& batch, const StorageTimes& times) const {
    return batch.base < handle->moved().end ? batch.time_unix_us - moved_ahead_us
                                            : times.StoredAt(batch.commit, batch.time_unix_us);
  }

  void UpdateBytes() const {
    handle->SetBytes(bytes_committed.load(std::memory_order_relaxed) -
                     floor_bytes.load(std::memory_order_relaxed));
  }

  // Immutable.
  const Ref<const core::ReplayTopic> handle;

  // Of the writer: where the next batch goes, ahead of handle->head() while a group is written; and
  // whether the topic's row is on its way to the disk.
  EndRow end{};
  bool written = false;
  // A publish has made it, so it may continue a forgotten log of its name. Null: it does not.
  ForgottenRows* rows = nullptr;
  // Nothing is appended any more: another store takes the log over (moving_log.h).
  bool sealed = false;
  // As the topic's row on the disk says, after which recovery judges it: not yet what the settings
  // say while a change of them is on its way.
  core::Durability durability;

  // Of a log that moved here: how far the times that its batches had before are ahead of the
  // retention clock. Set before it is served.
  int64_t moved_ahead_us = 0;
  // While the log is being imported: MovingPlace::copied_keys. Confined to the importing thread.
  std::unique_ptr<std::string> copied_keys;

  // Of ChangedTopics.
  bool changed = false;

  // Bytes of the topic up to handle->head(), and before the batch in which the floor stands.
  std::atomic<uint64_t> bytes_committed{0};
  std::atomic<uint64_t> floor_bytes{0};
  ValueSizes value_sizes;

  // Of the keeper: whether it has looked for what was removed before the start; up to here batches
  // were removed from the disk; when the batch with the floor was written, 0 until that is looked
  // up; and when the topic is to be looked at. Both by the retention clock.
  bool recalled = false;
  bool is_listed_empty = false;
  core::Offset purged = 0;
  uint64_t purged_bytes = 0;
  int64_t oldest_us = 0;
  int64_t due = DueTopics<DiskTopic>::kNever;
};

using DiskTopics = TopicTable<DiskTopic>;

// What the keeper has to look at: topics in which something was stored, or whose settings changed,
// and values that expire.
class ChangedTopics {
 public:
  explicit ChangedTopics(HolderWatch* holders = nullptr) : holders_(holders) {}
  // Null: nobody removes held values.
  HolderWatch* holders() const { return holders_; }

  void Add(const Ref<DiskTopic>& topic) {
    MutexLock lock(mutex_);
    if (std::exchange(topic->changed, true)) return;
    topics_.push_back(topic);
  }
  // Each once, in their order; what changes from now on is there the next time.
  std::vector<Ref<DiskTopic>> Take() {
    MutexLock lock(mutex_);
    for (const Ref<DiskTopic>& topic : topics_) topic->changed = false;
    return std::exchange(topics_, {});
  }

  // The topic may have more or fewer values now.
  void CountValues(DiskTopic& topic) {
    values_ += topic.end.values - topic.handle->values();
    topic.handle->SetValues(topic.end.values);
    topic.value_sizes.Count(topic.end.values);
    topic.handle->SetValueBytes(topic.end.values == 0 ? 0 : topic.value_sizes.bytes());
  }
  // Of all topics.
  uint64_t values() const { return values_; }

  // A value of some topic expires then, µs since the Unix epoch.
  void Expire(int64_t at_us) {
    if (at_us == kNever) return;
    MutexLock lock(mutex_);
    expires_us_ = std::min(expires_us_, at_us);
  }
  // The earliest of those times, if it has come. Who looks says when the next value expires.
  std::optional<int64_t> TakeExpired(int64_t now_us) {
    MutexLock lock(mutex_);
    if (expires_us_ > now_us) return std::nullopt;
    return std::exchange(expires_us_, kNever);
  }

 private:
  static constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

  HolderWatch* const holders_;
  std::atomic<uint64_t> values_{0};
  Mutex mutex_;
  std::vector<Ref<DiskTopic>> topics_ BELFRY_GUARDED_BY(mutex_);
  // 0: that is not known yet.
  int64_t expires_us_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::store
