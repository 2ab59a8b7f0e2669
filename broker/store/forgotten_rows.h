// SPDX-License-Identifier: Apache-2.0
//
// What a store on disk keeps of the logs that it has forgotten (empty_logs.h): a small row for each
// name, and the cells of a summary. To readers a row is an empty log, and the topic's next log
// continues its epoch and offsets, so fencing tokens keep rising.
//
// A row has the store's era, which changes when the store loses commits or the settings move topics
// out of it. Then the row may be older than the topic's last message. So a row of another era, or
// of none, stands for a new epoch, which is derived from the row's epoch and the present era.
//
// Threads: Thread-safe. All methods may block on the disk, except where noted. Ownership: the
// arguments of the constructor outlive the object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/disk_topic.h"
#include "broker/store/disk_writer.h"
#include "broker/store/forgotten_logs.h"
#include "broker/store/rocks_store.h"
#include "broker/store/topic_store.h"
#include "common/mutex.h"
#include "common/topic/topic_map.h"

namespace belfry::store {

class ForgottenRows {
 public:
  // Beyond so many rows with a filter's prefix, a listing has the summary instead.
  static constexpr size_t kScannedMax = 10'000;

  // `face`: the log that handles lead to.
  ForgottenRows(RocksStore& store, uint64_t store_id, DiskTopics& topics, core::MessageLog& face);

  const TopicStore::LossMarks& loss_marks() const { return marks_; }
  // As TopicStore::List.
  TopicStore::Listed List(FilterView filter, std::optional<uint64_t> after,
                          const SettingsFor& settings);
  TopicStore::Listed ListPage(FilterView filter, const core::ReplayCatalog::Page& page);

  // On the writer's thread. Replaces the log with its row. False: the log is no longer idle.
  // OnWritten follows once the batch can be read.
  bool Forget(rocksdb::WriteBatch& batch, const DiskTopic& topic);
  // On the writer's thread, before the first row of a new log is written.
  void Revive(rocksdb::WriteBatch& batch, DiskTopic& topic, const core::TopicSettings& settings);
  // Removes the topic's log from the table, if it has one, and hides its row. Erase and OnWritten
  // follow. Does not block.
  Ref<DiskTopic> Delete(std::string_view name);
  void Erase(rocksdb::WriteBatch& batch, std::string_view name);
  void OnWritten(std::string_view name);
  // As TopicStore::FollowPlacement. `era`: a random number. Does not block.
  void FollowPlacement(DiskWriter& writer, const TopicStore::Placement& placement, uint64_t era);

 private:
  struct Row {
    core::Position head{};
    core::Offset begin = 0;
    core::Removed removed{};
    // 0: none.
    uint64_t era = 0;
  };
  // A change of a row that the disk does not show yet.
  struct Unwritten {
    // None: it is deleted.
    std::optional<Row> row{};
    size_t writes = 0;
  };

  static std::optional<Row> Decode(std::string_view key, std::string_view value);
  void Put(rocksdb::WriteBatch& batch, std::string_view name, const Row& row);
  // None: the topic has no row that can be read.
  std::optional<Row> Read(std::string_view name) const;
  uint64_t EraOf(const core::TopicSettings& settings) const BELFRY_REQUIRES(mutex_);
  void Describe(const core::ReplayTopic& log, const Row& row,
                const core::TopicSettings& settings) const;
  // Ends ReplayTopic::pending.
  void Resolve(const core::ReplayTopic& log, const core::TopicSettings& settings);
  Ref<const core::ReplayTopic> HandleOf(std::string_view name, const Row& row,
                                        const core::TopicSettings& settings) const;
  // Adds the rows that match and lost a message after this commit. False: there are too many rows,
  // or some cannot be read.
  static bool Scan(rocksdb::Iterator& at, FilterView filter, uint64_t after, TopicMap<Row>& rows);

  RocksStore& store_;
  const uint64_t store_id_;
  DiskTopics& topics_;
  core::MessageLog& face_;
  const TopicStore::LossMarks marks_;
  ForgottenLogs summary_;

  // Held while a pending log is resolved. Before mutex_.
  Mutex resolving_;
  // Held while a log leaves the table, so that a listing finds the log or its row. Before the lock
  // of the table.
  mutable Mutex mutex_;
  TopicMap<Unwritten> unwritten_ BELFRY_GUARDED_BY(mutex_);
  uint64_t era_ BELFRY_GUARDED_BY(mutex_);
  uint64_t placement_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
