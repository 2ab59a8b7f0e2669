// SPDX-License-Identifier: Apache-2.0
//
// Frees the disk space of a replica's deleted messages, on leaders and followers alike. The leader
// decides what is deleted. Each member finds the dead ranges in its own rows, from missing topic
// ids and from floors, so a restart forgets nothing.
//
//     find dead ranges ─▶ flush ─▶ with Apply paused: check them again, drop tables ─▶ merge
//
// The flush comes first because a replica has no write-ahead log. The second check is needed
// because the first row of a topic can arrive after that of a topic with a higher id.
//
// Threads: Confined to its owner; Step blocks on the disk. Ownership: its arguments outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/message/position.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/table_space.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

class ReplicaReclaimer {
 public:
  struct Situation {
    Instant now{};
    bool is_full = false;
    uint64_t free_bytes = 0;
    // Fewer dead bytes are left to RocksDB's own merges, unless the disk is full.
    uint64_t worth_bytes = 0;
  };

  // Entries are applied to `store` only while `applying` is held.
  ReplicaReclaimer(store::RocksStore& store, Mutex& applying)
      : store_(store), applying_(applying) {}

  // Call it about once a second. It does nothing for an idle replica.
  void Step(const Situation& situation);

 private:
  // The batches of the missing topics from `first` to before `topic`, and those of `topic` below
  // `floor`.
  struct Dead {
    uint64_t first = 0;
    uint64_t topic = 0;
    core::Offset floor = 0;

    bool empty() const { return first == topic && floor == 0; }
  };
  struct Findings {
    std::vector<Dead> large{};
    uint64_t dead_bytes = 0;
    uint64_t topics = 0;
  };

  // Returns the range up to the topic at `row`, or nullopt if the row is unreadable.
  static std::optional<Dead> DeadBefore(uint64_t first, const rocksdb::Iterator& row);
  uint64_t BytesOf(const Dead& dead);
  // Lowers the floor to the start of its batch, which is still needed.
  void KeepBatchAtFloor(Dead& dead);
  Findings Find(uint64_t worth_bytes);
  // Returns the ranges that were still dead.
  store::DeadRanges Drop(const std::vector<Dead>& ranges);
  void Free(const Findings& found, const Situation& situation);

  store::RocksStore& store_;
  Mutex& applying_;
  Instant due_{};
  // As of the last search.
  rocksdb::SequenceNumber sequence_ = 0;
  bool was_full_ = false;
  uint64_t dead_bytes_ = 0;
  // A deletion sinks one level in each round. Rounds end, because some dead bytes never go.
  int rounds_left_ = 0;
};

}  // namespace belfry::replicas
