// SPDX-License-Identifier: Apache-2.0
#include "broker/reactors/broker_reactor.h"

#include <algorithm>

#include "net/reactor/uring_writes.h"

namespace belfry::reactors {
namespace {

// Messages: at a million of them a second it is some 16 ms of work.
constexpr size_t kInboxCapacity = 16 << 10;
constexpr Duration kTickPeriod = std::chrono::seconds(1);

}  // namespace

BrokerReactor::BrokerReactor(int index, core::Node& node, const Clock& clock,
                             const core::BrokerLimits& limits, const core::LaneBounds& lane_bounds)
    : reactor_(index, clock),
      broker_(static_cast<core::DestinationId>(index), node, clock, limits, lane_bounds),
      inbox_(reactor_, kInboxCapacity,
             [this](core::RoutedParcel&& routed) { broker_.Receive(std::move(routed)); }),
      tick_(reactor_, [this] { Tick(); }),
      wake_(reactor_, [this] { wake_at_.reset(); }) {
  SetLaneBounds(lane_bounds);
  broker_.WriteOutBy([this] { return WriteOut(); });
  reactor_.AddProducer(this);
  reactor_.WriteBy(reactor::OpenUringWrites());
}

BrokerReactor::~BrokerReactor() { reactor_.RemoveProducer(this); }

void BrokerReactor::Connect(BrokerReactor& other) {
  destinations_.push_back(std::make_unique<ReactorDestination>(reactor_, other.inbox_));
  broker_.Connect(static_cast<core::DestinationId>(other.reactor_.index()), *destinations_.back());
}

void BrokerReactor::SetLaneBounds(const core::LaneBounds& bounds) {
  broker_.set_lane_bounds(bounds);
  // All that one turn reads may be for one lane, and must leave most of that free.
  constexpr size_t kPartOfLane = 4;
  constexpr size_t kMessageBytesMin = 24;
  reactor_.read_budget().set_backlog_bytes_max(
      std::min({kBacklogBytesMax, bounds.bytes_max / kPartOfLane,
                bounds.messages_max / kPartOfLane * kMessageBytesMin}));
}

void BrokerReactor::OnTurnEnd() {
  broker_.EndTurn();
  const std::optional<Instant> next = broker_.next_turn();
  if (!next || (wake_at_ && *wake_at_ <= *next)) return;
  wake_at_ = next;
  wake_.StartOnce(std::max(Duration(0), *next - broker_.now()));
}

bool BrokerReactor::WriteOut() {
  reactor_.TransmitNow();
  if (reactor_.accounts().paused() != reactor::Accounts::Paused::kAll) return true;
  reactor_.RequestTurn();
  return false;
}

void BrokerReactor::Tick() {
  broker_.Tick();
  constexpr size_t kAccountsPerTick = 2000;
  if (++ticks_since_count_ * kAccountsPerTick < reactor_.accounts().size()) return;
  ticks_since_count_ = 0;
  connection_bytes_.store(reactor_.accounts().held_bytes(), std::memory_order_relaxed);
}

void BrokerReactor::Start() {
  tick_.StartPeriodic(kTickPeriod);
  reactor_.Start();
}

}  // namespace belfry::reactors
