// SPDX-License-Identifier: Apache-2.0
#include "broker/core/broker.h"

#include "broker/core/node/mutant.h"

namespace belfry::core {

Broker::Broker(DestinationId self, Node& node, const Clock& clock, const BrokerLimits& limits,
               const LaneBounds& lane_bounds)
    : context_{self, node, clock, limits},
      late_records_(node.replay),
      router_(
          context_, [this](const PeerLoss& loss) { sessions_.OnUnknownLoss(loss); }, late_records_),
      ingress_(context_, router_),
      replay_lanes_(context_),
      sessions_(context_, router_, ingress_, replay_lanes_, lane_bounds,
                [&node](const SessionDirectory::Place& older) {
                  node.control(older.reactor, [id = older.session](Broker& broker) {
                    broker.EndSession(id, ErrorCode::kTakenOver);
                  });
                }) {}

void Broker::EndTurn() {
  router_.Flush();
  const MemoryBudget& memory = context_.node.memory;
  if (Mutated(Mutant::kShedsBeforeFlush) && memory.excess() != 0) sessions_.ShedMemory();
  replay_lanes_.pace().Share();
  if (replay_lanes_.pace().next_wake()) replay_lanes_.GoOnReading();
  replay_lanes_.gate().EndTurn();
  const bool has_flushed_all = sessions_.Flush();
  // After the flush: what is queued now is what its readers did not take.
  context_.memory_level = memory.level();
  context_.informed.reset();
  const bool sheds = context_.memory_level != MemoryLevel::kCalm && has_flushed_all;
  if (sheds && !Mutated(Mutant::kBudgetIgnored)) sessions_.ShedMemory();
}

void Broker::Tick() {
  sessions_.Tick();
  ingress_.Tick(now());
  replay_lanes_.Tick();
  for (const auto& function : std::exchange(at_next_tick_, {})) function();
}

}  // namespace belfry::core
