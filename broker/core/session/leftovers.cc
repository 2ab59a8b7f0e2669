// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/leftovers.h"

#include <cstdlib>
#include <utility>

namespace belfry::core {
namespace {

// glibc defers coalescing small freed chunks until the next large allocation. With millions of
// chunks that takes most of a second, so this function coalesces those freed so far.
void ConsolidateFreeChunks() {
  void* volatile large = std::malloc(2048);
  std::free(large);
}

}  // namespace

void Leftovers::Take(SubscriptionSet subscriptions, LiveLanes lanes, bool active) {
  backlog_.push_back({std::move(subscriptions), std::move(lanes), active});
  if (backlog_.size() == 1) RemoveSome();
}

void Leftovers::RemoveSome() {
  EndedSession& first = backlog_.front();
  auto next = first.subscriptions.begin();
  for (size_t left = kPerTurn; left > 0 && next != first.subscriptions.end(); --left) {
    router_.Remove(**next, first.active);
    next = first.subscriptions.erase(next);
  }
  ConsolidateFreeChunks();
  if (first.subscriptions.empty()) backlog_.pop_front();
  if (!backlog_.empty()) context_.Later([this] { RemoveSome(); });
}

}  // namespace belfry::core
