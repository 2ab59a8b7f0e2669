// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/catch_up_pacer.h"

#include <algorithm>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {

void CatchUpPacer::Pace(GroupId group, const RaftOutput::Message& message) {
  using Kind = RaftOutput::Message::Kind;
  auto waiting = Find(group);
  if (message.kind == Kind::kKeepAlive) {
    if (waiting != waiting_.end()) send_(group, message.to, message.bytes);
    return;
  }
  const bool has_entries = message.kind == Kind::kLaggingAppendResponse;
  if (has_entries) turns_.erase(group);
  if (waiting == waiting_.end()) waiting = waiting_.insert(waiting, {.group = group});
  std::optional<Response>& delayed = has_entries ? waiting->to_append : waiting->to_heartbeat;
  delayed = Response{message.to, std::string(message.bytes)};
  GiveTurns();
}

void CatchUpPacer::Forget(GroupId group) {
  if (const auto waiting = Find(group); waiting != waiting_.end()) waiting_.erase(waiting);
  turns_.erase(group);
  GiveTurns();
}

void CatchUpPacer::Tick() {
  if (core::Mutated(core::Mutant::kCatchUpTurnNeverEnds)) return;
  for (auto& [group, ticks] : turns_) ++ticks;
  std::erase_if(turns_, [](const auto& turn) { return turn.second > kTurnTicks; });
  GiveTurns();
}

std::deque<CatchUpPacer::Waiting>::iterator CatchUpPacer::Find(GroupId group) {
  return std::ranges::find(waiting_, group, &Waiting::group);
}

void CatchUpPacer::GiveTurns() {
  const size_t most = core::Mutated(core::Mutant::kCatchUpUnpaced) ? SIZE_MAX : turns_max_;
  for (; !waiting_.empty() && turns_.size() < most; waiting_.pop_front()) {
    const Waiting& next = waiting_.front();
    turns_[next.group] = 0;
    for (const std::optional<Response>* response : {&next.to_append, &next.to_heartbeat}) {
      if (*response) send_(next.group, (*response)->to, (*response)->bytes);
    }
  }
}

}  // namespace belfry::replicas
