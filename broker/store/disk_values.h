// SPDX-License-Identifier: Apache-2.0
//
// Values of keys on disk: rows beside the log, written in the same batch as the message.
//
//     place  key ──▶ offset          to look one up
//     value  offset ──▶ message      to read all, in the order in which they were published
//     due    time ──▶ key            of those that expire, or are held (LatestValues::kHeld)
//
// Threads: DiskValues is the writer's; the functions may block on the disk. Errors: rows that
// cannot be read refuse the change, or the read, with kStoreDamaged.
#pragma once

#include <absl/container/btree_map.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/disk_topic.h"
#include "broker/store/latest_values.h"
#include "broker/store/rocks_store.h"

namespace belfry::store {

// What a group of changes makes of values. Of each key only the last value gets to the store, and
// the rows are written in their order, which RocksDB takes much faster.
class ValueChanges {
 public:
  struct Known {
    // In the store, and with the changes.
    std::optional<LatestValues::Value> stored{};
    std::optional<LatestValues::Value> now{};
    // Of a value that the group has set.
    Ref<core::Record> message{};
    uint64_t topic = 0;
  };

  explicit ValueChanges(RocksStore& store) : store_(store) {}

  // Null: it cannot be read.
  Known* Find(uint64_t topic, std::string_view key);
  // Reads what is known of all these keys at once.
  void Prefetch(uint64_t topic, const std::vector<Ref<core::Record>>& records);
  // Writes what has changed since the last time.
  void Write(rocksdb::WriteBatch& batch);
  // When the first value expires that was set.
  int64_t due_us() const { return due_us_; }

 private:
  RocksStore& store_;
  // By PlaceKey.
  absl::btree_map<std::string, Known> known_;
  int64_t due_us_ = std::numeric_limits<int64_t>::max();
};

class DiskValues final : public LatestValues {
 public:
  DiskValues(RocksStore& store, DiskTopic& topic, uint64_t keys_max, int64_t now_us,
             ValueChanges& changes, HolderWatch* holders)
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
  void Remove(std::string_view key) override;
  int64_t NextLeaseNumber() override;

  const int64_t wall_us_;
  RocksStore& store_;
  DiskTopic& topic_;
  ValueChanges& changes_;
};

// Writes a value that another store had.
void PutValue(RocksStore& store, rocksdb::WriteBatch& batch, uint64_t topic, core::Offset offset,
              int64_t expires_us, std::string_view message);
bool HasHeldValues(RocksStore& store, uint64_t topic);
// All values of a topic go.
void DropValues(RocksStore& store, uint64_t topic, rocksdb::WriteBatch& batch);

// For a request with `values`.
core::ReadAnswer ReadValues(RocksStore& store, const core::ReadRequest& request, uint64_t topic,
                            int64_t now_us, core::MemoryBudget* budget);

// Values that expire at `now_us` or before, the first `most` of them.
struct DueValue {
  uint64_t topic = 0;
  core::Offset offset = 0;
  std::string key{};
  // Its row, which is left if its value is gone.
  std::string row{};
};
struct DueValues {
  std::vector<DueValue> values{};
  // When to look again.
  int64_t next_us = std::numeric_limits<int64_t>::max();
};
DueValues FindDue(RocksStore& store, int64_t now_us, size_t most);

}  // namespace belfry::store
