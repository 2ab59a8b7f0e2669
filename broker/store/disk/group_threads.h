// SPDX-License-Identifier: Apache-2.0
//
// The helper threads that all shards of a node share, besides the thread that drives Raft
// (raft_driver.h). Their number does not grow with the number of shards. Simulations supply
// substitutes.
//
// Threads: Immutable; what the members refer to is Thread-safe.
#pragma once

#include <functional>

#include "broker/store/disk/keeper_thread.h"
#include "common/clock.h"
#include "common/workers.h"

namespace belfry::store {

struct GroupThreads {
  // Wakes the Raft thread because input has arrived or data waits to be stored. Thread-safe.
  std::function<void()> wake;
  // Each executor is one thread. `leads` opens and closes the logs of the shards that this node
  // leads. `copies` handles shard snapshots. `dispatch` passes commits on, in order. `read` reads
  // history.
  Executor leads;
  Executor copies;
  Executor dispatch;
  Executor read;
  // Applies retention.
  KeeperThread& keepers;
  // The clock for Raft's ticks and timeouts.
  const Clock& clock;
};

}  // namespace belfry::store
