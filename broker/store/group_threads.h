// SPDX-License-Identifier: Apache-2.0
//
// What works for the groups of which this node is a member, beside the thread that turns them: few
// threads, whatever the number of groups (raft_driver.h), or what a simulation has in their place.
//
// Threads: Immutable; what the members refer to is Thread-safe.
#pragma once

#include <functional>

#include "broker/store/keeper_thread.h"
#include "broker/store/workers.h"
#include "common/clock.h"

namespace belfry::store {

struct GroupThreads {
  // The groups want a turn soon: something has come, or waits to be stored. Thread-safe.
  std::function<void()> wake;
  // Of one thread each: opens and closes the logs that this node leads; brings copies to nodes that
  // lack them; hands commits on, in their order; reads history.
  Executor leads;
  Executor copies;
  Executor dispatch;
  Executor read;
  // Applies retention.
  KeeperThread& keepers;
  // By which members miss each other.
  const Clock& clock;
};

}  // namespace belfry::store
