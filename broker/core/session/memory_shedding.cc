// SPDX-License-Identifier: Apache-2.0
//
// What sessions give up when their node runs out of memory.
#include <algorithm>
#include <iterator>
#include <vector>

#include "broker/core/session/sessions.h"

namespace belfry::core {

size_t Sessions::QueuedBytes() const {
  size_t bytes = 0;
  for (const Session* session : host_.sessions) bytes += session->queued_bytes();
  return bytes;
}

// Gives up this reactor's part of what the node has too much, in proportion to what is queued here:
// the longest queues first, half of each, and never more than half of all at a time. What that
// frees beside the records is seen with the next observation; until then only what has come since
// counts.
void Sessions::ShedMemory() {
  MemoryBudget& memory = context_.node.memory;
  const uint64_t observation = memory.observations();
  const bool observed = observation != shed_observation_;
  const size_t charged = memory.charged();
  if (!observed && charged <= shed_charged_) return;
  const size_t too_much = observed ? memory.excess() : charged - shed_charged_;
  const size_t queued = QueuedBytes();
  memory.TellQueued(context_.self, queued);
  const size_t part = memory.PartOf(queued, too_much);

  std::vector<Session*> longest;
  std::copy_if(host_.sessions.begin(), host_.sessions.end(), std::back_inserter(longest),
               [](const Session* session) { return session->queued_messages() != 0; });
  const auto shorter = [](const Session* a, const Session* b) {
    return a->queued_bytes() < b->queued_bytes();
  };
  std::make_heap(longest.begin(), longest.end(), shorter);
  size_t given = 0;
  while (part != 0 && !longest.empty() && given < queued / 2 && memory.charged() + part > charged) {
    std::pop_heap(longest.begin(), longest.end(), shorter);
    Session& session = *longest.back();
    const size_t before = session.queued_bytes();
    session.ShedHalf();
    const size_t freed = before - session.queued_bytes();
    given += freed;
    if (freed != 0) {
      std::push_heap(longest.begin(), longest.end(), shorter);
    } else {
      // All that it has is owed.
      longest.pop_back();
    }
  }
  // Where queues do not suffice: what serves nobody yet.
  if (observed && memory.level() >= MemoryLevel::kRefuseSubscribers) {
    for (size_t left = (parked_.size() + 1) / 2; left > 0; --left) GiveUpFirstParked();
    for (Session* session : host_.sessions) {
      if (!session->parked()) session->ForgetSent();
    }
  }
  shed_observation_ = observation;
  shed_charged_ = memory.charged();
}

}  // namespace belfry::core
