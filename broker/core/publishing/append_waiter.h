// SPDX-License-Identifier: Apache-2.0
//
// Who waits for a log's outcomes on a reactor: a session, or a plain Publish call. Known to the
// log by a number only, so that it may be gone by the time they come.
//
// Threads: Confined to its reactor. Ownership: registered with the broker, which it leaves before
// it ends.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/core/publishing/publish.h"
#include "broker/core/replay/message_log.h"

namespace belfry::core {

// The outcome of one Append, on its way to the reactor that made it.
struct SettledAppend {
  uint64_t waiter = 0;
  // See AppendOwner.
  size_t bytes = 0;
  Epoch epoch = 0;
  bool stored = false;
  // On a majority of the nodes that keep copies.
  bool replicated = false;
  uint32_t subscribers = 0;
  uint32_t nodes = 0;
  std::vector<AppendPart> parts{};
  Ref<const ReplayTopic> topic{};
};

// Of `count` messages of the part, from the `index`th on.
PublishOutcome OutcomeOf(const SettledAppend& settled, const AppendPart& part, uint32_t index,
                         uint32_t count = 1);

class AppendWaiter {
 public:
  virtual ~AppendWaiter() = default;
  virtual void OnSettled(const SettledAppend& settled) = 0;
};

}  // namespace belfry::core
