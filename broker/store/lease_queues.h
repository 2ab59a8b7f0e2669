// SPDX-License-Identifier: Apache-2.0
//
// Who waits for which lease, in the order of their first refusal. The message that frees a lease
// names the first of them (belfry-next), so that the others need not ask. It is only advice: the
// lease goes to whoever asks first, and a queue that is lost is built again from the next refusals.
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
  // Those before the holder have had their turn, so they have left.
  void OnGranted(core::Epoch log, std::string_view key, std::string_view holder);
  // The first few, separated by spaces. Empty: nobody is known to wait.
  std::string Next(core::Epoch log, std::string_view key) const;

 private:
  struct Queue {
    std::list<std::string> holders;
    // The views are those of `holders`.
    std::unordered_set<std::string_view> known;
  };

  mutable Mutex mutex_;
  std::map<std::pair<core::Epoch, std::string>, Queue> queues_ BELFRY_GUARDED_BY(mutex_);
  size_t waiters_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::store
