// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/memory_pools.h"

#include <algorithm>

namespace belfry::core {

MemoryPools::MemoryPools(size_t limit) {
  constexpr size_t kKiB = size_t{1} << 10;
  constexpr size_t kMiB = size_t{1} << 20;
  constexpr size_t kGiB = size_t{1} << 30;
  if (limit == 0) limit = 1024 * kGiB;
  const auto share = [limit](size_t divisor, size_t least, size_t most) {
    return std::clamp(limit / divisor, least, most);
  };
  memtable = share(32, kMiB, 32 * kMiB);
  replica_memtable = share(96, 512 * kKiB, 32 * kMiB);
  replica_memtables = share(6, 8 * kMiB, 96 * kMiB);
  block_cache = share(32, kMiB, 32 * kMiB);
  recent_values = share(32, kMiB, 256 * kMiB);
  replica_recent_values = share(32, kMiB, 32 * kMiB);
  pending_appends = share(16, kMiB, limit + kMiB);

  read_ahead = share(16, kMiB, 64 * kMiB);
  unwritten_deliveries = share(16, kMiB, limit + kMiB);
  unsent_in_socket = limit >= 4 * kGiB ? 0 : share(1024, 64 * kKiB, 4 * kMiB);

  go_heap = share(6, 24 * kMiB, 512 * kMiB);
  raft_cache = share(512, 128 * kKiB, 2 * kMiB);
  raft_buffers = share(192, 256 * kKiB, kGiB);
  raft_message = share(1024, 64 * kKiB, kMiB);
  raft_messages_in_flight = static_cast<int>(share(128 * kMiB, 2, 8));
  raft_input = share(8, 8 * kMiB, 4 * kGiB);
  raft_output = share(32, 2 * kMiB, 4 * kGiB);
  catching_up = share(128 * kMiB, 1, 1024);
}

}  // namespace belfry::core
