// SPDX-License-Identifier: Apache-2.0
//
// The sizes of a node's buffers and caches, which follow from limits.memory.
//
// Threads: a value. Units: bytes.
#pragma once

#include <cstddef>

#include "broker/core/message/memory_budget.h"

namespace belfry::core {

// Below this limit the pools keep shrinking, but a node may exceed 1.5 times its limit.
inline constexpr size_t kPromisedMemoryMin = size_t{128} << 20;

struct MemoryPools {
  // `limit` 0 means none.
  explicit MemoryPools(size_t limit);
  // `budget` may be null.
  static MemoryPools Of(const MemoryBudget* budget) {
    return MemoryPools(budget == nullptr ? 0 : budget->limit());
  }

  // RocksDB memtable sizes: one memtable of the node's own store, one of a shard's replica, and the
  // total of all replicas.
  size_t memtable = 0;
  size_t replica_memtable = 0;
  size_t replica_memtables = 0;
  // The node's own store has a cache of this size, and sixteen shards share another.
  size_t block_cache = 0;
  // Recent key-value entries of the node's own store, and of sixteen shards together. A shard has
  // few, because a new leader reads them before it serves.
  size_t recent_values = 0;
  size_t replica_recent_values = 0;
  // Publishes that wait for their logs. Beyond this size, the node stops reading from clients that
  // have many pending.
  size_t pending_appends = 0;

  // Per reactor: the bytes that subscriptions read ahead from logs, and the bytes delivered before
  // the reactor writes to the sockets.
  size_t read_ahead = 0;
  size_t unwritten_deliveries = 0;
  // The unsent bytes that the kernel buffers per client. 0 keeps the kernel's own limit.
  size_t unsent_in_socket = 0;

  // The soft limit of Go's heap.
  size_t go_heap = 0;
  // Per shard: the cache of its newest entries, and the buffers that it keeps between turns.
  size_t raft_cache = 0;
  size_t raft_buffers = 0;
  // One append to a follower, and how many of them each shard has in flight.
  size_t raft_message = 0;
  int raft_messages_in_flight = 0;
  // For all shards together: received messages that wait for a turn, and the output of one pass.
  size_t raft_input = 0;
  size_t raft_output = 0;
  // How many shards catch up at once.
  size_t catching_up = 0;
};

}  // namespace belfry::core
