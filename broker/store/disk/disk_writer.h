// SPDX-License-Identifier: Apache-2.0
//
// The one writer of a store on disk. It takes what waits, up to 4 MiB, as one group; writes it with
// one sync; and hands the commits on:
//
//     writer    │ write + sync group 1 │ write + sync group 2 │ …
//     tip                              │ sync tip 1           │ sync tip 2
//     dispatch                         │ commits of 1         │ commits of 2, once tip 1 stands
//
// The writer hands a few commits on itself.
//
// A group in which nobody is told of the disk (durability async) is not synced; a sync follows
// within a second.
//
// In a copy of a replicated log there is no such thread. The thread of the groups (raft_driver.h)
// plans what waits, has the group agree on it, and finishes it:
//
//     Append ─▶ wake ─▶ Plan ─▶ the group agrees, and it is applied ─▶ Finish ─▶ commits
//
// Once another node may lead, this one steps down and stores nothing any more.
//
// Lifecycle: Stop writes what waits, and syncs. Threads: Thread-safe but for Plan, Finish and
// StepDown, which come one after the other; its own are store-writer and store-dispatch. Ownership:
// what it is given outlives it. Errors: a failed write or sync ends the process.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "broker/store/disk/disk_counters.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/group_threads.h"
#include "broker/store/disk/write_group.h"
#include "broker/store/log/producer_cache.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/recovery/tip_keeper.h"
#include "broker/store/recovery/visible_file.h"
#include "broker/store/recovery/write_probe.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/space_watch.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/workers.h"

namespace belfry::store {

class DiskWriter {
 public:
  struct Around {
    RocksStore& store;
    DiskTopics& topics;
    ChangedTopics& changed;
    RecentValues& recent;
    // None only with `group`.
    TipKeeper* tip;
    // None: nothing is proven after a crash.
    VisibleFile* visible;
    // Whose log it is. None: this node's alone.
    const GroupThreads* group;
    SpaceWatch& space;
    StorageTimes& times;
    DiskCounters& counters;
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
    const core::MemoryBudget* budget = nullptr;
  };
  DiskWriter(const Around& around, uint64_t sequence, size_t queue_bytes_max,
             std::string directory);
  ~DiskWriter();

  void Append(core::Append append);
  // Done in the order of the calls, appends included. `sync`: `done` comes after it.
  void Change(StoreChange change, bool sync, TopicStore::Done done);
  // A change that takes messages away. It has a commit sequence of its own, which is committed when
  // `done` runs: a reader that has seen this sequence, or a later one, finds them gone.
  void Remove(StoreChange change, bool sync, TopicStore::Done done);
  // A change, not synced, that begins a group: it finds in the store all that was given before it.
  void Review(StoreChange change);
  // A Change that begins a group, so that it sees all rows that came before it.
  void Erase(StoreChange change, bool sync, TopicStore::Done done);
  // Nothing is given to it any more.
  void Stop();

  // Of a group's log: the changes that wait, for the group to agree on. None: nothing waits. Empty:
  // there are only refusals that depend on values, which hold if this node still leads.
  const rocksdb::WriteBatch* Plan();
  // They are stored and applied.
  void Finish();
  // Another node may lead: what was planned may be stored or not, and nothing else is.
  void StepDown();
  bool stepped_down() const { return stepped_down_; }
  // The last commit sequence that readers see.
  uint64_t committed() const { return committed_.load(std::memory_order_acquire); }
  bool is_replicated() const { return around_.group != nullptr; }
  // Of appends whose commits the listener has not had yet.
  size_t waiting_bytes() const { return waiting_bytes_.load(std::memory_order_acquire); }

 private:
  struct Work {
    core::Append append{};
    StoreChange change{};
    bool sync = false;
    bool removes = false;
    bool begins_group = false;
    TopicStore::Done done{};
    size_t bytes = 0;
  };
  // What is written at once, and who hears of it.
  struct Planned {
    WriteGroup group;
    std::vector<TopicStore::Done> done{};
    size_t bytes = 0;
    bool sync = false;
  };
  static constexpr size_t kGroupBytes = 4 << 20;
  // Less on the thread that also sends heartbeats: it may have to read what is known of each
  // producer.
  static constexpr size_t kReplicatedBytes = 1 << 20;
  // So few are handed on by the thread that writes: another one would cost them more time.
  static constexpr size_t kAtOnceBytes = 16 << 10;
  static constexpr Duration kSyncInterval = std::chrono::seconds(1);

  // False: the writer has stepped down, and does not take it.
  bool Push(Work& work);
  void PushChange(Work change);
  void Run();
  // Until something waits, or it is time to sync. False: it is to end, and nothing waits.
  bool Await();
  std::vector<Work> Take();
  void PlanWorks(std::vector<Work> works);
  void WriteOut();
  // Readers and publishers hear of what was planned.
  void Dispatch();
  // On this disk, and safely if `sync`.
  void Write(rocksdb::WriteBatch& batch, uint64_t sequence, bool sync);
  void Sync();
  void Written(uint64_t sequence);

  const Around around_;
  const size_t queue_bytes_max_;
  const std::string directory_;
  const WriteProbe probe_;
  std::atomic<uint64_t> committed_;

  // Of the thread that writes.
  std::unique_ptr<Planned> planned_;
  ProducerCache producers_;
  observability::RepeatedWarning damaged_;
  uint64_t sequence_;
  uint64_t synced_;
  std::atomic<bool> stepped_down_{false};
  std::optional<Instant> unsynced_since_{};
  SystemClock wait_clock_{};

  Mutex mutex_;
  Condition changed_;
  std::deque<Work> queue_ BELFRY_GUARDED_BY(mutex_);
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
  // What the dispatcher has been given and not done.
  std::atomic<size_t> dispatching_{0};
  // Also of what was written and waits for the dispatcher.
  std::atomic<size_t> waiting_bytes_{0};

  // None: that of the groups.
  std::unique_ptr<Workers> dispatcher_;
  std::thread thread_;
};

}  // namespace belfry::store
