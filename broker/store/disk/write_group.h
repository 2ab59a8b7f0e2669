// SPDX-License-Identifier: Apache-2.0
//
// What the writer writes at once: appends in their order, with their offsets given and duplicates
// taken out, and changes of the store between them, as one WriteBatch. Small appends to a topic
// become one batch of its log.
//
// Threads: Confined to the writer. Ownership: holds its topics and records until it is done with.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstdint>
#include <functional>
#include <unordered_map>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/observability/repeated_warning.h"
#include "broker/store/disk/disk_counters.h"
#include "broker/store/disk/disk_topic.h"
#include "broker/store/disk/disk_values.h"
#include "broker/store/disk/idempotency_rows.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/log/producer_cache.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/clock.h"

namespace belfry::store {

using StoreChange = std::function<void(rocksdb::WriteBatch&)>;

class WriteGroup {
 public:
  // What a group works with, all of it the writer's or Thread-safe.
  struct Around {
    RocksStore& store;
    DiskTopics& topics;
    ChangedTopics& changed;
    RecentValues& recent;
    ProducerCache& producers;
    const Clock& clock;
    StorageTimes& times;
    DiskCounters& counters;
    observability::RepeatedWarning& damaged;
  };
  // A batch is not made larger by further appends; what a reader gets at once is about as much.
  static constexpr size_t kBatchBytesMax = 256 << 10;

  // `sequence`: the last one that was given.
  WriteGroup(const Around& around, uint64_t sequence, size_t bytes);

  void Append(core::Append append);
  void Refuse(core::Append append, ErrorCode error);
  // After all appends before it, and before all that follow.
  void Change(const StoreChange& change) {
    EncodePending();
    change(batch_);
  }
  // A sequence for what is no commit; see DiskWriter::Remove.
  void TakeSequence() { ++sequence_; }

  // Nothing may be added any more.
  rocksdb::WriteBatch& Finish();
  uint64_t sequence() const { return sequence_; }
  // Some append's outcome speaks of the disk.
  bool tells_stored() const { return tells_stored_; }
  // Some append was refused because of the topic's values.
  bool tells_of_values() const;
  // After it was written: heads rise, readers see it.
  void MakeVisible();
  // Instead: nobody knows whether it was.
  void MarkUnknown();
  std::vector<core::Commit> TakeCommits();

 private:
  struct Pending {
    Ref<DiskTopic> topic{};
    core::Offset base = 0;
    size_t bytes = 0;
    uint64_t commit = 0;
    bool sync = false;
    std::vector<Ref<core::Record>> records{};
    std::vector<core::Settled> settled{};
  };

  Pending& PendingOf(const Ref<DiskTopic>& topic, size_t bytes, bool sync);
  // None: what is stored of the producer cannot be read.
  const ProducerWindow* Window(uint64_t topic, const std::string& producer);
  std::vector<IdempotencyEntries> LoadKeys(uint64_t topic, const core::Append& append);
  void EncodePending();
  void Encode(Pending& pending);

  const Around around_;
  uint64_t sequence_;
  bool tells_stored_ = false;
  ValueChanges values_;
  IdempotencyRows keys_;
  bool times_changed_ = false;
  rocksdb::WriteBatch batch_;
  std::vector<Pending> pending_;
  // Those before it are in batch_.
  size_t encoded_ = 0;
  const uint64_t before_;
  // The topic's last one in pending_ that may grow.
  std::unordered_map<const DiskTopic*, size_t> open_;
};

// The row of a topic as it stands: written when it is made, and whenever its settings or its floor
// change. Its durability is topic.durability: whoever changes that has the row synced.
void PutTopicRow(RocksStore& store, rocksdb::WriteBatch& batch, DiskTopic& topic,
                 const core::TopicSettings& settings);
// The row of storage_times.h, as of now.
void PutTimes(RocksStore& store, rocksdb::WriteBatch& batch, StorageTimes& times);

}  // namespace belfry::store
