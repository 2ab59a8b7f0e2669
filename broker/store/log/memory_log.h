// SPDX-License-Identifier: Apache-2.0
//
// Replay topics that end with the process: a TopicStore in memory. What it stores counts in the
// node's memory budget. An append is committed within the call, and its commit handed on behind it.
//
// Retention by count and by bytes holds after every append, by age after Trim, whoever calls it.
// Producers that were used last are remembered, in bounded memory; one that was forgotten counts as
// new. Commits wait for the listener in bounded memory; beyond it appends are refused (kStoreBusy)
// and nothing of them is stored.
//
// Lifecycle: whoever runs the executors has run all of it before the log goes. Threads: Thread-safe
// as MessageLog says; commits are handed on by the one executor, reads answered by the other, which
// may be the same. Both may be drained by hand, and then nothing here uses a thread. Errors:
// kStoreBusy, also for topics that were deleted; kNodeMemory if the budget lets a topic not grow.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/entries/value_table.h"
#include "broker/store/log/due_topics.h"
#include "broker/store/log/empty_logs.h"
#include "broker/store/log/forgotten_logs.h"
#include "broker/store/log/producer_cache.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/log/topic_table.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/ring_queue.h"
#include "common/workers.h"

namespace belfry::store {

class MemoryLog : public TopicStore {
 public:
  struct Options {
    // Runs what is posted one after the other, in order.
    Executor dispatcher{};
    Executor readers{};
    core::MemoryBudget* budget = nullptr;
    // Of what was committed and waits for the listener, or is with it.
    size_t queue_bytes = 64 << 20;
    // For epochs and the id of the store; none: the system's random numbers.
    std::function<uint64_t()> random{};
    // Learns of held values; outlives the log. None: they stay.
    HolderWatch* holders = nullptr;
    EmptyLogOptions empty_logs{};
  };

  MemoryLog(core::CommitListener& listener, const Clock& clock, Options options);
  ~MemoryLog() override;

  void Append(core::Append append) override;
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override;
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override;
  core::StorePosition committed() const override;
  uint64_t memory_since_unix_us() const override { return since_unix_us_; }

  Ref<const core::ReplayTopic> Create(std::string_view name,
                                      const core::TopicSettings& settings) override;
  Ref<const core::ReplayTopic> Find(std::string_view name) const override;
  std::optional<core::TopicSettings> SettingsOf(std::string_view name) const override;
  bool Configure(std::string_view name, const core::TopicSettings& settings, Done done) override;
  bool Delete(std::string_view name, Done done) override;
  void ForEach(const Visit& visit) const override;
  void ForEachMatch(FilterView filter, const Visit& visit) const override;
  Listed List(FilterView filter, std::optional<uint64_t> after,
              const SettingsFor& settings) const override;
  Listed ListPage(FilterView filter, const core::ReplayCatalog::Page& page,
                  const SettingsFor& settings) const override;
  void Abandon(std::string_view name) override;
  uint64_t NextSequence() override;
  // To be called about once a second: nothing here does it by itself.
  void Trim(Done done) override;
  bool HasOlderThan(const core::ReplayTopic& log, Duration age) const override;
  StoreStats stats() const override;

 private:
  // One commit's records. Everything of a Topic is guarded by mutex_ but its handle.
  struct Piece {
    Ref<const core::RecordBatch> batch{};
    uint64_t commit = 0;
    // Rises along a topic, whatever the wall clock does; and when it was, for retention
    // (Clock::SinceBoot).
    int64_t time_unix_us = 0;
    Duration appended{};
  };
  struct Topic final : RefCounted {
    Topic(Ref<const core::ReplayTopic> the_handle, const core::TopicSettings& the_settings)
        : handle(std::move(the_handle)), settings(the_settings) {}
    const Ref<const core::ReplayTopic> handle;
    // As its table has them; here they change between two appends, never within one.
    core::TopicSettings settings;
    RingQueue<Piece, 1> pieces{};
    uint64_t bytes = 0;
    // Its part of StoreStats::held_bytes.
    uint64_t held_bytes = 0;
    core::Offset head = 0;
    int64_t time_unix_us = 0;
    int64_t due = DueTopics<Topic>::kNever;
    bool is_listed_empty = false;
    // None: it keeps none.
    std::unique_ptr<ValueTable> values{};
  };
  // The values of a topic while an append changes them.
  class ChangingValues;

  core::Epoch NewEpoch();
  void HandOn();
  void ForgetEmptyLogs();
  // The topic may have more or fewer values now.
  void CountValues(const Topic& topic) BELFRY_REQUIRES(mutex_);
  void CountBytes(Topic& topic) BELFRY_REQUIRES(mutex_);
  bool LacksMemoryFor(const Topic& topic, const core::Append& append) const BELFRY_REQUIRES(mutex_);
  // By the clock that values expire by.
  int64_t NowMicros() const;
  // Trim comes back to it when its oldest message is too old, or a value expires.
  void WaitUntilDue(const Ref<Topic>& topic) BELFRY_REQUIRES(mutex_);
  // False: nothing was pending before it.
  bool Enqueue(core::Commit commit, size_t bytes) BELFRY_REQUIRES(mutex_);
  // Publishes the removal of values that have expired. None: there are none.
  std::optional<core::Append> RemovalsFrom(const Topic& topic) BELFRY_REQUIRES(mutex_);
  void Enforce(Topic& topic, bool by_age) BELFRY_REQUIRES(mutex_);
  void RaiseFloor(Topic& topic, core::Offset floor) BELFRY_REQUIRES(mutex_);
  void Store(Topic& topic, core::Append append, core::Commit* commit) BELFRY_REQUIRES(mutex_);
  core::ReadAnswer ReadNow(const core::ReadRequest& request);
  core::Offset LocateNow(const core::ReplayTopic& topic, const core::Landmark& landmark);

  core::CommitListener& listener_;
  const Clock& clock_;
  const Options options_;
  const uint64_t store_id_;
  const uint64_t since_unix_us_ = static_cast<uint64_t>(clock_.WallUnixMicros());
  TopicTable<Topic> topics_;
  ForgottenLogs forgotten_;

  std::atomic<uint64_t> last_topic_id_{0};

  mutable Mutex mutex_;
  // Committed, and not handed on yet.
  std::vector<core::Commit> pending_ BELFRY_GUARDED_BY(mutex_);
  // Of these, and of those that the listener is just taking.
  size_t waiting_bytes_ BELFRY_GUARDED_BY(mutex_) = 0;
  DueTopics<Topic> due_ BELFRY_GUARDED_BY(mutex_);
  EmptyLogs<Topic> empty_ BELFRY_GUARDED_BY(mutex_);
  // The latest time, and so the greatest fencing token, of any log that is gone.
  int64_t gone_time_us_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint64_t sequence_ BELFRY_GUARDED_BY(mutex_) = 0;
  // Messages of the idle logs may still be on their way to readers, whose checkpoints would pass
  // them once the logs are forgotten. The listener may answer after the store is gone.
  const std::shared_ptr<std::atomic<bool>> awaits_delivery_ = std::make_shared<std::atomic<bool>>();
  // Topics that hold any bytes.
  uint64_t filled_topics_ BELFRY_GUARDED_BY(mutex_) = 0;
  ProducerCache producers_ BELFRY_GUARDED_BY(mutex_);
  StoreStats stats_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
