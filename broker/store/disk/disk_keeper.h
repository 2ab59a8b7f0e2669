// SPDX-License-Identifier: Apache-2.0
//
// What a store on disk does by itself, in the background and in small steps: looks at the room
// that is left every 100 ms; each second trims topics to their settings and gives back what was
// trimmed and deleted. On a full disk that takes merges of tables that RocksDB puts off because
// they have no room: one after the other, each as small as can be.
//
// Retention looks at a topic when something was stored in it or its settings changed, and when its
// oldest message gets too old; the others cost nothing. A pass is bounded: at most 10,000 topics
// are looked at, and each is trimmed by at most 256 MiB; the next pass goes on there. Messages
// are gone once the floor has passed them; their bytes are removed from the disk, whole batches at
// a time, when there is enough of them or no message is left. The floor is on the disk before that,
// so that a crash never leaves a hole above it. Age is judged by RetentionClock, which no jump of
// the wall clock moves. Values that have expired are removed within a second, by messages that the
// log publishes itself. Producers that stored nothing on a topic for a week are forgotten there
// (producer_sweep.h).
//
// Lifecycle: Stop ends it, before the writer. Threads: Thread-safe; it works on a KeeperThread.
// Ownership: what it is given outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/store/disk/disk_reader.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/disk_writer.h"
#include "broker/store/disk/keeper_thread.h"
#include "broker/store/disk/producer_sweep.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/log/empty_logs.h"
#include "broker/store/rocks/table_space.h"
#include "common/mutex.h"

namespace belfry::store {

class DiskKeeper final : private KeeperThread::Keeper {
 public:
  // Forgets those of these logs that are still idle and empty.
  using Forget = std::function<void(std::vector<Ref<DiskTopic>> idle)>;

  DiskKeeper(RocksStore& store, DiskTopics& topics, ChangedTopics& changed, RecentValues& recent,
             DiskReader& reader, DiskWriter& writer, SpaceWatch& space, DiskCounters& counters,
             StorageTimes& times, const Clock& clock, KeeperThread& thread,
             EmptyLogOptions empty_logs, Forget forget);
  ~DiskKeeper();

  // A pass now; `done` when it is through, on this thread.
  void Trim(TopicStore::Done done);
  // A deleted topic's rows are gone: its room on the disk may be given back.
  void Reclaim(Ref<DiskTopic> topic);
  // See TopicStore::HasOlderThan. Thread-safe.
  bool HasOlderThan(const DiskTopic& topic, Duration age) const;
  void Stop();

 private:
  static constexpr Duration kPass = std::chrono::seconds(1);
  static constexpr Duration kKeepClock = std::chrono::minutes(1);
  static constexpr size_t kLooksPerPass = 10'000;
  static constexpr size_t kTopicsPerWrite = 1000;
  static constexpr size_t kRemovalsPerBatch = 10'000;
  static constexpr size_t kRemovalBatchesPerPass = 10;
  static constexpr uint64_t kBytesPerPass = 256 << 20;
  // More tables than that wait to be merged: another one would not help.
  static constexpr uint64_t kWaitingTablesMax = 8;

  // Until a topic is looked at again in which something could not be read.
  static constexpr std::chrono::microseconds kRetry = std::chrono::minutes(1);

  // What a pass did to a topic.
  struct Trimmed {
    Ref<DiskTopic> topic{};
    // The first offset that stays on the disk; 0: nothing is to be removed.
    core::Offset purge_before = 0;
    // So much is removed that merges should give it back soon.
    bool is_much = false;
  };

  void Turn() override;
  void Pass();
  // Publishes the removal of values that have expired.
  void RemoveExpired();
  // True: the batch was full and is stored, so there may be more.
  bool RemoveExpiredBatch();
  void TrimDueTopics(int64_t now_us);
  // Those of one write.
  std::vector<Trimmed> TrimTopics(int64_t now_us, size_t& looks);
  // False: there was nothing to do, and it waits for the next time.
  bool TrimTopic(const Ref<DiskTopic>& topic, const core::TopicSettings& settings, int64_t now_us,
                 Trimmed* trimmed);
  // Where the floor is to be. `readable` becomes false if some of what decides it cannot be read.
  core::Offset FloorFor(DiskTopic& topic, const core::TopicSettings& settings, int64_t now_us,
                        bool* readable);
  // What the last life of the process had removed, as far as it is still on the disk.
  void Recall(DiskTopic& topic);
  // What is removed with this floor, in whose batch `first` it stands; none: nothing is left.
  core::Removed RemovedBelow(const DiskTopic& topic, core::Offset floor,
                             const std::optional<BatchHead>& first);
  // When the batch with the floor was written; none: it cannot be read.
  std::optional<int64_t> OldestOf(DiskTopic& topic);
  void Write(const std::vector<Trimmed>& trimmed);
  void GiveBack(const std::vector<std::pair<std::string, std::string>>& ranges);
  // Adds to removed_ all topics that are gone, whenever that was.
  void FindDeleted();
  // Whether what was deleted has to be brought to the disk for its room.
  bool NeedsFlush();

  RocksStore& store_;
  DiskTopics& topics_;
  ChangedTopics& changed_topics_;
  RecentValues& recent_;
  DiskReader& reader_;
  DiskWriter& writer_;
  SpaceWatch& space_;
  DiskCounters& counters_;
  StorageTimes& times_;
  const Clock& clock_;
  ProducerSweep sweep_;
  SystemClock wait_clock_{};
  // When the last pass ended.
  Instant passed_;
  int64_t clock_kept_us_ = 0;
  // Ranges of rows that are gone, by their beginning, while the disk is full: their room may not be
  // back yet.
  DeadRanges removed_;
  // The last pass found the disk full, and merged some tables: the next one follows at once.
  bool was_full_ = false;
  bool merged_ = false;
  // The last pass left values that have expired, or topics: the next one follows at once, too.
  bool retention_is_behind_ = false;
  bool expiry_is_behind_ = false;
  // All values that expire before this time have been removed.
  int64_t expired_until_us_ = 0;
  DueTopics<DiskTopic> due_;
  EmptyLogs<DiskTopic> empty_;
  const Forget forget_;

  Mutex mutex_;
  std::vector<TopicStore::Done> asked_ BELFRY_GUARDED_BY(mutex_);
  std::vector<Ref<DiskTopic>> deleted_ BELFRY_GUARDED_BY(mutex_);
  KeeperThread& thread_;
};

}  // namespace belfry::store
