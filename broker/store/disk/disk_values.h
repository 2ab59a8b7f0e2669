// SPDX-License-Identifier: Apache-2.0
//
// Changes and reads the key-value entries of a disk store, whether they are recent
// (recent_values.h) or in rows (value_rows.h). An entry is written in the same RocksDB batch as its
// message.
//
// Threads: ValueChanges and DiskValues are Confined to the writer; the functions may block on the
// disk. Errors: an unreadable row fails the change or the read with kStoreDamaged.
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
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/recent_values.h"
#include "broker/store/disk/value_rows.h"
#include "broker/store/entries/latest_values.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/topic/topic_map.h"

namespace belfry::store {

// Collects the changes that one write makes to entries. Only each key's last change is stored.
class ValueChanges {
 public:
  struct Key {
    enum class Place : uint8_t { kNowhere, kRecent, kRows, kDamaged };
    // Where the entry was before the write, and its value then.
    Place place = Place::kNowhere;
    LatestValues::Value before{};
    // The message of the last change, which may be a removal. Null if the key is unchanged.
    Ref<core::Record> message{};
    LatestValues::Value after{};
    bool has_value = false;
  };
  struct Topic {
    std::shared_ptr<RecentValues::Topic> recent{};
    TopicMap<Key*> keys{};
    // Owns the elements that `keys` points to, in message order.
    std::deque<Key> prepared{};
  };

  ValueChanges(RocksStore& store, RecentValues& recent) : store_(store), recent_(recent) {}

  // Looks up the keys of all these messages at once.
  Topic& Prepare(const Ref<DiskTopic>& log, std::span<const Ref<core::Record>> records);
  // Adds all changes to the batch. Call once, at the end of the write.
  void Write(rocksdb::WriteBatch& batch);
  // Returns the earliest expiry among the entries that this write has set.
  int64_t due_us() const { return due_us_; }

 private:
  void Write(const Topic& topic, rocksdb::WriteBatch& batch);

  RocksStore& store_;
  RecentValues& recent_;
  // A topic whose entries are dropped during the write appears twice.
  absl::node_hash_map<const RecentValues::Topic*, Topic> topics_;
  // Topics in the order of their first change, which makes the batch deterministic.
  std::vector<const Topic*> order_;
  int64_t due_us_ = std::numeric_limits<int64_t>::max();
};

// Implements LatestValues for one topic within one write.
class DiskValues final : public LatestValues {
 public:
  // `changes` must have been prepared for every message that this object will receive.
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
  // The key of the last Find. LatestValues touches no other key until the next Find.
  ValueChanges::Key* key_ = nullptr;
};

// Answers a read request that has `values` set.
core::ReadAnswer ReadValues(RocksStore& store, RecentValues& recent,
                            const core::ReadRequest& request, int64_t now_us,
                            core::MemoryBudget* budget);

// Calls `visit` for each entry from offset `from` on, including expired ones, until it returns
// false. `visit` must return false at the latest on the first call after it has received
// `bytes_max` bytes of messages. Returns false if the entries are corrupt.
bool ScanValues(RocksStore& store, RecentValues& recent, uint64_t topic, core::Offset from,
                size_t bytes_max, VisitValueRow visit);

// Returns true if the topic has ephemeral keys.
bool HasHeldValues(RocksStore& store, RecentValues& recent, uint64_t topic);
// Returns entries that have expired by `now_us`: up to `most` recent ones, and up to `most` in
// rows. No row may expire before `from_us`.
DueValues FindDue(RocksStore& store, RecentValues& recent, int64_t from_us, int64_t now_us,
                  size_t most);

}  // namespace belfry::store
