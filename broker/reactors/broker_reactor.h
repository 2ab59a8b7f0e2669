// SPDX-License-Identifier: Apache-2.0
//
// One reactor with the core that lives on it: its broker, the inbox that other reactors fill, the
// end of its turns and its once-a-second tick.
//
// Lifecycle: construct all, Connect each to the others, Start; Stop all before any is destroyed.
// Threads: broker() is Confined to the reactor, but for its counters.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/broker.h"
#include "broker/reactors/reactor_destination.h"
#include "net/reactor/reactor.h"
#include "net/reactor/timer.h"
#include "net/reactor/turn_end.h"

namespace belfry::reactors {

class BrokerReactor final : private reactor::TurnEnd {
 public:
  // See reactor::ReadBudget.
  static constexpr size_t kBacklogBytesMax = 4 << 20;

  BrokerReactor(int index, core::Node& node, const Clock& clock, const core::BrokerLimits& limits,
                const core::LaneBounds& lane_bounds);
  ~BrokerReactor();

  // Records that match on the other reactor go there.
  void Connect(BrokerReactor& other);
  void SetLaneBounds(const core::LaneBounds& bounds);
  void Start();
  void Stop() { reactor_.Stop(); }

  reactor::Reactor& reactor() { return reactor_; }
  core::Broker& broker() { return broker_; }
  const core::Broker& broker() const { return broker_; }
  RecordInbox& inbox() { return inbox_; }
  // What its connections held a moment ago (reactor::Accounts). Thread-safe.
  size_t connection_bytes() const { return connection_bytes_.load(std::memory_order_relaxed); }

 private:
  void OnTurnEnd() override;
  void Tick();
  // See core::SessionHost::write_out.
  bool WriteOut();

  reactor::Reactor reactor_;
  core::Broker broker_;
  RecordInbox inbox_;
  std::vector<std::unique_ptr<ReactorDestination>> destinations_;
  reactor::Timer tick_;
  // Of the turn that the broker needs next.
  reactor::Timer wake_;
  std::optional<Instant> wake_at_;
  std::atomic<size_t> connection_bytes_{0};
  size_t ticks_since_count_ = 0;
};

}  // namespace belfry::reactors
