// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/leader_transfers.h"

#include <iterator>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {

std::function<void()> LeaderTransfers::Transfer::Enter(Step next, Instant now) {
  step = next;
  step_until = now + kStepPatience;
  step_is_done = std::make_shared<bool>(false);
  return [is_done = step_is_done] { *is_done = true; };
}

void LeaderTransfers::Begin(uint32_t group, const std::string& node_id, Instant now) {
  const auto [place, is_new] = transfers_.try_emplace(group);
  Transfer& transfer = place->second;
  transfer.node_id = node_id;
  if (is_new) {
    shards_.SaveConsumerGroups(group, node_id, transfer.Enter(Step::kSaving, now));
  } else if (transfer.step == Step::kTransferring && now < transfer.paused_until) {
    shards_.Transfer(group, node_id);
  }
}

void LeaderTransfers::Advance(Instant now) {
  for (auto each = transfers_.begin(); each != transfers_.end();) {
    each = Advance(each->first, each->second, now) ? std::next(each) : transfers_.erase(each);
  }
}

bool LeaderTransfers::Advance(uint32_t group, Transfer& transfer, Instant now) {
  if (!shards_.Leads(group)) return false;
  const auto has_ended = [&] { return *transfer.step_is_done || now >= transfer.step_until; };
  if (transfer.step == Step::kSaving && has_ended()) {
    transfer.Enter(Step::kCommitting, now);
    transfer.paused_until = now + kPause;
    if (!core::Mutated(core::Mutant::kTransferWithoutPause)) shards_.PauseAppends(group, kPause);
  }
  if (transfer.step == Step::kCommitting && (has_ended() || !shards_.HasAppendsInFlight(group))) {
    shards_.AwaitPeers(transfer.Enter(Step::kAwaitingPeers, now));
  }
  if (transfer.step == Step::kAwaitingPeers && has_ended()) {
    transfer.step = Step::kTransferring;
    shards_.Transfer(group, transfer.node_id);
  }
  // After a failed transfer, the shard serves its waiting publishers before it pauses again.
  return transfer.step != Step::kTransferring || now < transfer.paused_until + kStepPatience;
}

}  // namespace belfry::replicas
