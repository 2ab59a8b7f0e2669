// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes the idempotency keys of one WriteGroup. A key is stored as a producer with one
// message (ADR 0043), in the same write as that message, so it is replicated, moved, backed up and
// deleted with its log. Keys stay out of ProducerCache, where they would evict sessions.
//
// Threads: Confined to the writer. Ownership: entries live as long as this object.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/core/message/idempotency_key.h"
#include "broker/store/log/idempotency_entry.h"
#include "broker/store/rocks/rocks_store.h"

namespace belfry::store {

class IdempotencyRows {
 public:
  explicit IdempotencyRows(RocksStore& store) : store_(store) {}

  // Returns the entries of each key; equal names share an entry. `now_us` is by the retention
  // clock.
  std::vector<IdempotencyEntries> Load(uint64_t topic, std::span<const core::IdempotencyKey> keys,
                                       int64_t now_us);
  // Writes the keys of the last Load that PlanAppend has used, and returns their number.
  size_t Write(rocksdb::WriteBatch& batch);

 private:
  // Entries by row key.
  using Entries = std::unordered_map<std::string, IdempotencyEntry>;

  RocksStore& store_;
  Entries entries_;
  std::vector<Entries::value_type*> loaded_;
  int64_t loaded_at_us_ = 0;
};

}  // namespace belfry::store
