// SPDX-License-Identifier: Apache-2.0
//
// The state that the parts of one reactor's broker share: the reactor's id, the node, the clock,
// the limits and the counters.
//
// Threads: Confined to its reactor, but for the counters, which any thread may read. Ownership: by
// the broker; node and clock outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "broker/core/message/delivery_timer.h"
#include "broker/core/message/memory_budget.h"
#include "broker/core/message/memory_pools.h"
#include "broker/core/node/broker_limits.h"
#include "broker/core/node/counter.h"
#include "broker/core/node/destination.h"
#include "broker/core/node/node.h"
#include "common/clock.h"

namespace belfry::core {

struct BrokerContext {
  const DestinationId self;
  Node& node;
  const Clock& clock;
  const BrokerLimits limits;
  const MemoryPools pools{node.memory.limit()};
  BrokerCounters counters{};
  DeliverySampler sampler{node.delivery_delays, clock};
  // The memory level as of the last turn.
  MemoryLevel memory_level = MemoryLevel::kCalm;
  // Caches the result of IsInformed until the turn ends.
  std::optional<bool> informed{};

  // See Node::informed_until.
  bool IsInformed() {
    if (!informed) informed = node.IsInformed(clock);
    return *informed;
  }
  Instant now() const { return clock.Now(); }
  // Runs `function` on this reactor in a later turn, so that other work can run first.
  void Later(std::function<void()> function) const {
    node.control(self, [function = std::move(function)](Broker&) { function(); });
  }
};

}  // namespace belfry::core
