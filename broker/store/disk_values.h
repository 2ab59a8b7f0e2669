// SPDX-License-Identifier: Apache-2.0
//
// Values of keys on disk, written in the same batch as their messages. This file changes and reads
// them wherever they are: among the recent ones (recent_values.h) or in rows (value_rows.h).
//
// Threads: ValueChanges and DiskValues are the writer's; the functions may block on the disk.
// Errors: rows that cannot be read refuse the change, or the read, with kStoreDamaged.
#pragma once

#include <absl/container/node_hash_map.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/disk_topic.h"
#include "broker/store/latest_values.h"
#include "broker/store/recent_values.h"
#include "broker/store/rocks_store.h"
#include "broker/store/value_rows.h"
#include "common/topic/topic_map.h"

namespace belfry::store {

// What one write makes of values. Only the last change of each key gets to the store.
class ValueChanges {
 public:
  struct Key {
    enum class Place : uint8_t { kNowhere, kRecent, kRows, kDamaged };
    // Before the write.
    Place place = Place::kNowhere;
    LatestValues::Value before{};
    // The last change, which may be a removal. Null: the write has not changed the key.
    Ref<core::Record> message{};
    LatestValues::Value after{};
    bool has_value = false;
  };
  struct Topic {
    std::shared_ptr<RecentValues::Topic> recent{};
    TopicMap<Key*> keys{};
    // What `keys` points to, in the order of the messages.
    std::deque<Key> prepared{};
  };

  ValueChanges(RocksStore& store, RecentValues& recent) : store_(store), recent_(recent) {}

  // Looks up the keys of all these messages at once.
  Topic& Prepare(const Ref<DiskTopic>& log, std::span<const Ref<core::Record>> records);
  // Once, at the end of the write.
  void Write(rocksdb::WriteBatch& batch);
  // When the first value expires that was set.
  int64_t due_us() const { return due_us_; }

 private:
  void Write(const Topic& topic, rocksdb::WriteBatch& batch);

  RocksStore& store_;
  RecentValues& recent_;
  // A topic whose values are dropped during the write has a second entry.
  absl::node_hash_map<const RecentValues::Topic*, Topic> topics_;
  // In the order of their first change, so that the same work gives the same batch.
  std::vector<const Topic*> order_;
  int64_t due_us_ = std::numeric_limits<int64_t>::max();
};

class DiskValues final : public LatestValues {
 public:
  // `changes`: prepared for all messages that it gets.
  DiskValues(RocksStore& store, DiskTopic& topic, uint64_t keys_max, int64_t now_us,
             ValueChanges::Topic& changes, HolderWatch* holders)
      : LatestValues(topic.handle, keys_max, now_us, holders),
        wall_us_(now_us),
        store_(store),
        topic_(topic),
        changes_(changes) {}

 private:
  uint64_t count() const override { return topic_.end.values; }
  std::optional<Value> Find(std::string_view key) override;
  std::optional<std::string> MessageOf(std::string_view key, const Value& value) override;
  std::optional<std::string> MessageAt(core::Offset offset) override;
  void Set(const Value& value, const Ref<core::Record>& message) override;
  void Remove(core::Offset offset, const Ref<core::Record>& message) override;
  int64_t NextLeaseNumber() override;

  const int64_t wall_us_;
  RocksStore& store_;
  DiskTopic& topic_;
  ValueChanges::Topic& changes_;
  // Of the last Find. LatestValues asks about no other key until the next one.
  ValueChanges::Key* key_ = nullptr;
};

// For a request with `values`.
core::ReadAnswer ReadValues(RocksStore& store, RecentValues& recent,
                            const core::ReadRequest& request, int64_t now_us,
                            core::MemoryBudget* budget);

// Calls `visit` with the values from an offset on, expired ones included, until it returns false.
// It must do so by the time it has had `bytes_max` of messages and is called again. False: the
// values are damaged.
bool ScanValues(RocksStore& store, RecentValues& recent, uint64_t topic, core::Offset from,
                size_t bytes_max, VisitValueRow visit);

bool HasHeldValues(RocksStore& store, RecentValues& recent, uint64_t topic);
// Values that expire at `now_us` or before: up to `most` recent ones, and as many in rows. No
// row expires before `from_us`.
DueValues FindDue(RocksStore& store, RecentValues& recent, int64_t from_us, int64_t now_us,
                  size_t most);

}  // namespace belfry::store
