// SPDX-License-Identifier: Apache-2.0
//
// The clients that wait for each lease, in the order of their first refusal. The message that frees
// a lease names the first few waiters (belfry-next), so that the others need not ask. The order is
// only advisory: the first request wins the lease, and a lost queue is rebuilt from the next
// refusals.
//
// Threads: Thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "broker/core/message/position.h"
#include "common/mutex.h"

namespace belfry::store {

class LeaseQueues {
 public:
  void OnRefused(core::Epoch log, std::string_view key, std::string_view holder);
  // Removes the holder and the waiters ahead of it, which missed their turn and must have left.
  void OnGranted(core::Epoch log, std::string_view key, std::string_view holder);
  // Returns the first few waiters, separated by spaces, or "" if none is known.
  std::string Next(core::Epoch log, std::string_view key) const;

 private:
  struct Queue {
    std::list<std::string> holders;
    // An index of `holders`, whose strings the views point into.
    std::unordered_set<std::string_view> known;
  };

  mutable Mutex mutex_;
  std::map<std::pair<core::Epoch, std::string>, Queue> queues_ BELFRY_GUARDED_BY(mutex_);
  size_t waiters_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::store
