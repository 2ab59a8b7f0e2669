// SPDX-License-Identifier: Apache-2.0
//
// Removes the subscriptions of ended sessions that had very many, a batch per turn, so that the
// reactor does not stall. The closed lanes are kept because the subscriptions point to them.
//
// Threads: Confined to its reactor.
#pragma once

#include <cstddef>
#include <deque>

#include "broker/core/node/broker_context.h"
#include "broker/core/routing/router.h"
#include "broker/core/routing/subscription.h"
#include "broker/core/session/live_lane.h"

namespace belfry::core {

class Leftovers {
 public:
  static constexpr size_t kPerTurn = 1024;

  Leftovers(const BrokerContext& context, Router& router) : context_(context), router_(router) {}

  // `active` is true if the interest table counts the subscriptions as subscribers.
  void Take(SubscriptionSet subscriptions, LiveLanes lanes, bool active);

 private:
  struct EndedSession {
    SubscriptionSet subscriptions;
    LiveLanes lanes;
    bool active = false;
  };

  void RemoveSome();

  const BrokerContext& context_;
  Router& router_;
  // By session.
  std::deque<EndedSession> backlog_;
};

}  // namespace belfry::core
