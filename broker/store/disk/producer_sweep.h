// SPDX-License-Identifier: Apache-2.0
//
// Finds the producers that have long been gone, and the idempotency keys that have expired. Each
// client process is a producer, so their rows would otherwise fill the disk. A producer is kept for
// a week after its last message to a topic; a message that it repeats later is stored again.
//
// A round goes through all rows, 5,000 at each step, so that no step takes long, and is followed by
// an hour's rest. While some key may have expired, each new key adds four rows to the next step,
// even during the rest. At a steady rate, expired keys are then at most a seventh of the live ones.
//
// Threads: Confined to its owner. Errors: rows that cannot be read are left alone.
#pragma once

#include <rocksdb/write_batch.h>

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/store/rocks/rocks_store.h"

namespace belfry::store {

class ProducerSweep {
 public:
  static constexpr std::chrono::microseconds kKept = std::chrono::hours(7 * 24);
  static constexpr std::chrono::microseconds kRest = std::chrono::hours(1);
  static constexpr size_t kRowsPerStep = 5000;
  static constexpr size_t kRowsPerNewKey = 4;

  explicit ProducerSweep(RocksStore& store) : store_(store) {}

  // Returns the prefixes of the producers that may be forgotten now. `keys_stored` counts the
  // idempotency keys that the store has written.
  std::vector<std::string> Step(int64_t now_unix_us, uint64_t keys_stored = 0);

 private:
  RocksStore& store_;
  // Where the next step begins. Empty between rounds.
  std::string next_{};
  int64_t rests_until_us_ = 0;
  uint64_t keys_stored_ = 0;
  // No key expires before this time, as the last round found.
  int64_t keys_due_us_ = 0;
  // The same for the round that is under way.
  int64_t next_keys_due_us_ = 0;
};

// Removes all rows of these producers, except of those that have stored something since that Step.
// Returns how many of the removed rows were idempotency keys.
size_t Forget(RocksStore& store, rocksdb::WriteBatch& batch, std::span<const std::string> producers,
              int64_t now_unix_us);

}  // namespace belfry::store
