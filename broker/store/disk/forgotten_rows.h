// SPDX-License-Identifier: Apache-2.0
//
// Stores what a disk store retains of the logs that it has forgotten (empty_logs.h): a small row
// for each name, and the cells of a summary (forgotten_logs.h). Readers see a row as an empty log.
// The topic's next log continues the row's epoch and offsets, so fencing tokens keep rising.
//
// Each row records the store's *era*, a number that changes when the store loses commits or the
// settings take topics off the disk. After that, a row may be older than its topic's last
// message. A row of another era, or of none, therefore stands for a new epoch, derived from the
// row's epoch and the current era.
//
// A row moves with its topic (moving_log.h). Like a moved log, it then names its former store, so
// that readers whose checkpoint is older than the move can tell whether they have missed anything.
//
// Threads: Thread-safe. All methods may block on the disk, except where noted. Ownership: the
// arguments of the constructor outlive the object.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/disk_writer.h"
#include "broker/store/log/forgotten_logs.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/mutex.h"
#include "common/topic/topic_map.h"

namespace belfry::store {

class ForgottenRows {
 public:
  // If more rows than this have a filter's prefix, a listing returns the summary instead.
  static constexpr size_t kScannedMax = 10'000;

  // `face` is the MessageLog to which the topics' handles refer.
  ForgottenRows(RocksStore& store, uint64_t store_id, DiskTopics& topics, core::MessageLog& face);

  const TopicStore::LossMarks& loss_marks() const { return marks_; }
  // Implement TopicStore::List and TopicStore::ListPage.
  TopicStore::Listed List(FilterView filter, std::optional<uint64_t> after,
                          const SettingsFor& settings);
  TopicStore::Listed ListPage(FilterView filter, const core::ReplayCatalog::Page& page);

  // Replaces the log with its row. Returns false if the log is no longer idle. Call on the writer's
  // thread, and call OnWritten once the batch is readable.
  bool Forget(rocksdb::WriteBatch& batch, const DiskTopic& topic);
  // Makes a new log continue its forgotten predecessor, if any, and deletes that row. Call on the
  // writer's thread, before the new log's first row is written.
  void Revive(rocksdb::WriteBatch& batch, DiskTopic& topic, const core::TopicSettings& settings);
  // Removes the topic's log from the table, if it has one, and hides its row. The caller must then
  // call Erase and OnWritten. Does not block.
  Ref<DiskTopic> Delete(std::string_view name);
  void Erase(rocksdb::WriteBatch& batch, std::string_view name);
  void OnWritten(std::string_view name);
  // Implements TopicStore::FollowPlacement. `era` is a random number that becomes the new era if
  // one is needed. Does not block.
  void FollowPlacement(DiskWriter& writer, const TopicStore::Placement& placement, uint64_t era);

  void EndEra(DiskWriter& writer, uint64_t era);

  // ---- moves

  bool any() const { return summary_.LastOf({FilterKind::kWildcard, ">"}).last.commit != 0; }
  // Implements TopicStore::ExportForgotten, by calling `add` until it returns false. Finds only the
  // rows that are written.
  using Add = absl::FunctionRef<bool(std::string_view key, std::string_view value)>;
  rocksdb::Status Export(const ForgottenSearch& search, std::string& after, Add add) const;
  struct Row {
    core::Position head{};
    core::Offset begin = 0;
    core::Removed removed{};
    // Zero means that the row belongs to no era.
    uint64_t era = 0;
    // The store from which the row has moved here, if any. `removed.last.commit` is then a sequence
    // of that store, and `removed.since` the commit of the arrival.
    uint64_t from = 0;
  };
  static std::optional<Row> Decode(std::string_view key, std::string_view value);
  // Stores an exported row, unless there is one of a later message. Call on the writer's thread.
  void Import(rocksdb::WriteBatch& batch, std::string_view name, Row row,
              const core::TopicSettings& settings);

 private:
  // A change to a row that is not yet readable from disk.
  struct Unwritten {
    // Empty if the row is being deleted.
    std::optional<Row> row{};
    size_t writes = 0;
  };

  static std::string Encode(std::string_view key, const Row& row);
  void Put(rocksdb::WriteBatch& batch, std::string_view name, const Row& row);
  void Summarize(rocksdb::WriteBatch& batch, std::string_view name,
                 const ForgottenLogs::Cell& lost);
  // Returns the row with the epoch that it stands for now.
  Row Current(Row row, const core::TopicSettings& settings) const;
  // Returns nullopt if the topic has no readable row.
  std::optional<Row> Read(std::string_view name) const;
  uint64_t EraOf(const core::TopicSettings& settings) const BELFRY_REQUIRES(mutex_);
  void Describe(const core::ReplayTopic& log, const Row& row,
                const core::TopicSettings& settings) const;
  // Makes a pending log continue its row, if there is one, and clears ReplayTopic::pending.
  void Resolve(const core::ReplayTopic& log, const core::TopicSettings& settings);
  Ref<const core::ReplayTopic> HandleOf(std::string_view name, const Row& row,
                                        const core::TopicSettings& settings) const;
  // Adds the matching rows that lost a message after commit `after`. Returns false if there are too
  // many rows, or some cannot be read.
  static bool Scan(rocksdb::Iterator& at, FilterView filter, uint64_t after, TopicMap<Row>& rows);

  RocksStore& store_;
  const uint64_t store_id_;
  DiskTopics& topics_;
  core::MessageLog& face_;
  const TopicStore::LossMarks marks_;
  ForgottenLogs summary_;

  // Held while a pending log is resolved. Acquired before mutex_.
  Mutex resolving_;
  // Held while a log leaves the table, so that a listing finds either the log or its row. Acquired
  // before the table's lock.
  mutable Mutex mutex_;
  TopicMap<Unwritten> unwritten_ BELFRY_GUARDED_BY(mutex_);
  uint64_t era_ BELFRY_GUARDED_BY(mutex_);
  // The digests of the last TopicStore::Placement.
  uint64_t placement_ BELFRY_GUARDED_BY(mutex_);
  uint64_t on_disk_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
