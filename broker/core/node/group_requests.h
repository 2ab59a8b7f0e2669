// SPDX-License-Identifier: Apache-2.0
//
// Receives the requests that clients publish to kGroupRequestsTopic. broker/groups implements it.
//
// Threads: Thread-safe; called on the publisher's reactor, and calls nothing there.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "broker/rights/guard.h"
#include "common/error_code.h"

namespace belfry::core {

class GroupRequests {
 public:
  // `guard` is null if the client has all permissions. Only a request without a usable mailbox is
  // refused here; other refusals go to the mailbox.
  virtual ErrorCode Submit(std::string_view request, std::string_view user,
                           rights::Guard* guard) = 0;
  // Returns true while this node enables replay for the consumer group topics, which the first
  // group triggers. Requests wait meanwhile.
  virtual bool is_setting_up() const = 0;
  // Prepares the groups on this node whose state topics are about to move. Calls `saved` when their
  // next nodes can continue them, or after half a second. Both functions run on another reactor.
  // With a `next_node`, their live messages move along.
  using Moves = std::function<bool(std::string_view state_topic)>;
  virtual void PrepareMove(Moves moves, std::string next_node, std::function<void()> saved) = 0;

 protected:
  ~GroupRequests() = default;
};

}  // namespace belfry::core
