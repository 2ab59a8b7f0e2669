// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/leftovers.h"

#include <cstdlib>
#include <utility>

namespace belfry::core {
namespace {

// glibc keeps small freed pieces apart until somebody asks for a large one, and then joins them
// all: with millions of them that takes the better part of a second. This joins what there is by
// now.
void JoinFreed() {
  void* volatile large = std::malloc(2048);
  std::free(large);
}

}  // namespace

void Leftovers::Take(SubscriptionSet subscriptions, LiveLanes lanes, bool active) {
  rests_.push_back({std::move(subscriptions), std::move(lanes), active});
  if (rests_.size() == 1) RemoveSome();
}

void Leftovers::RemoveSome() {
  Rest& first = rests_.front();
  auto next = first.subscriptions.begin();
  for (size_t left = kPerTurn; left > 0 && next != first.subscriptions.end(); --left) {
    router_.Remove(**next, first.active);
    next = first.subscriptions.erase(next);
  }
  JoinFreed();
  if (first.subscriptions.empty()) rests_.pop_front();
  if (!rests_.empty()) context_.Later([this] { RemoveSome(); });
}

}  // namespace belfry::core
