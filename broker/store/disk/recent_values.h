// SPDX-License-Identifier: Apache-2.0
//
// The recently changed key-value entries of a disk store. An entry with its own RocksDB rows is
// expensive to change (value_rows.h). A changed entry therefore lives in memory, backed by a
// journal on disk in which a topic's changes of one write share a row. The journal is bounded. When
// it is full, its oldest row is deleted, and the entries still current there get their own rows.
//
//     change ─▶ table in memory + journal ── not changed for a journal's length ─▶ rows
//                          ▲                                                        │
//                          └──────────────────── changed again ─────────────────────┘
//
// Each entry is in exactly one of the two places, and those in rows have the lower offsets.
//
// Threads: the writer plans a write with Open, Drop, Record and Trim, and ends it with Apply. Only
// the writer changes tables, so it reads them without the lock. Other threads use Read and
// ForEachDue. Errors: if a journal row is corrupt, none of its topic's entries can be read.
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

#include "broker/store/disk/disk_topic.h"
#include "broker/store/entries/value_table.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"
#include "common/mutex.h"

namespace belfry::store {

class RecentValues {
 public:
  struct Topic {
    enum class State : uint8_t {
      // The table has all entries of the topic.
      kComplete,
      // Some entries are in rows.
      kPartial,
      kDamaged,
      // The entries were deleted.
      kDropped,
    };
    explicit Topic(Ref<DiskTopic> of)
        : log(std::move(of)), table(log->handle->name(), /*budget=*/nullptr) {}

    const Ref<DiskTopic> log;
    ValueTable table;
    State state = State::kPartial;
    size_t journal_rows = 0;
    // The topic's key in due_, if any of its entries expires.
    int64_t due_us = std::numeric_limits<int64_t>::max();
  };
  struct Change {
    JournalEntry entry{};
    // Points into the entry's message.
    std::string_view key{};
    bool removes = false;
  };
  using Snapshot = std::shared_ptr<rocksdb::ManagedSnapshot>;

  // `bytes_max` limits the journal. The tables take about as much memory.
  RecentValues(RocksStore& store, size_t bytes_max) : store_(store), bytes_max_(bytes_max) {}
  // Reads the journal; call this first. Returns the topics whose journal rows are corrupt.
  std::vector<std::string> Load(const DiskTopics& topics);

  // Returns the topic's state. Call before the write changes any of its entries.
  std::shared_ptr<Topic> Open(const Ref<DiskTopic>& log);
  // Records that the write deletes all entries of the topic. Returns false if the journal has none.
  bool Drop(const Ref<DiskTopic>& log);
  // Adds journal rows to the batch. `changes` must be in offset order.
  void Record(const std::shared_ptr<Topic>& topic, std::span<const Change> changes,
              rocksdb::WriteBatch& batch);
  // Deletes the oldest journal rows if they are obsolete or the journal is full. Call after all
  // calls of Record. `is_changed` says whether this write changes a key.
  void Trim(absl::FunctionRef<bool(const Topic&, std::string_view key)> is_changed,
            rocksdb::WriteBatch& batch);
  // Updates the tables once the write is in the store. `commit` raises the logs' heads under the
  // same lock, so that readers see the new heads and entries together.
  void Apply(absl::FunctionRef<void()> commit);

  // Calls `read` under the lock, unless all entries of the topic are in rows. Returns a RocksDB
  // snapshot that is consistent with the table, or null if the table is complete.
  Snapshot Read(uint64_t topic, absl::FunctionRef<void(const Topic&)> read);
  // Calls `read` under the lock for each topic with expired entries, until it returns false.
  // Returns the earliest expiry of any entry.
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
  // Updates a topic's state after its table has changed, and forgets a topic without journal rows.
  void Update(Topic& topic) BELFRY_REQUIRES(mutex_);

  RocksStore& store_;
  const size_t bytes_max_;
  std::atomic<size_t> bytes_{0};

  // Journal rows, oldest first, except that Load orders its rows by topic. Only the writer uses
  // this.
  std::deque<Row> journal_;
  // The planned write, which Apply carries out in memory.
  std::vector<std::shared_ptr<Topic>> opened_;
  std::vector<PlannedRow> planned_;
  size_t trimmed_ = 0;

  Mutex mutex_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<Topic>> topics_ BELFRY_GUARDED_BY(mutex_);
  // Intact topics with expiring entries, by earliest expiry and topic id.
  std::map<std::pair<int64_t, uint64_t>, const Topic*> due_ BELFRY_GUARDED_BY(mutex_);
  // From Trim until Apply, the store may be ahead of the tables. Readers then get the rows as they
  // were before the write.
  Snapshot before_write_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
