// SPDX-License-Identifier: Apache-2.0
//
// The values of a store on disk that have changed recently. Rows of its own make a value expensive
// to change (value_rows.h). So a value is first kept in memory, and in a journal on disk, in which
// all changes of one write share a row. The journal is bounded. When it is full, its oldest row is
// deleted, and the values that are still current there get rows of their own.
//
//     change ─▶ table in memory + journal ── not changed for a journal's length ─▶ rows
//                          ▲                                                        │
//                          └──────────────────── changed again ─────────────────────┘
//
// A value is in one of the two places, and those in rows have the lower offsets.
//
// Threads: the writer plans a write with Open, Drop, Record and Trim, and ends it with Apply. Only
// the writer changes tables, so it reads them without the lock. Other threads use Read and
// ForEachDue. Errors: a topic with a damaged journal row has no readable values.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/write_batch.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/disk_topic.h"
#include "broker/store/rocks_store.h"
#include "broker/store/store_format.h"
#include "broker/store/value_table.h"
#include "common/mutex.h"

namespace belfry::store {

class RecentValues {
 public:
  struct Topic {
    enum class State : uint8_t {
      // The table has all values of the topic.
      kComplete,
      // Others are in rows.
      kPartial,
      kDamaged,
      // The values were deleted.
      kDropped,
    };
    explicit Topic(Ref<DiskTopic> of)
        : log(std::move(of)), table(log->handle->name(), /*budget=*/nullptr) {}

    const Ref<DiskTopic> log;
    ValueTable table;
    State state = State::kPartial;
    size_t journal_rows = 0;
    // Under which it is in due_, if a value expires.
    int64_t due_us = std::numeric_limits<int64_t>::max();
  };
  struct Change {
    JournalEntry entry{};
    // A part of the message.
    std::string_view key{};
    bool removes = false;
  };
  using Snapshot = std::shared_ptr<rocksdb::ManagedSnapshot>;

  // `bytes_max`: of the journal. The tables take about as much memory.
  RecentValues(RocksStore& store, size_t bytes_max) : store_(store), bytes_max_(bytes_max) {}
  // Reads the journal, before anything else is called. Returns the topics for which it is damaged.
  std::vector<std::string> Load(const DiskTopics& topics);

  // Before the write changes a value of the topic.
  std::shared_ptr<Topic> Open(const Ref<DiskTopic>& log);
  // The write deletes all values of the topic. False: the journal has nothing of it.
  bool Drop(const Ref<DiskTopic>& log);
  // `changes`: in the order of their offsets.
  void Record(const std::shared_ptr<Topic>& topic, std::span<const Change> changes,
              rocksdb::WriteBatch& batch);
  // After all calls of Record. `is_changed`: whether this write changes the value of a key.
  void Trim(absl::FunctionRef<bool(const Topic&, std::string_view key)> is_changed,
            rocksdb::WriteBatch& batch);
  // The write is in the store. `commit` raises the heads, which readers see with the new values.
  void Apply(absl::FunctionRef<void()> commit);

  // Calls `read` under the lock, unless all values of the topic are in rows. Returns a snapshot of
  // the rows that matches the table; null if the table is complete.
  Snapshot Read(uint64_t topic, absl::FunctionRef<void(const Topic&)> read);
  // Calls `read` under the lock for the topics with expired values, while it returns true. Returns
  // when the first value of all expires.
  int64_t ForEachDue(int64_t now_us, absl::FunctionRef<bool(const Topic&)> read);
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  struct Row {
    std::shared_ptr<Topic> topic{};
    core::Offset first = 0;
    core::Offset end = 0;
    size_t bytes = 0;
  };
  struct PlannedRow {
    std::shared_ptr<Topic> topic{};
    std::vector<Change> changes{};
  };

  void Add(const std::shared_ptr<Topic>& topic, std::span<const Change> changes);
  // Sets the state of a topic after its table has changed, or forgets a topic without rows.
  void Update(Topic& topic) BELFRY_REQUIRES(mutex_);

  RocksStore& store_;
  const size_t bytes_max_;
  std::atomic<size_t> bytes_{0};

  // Of the writer. The oldest row first, but Load orders its rows by topic.
  std::deque<Row> journal_;
  // What Apply has to do.
  std::vector<std::shared_ptr<Topic>> opened_;
  std::vector<PlannedRow> planned_;
  size_t trimmed_ = 0;

  Mutex mutex_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<Topic>> topics_ BELFRY_GUARDED_BY(mutex_);
  // Those that are not damaged, by when their first value expires, and their id.
  std::map<std::pair<int64_t, uint64_t>, const Topic*> due_ BELFRY_GUARDED_BY(mutex_);
  // From Trim until Apply, the store may be ahead of the tables. Readers then get the rows as they
  // were before the write.
  Snapshot before_write_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
