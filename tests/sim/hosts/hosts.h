// SPDX-License-Identifier: Apache-2.0
//
// Four or five whole nodes (host_node.h), from their first start on. Each has a client that
// publishes and reads all the time, from the instant at which its node is ready; message_truth.h
// checks what the clients observe. Operators add and remove nodes and change numbers of copies.
// Meanwhile nodes are killed and cut off, and threads stall. In seeds with an even number, no topic
// is given a single copy, and nodes lose their disks.
//
// The clients of resume/room_clients.h use topics that expire and are forgotten, some in memory.
// Those of retrying_publishers.h publish with idempotency keys.
//
// When the faults end, the cluster has to become healthy by itself, take every publish, and accept
// the next changes of nodes and copies. Last, a node hands its shards and its sessions over, which
// no client may notice; and another does so while a third is killed, which may cost a gap.
//
// Threads: one run at a time. The same seed does the same each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace belfry::sim {

struct HostsResult {
  // What went wrong first; empty: nothing.
  std::string problem{};
  size_t acknowledged = 0;
  // Commands that succeeded.
  size_t changes = 0;
  size_t kills = 0;
  size_t lost_disks = 0;
  // That the readers of rooms got.
  size_t gaps = 0;
  // Sessions that have moved without a gap.
  size_t whole_moves = 0;
  // Retries after an UNKNOWN that were duplicates.
  size_t recovered_publishes = 0;
  // The next random number. It differs between runs whose threads took other turns.
  uint64_t schedule = 0;
};

// With BELFRY_SIM_LOG set, prints the faults, the commands and the logs of the nodes.
HostsResult RunHosts(uint64_t seed);

}  // namespace belfry::sim
