// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions as operators see them, a page at a time, in the order of their sessions and ids. A
// page of a topic's subscribers comes from the fan-out, so it costs by them. With very many of
// them, it comes from a walk through the sessions, in the same order.
//
// Threads: called on the broker's reactor.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/core/broker.h"

namespace belfry::frontend::admin {

// Where a page begins.
struct SubscriptionPlace {
  core::SessionId session = 0;
  uint64_t id = 0;

  auto operator<=>(const SubscriptionPlace&) const = default;
};

struct SubscriptionsPage {
  // Without their node.
  std::vector<v1::SubscriptionStatus> subscriptions;
  // None: those were all of this reactor.
  std::optional<SubscriptionPlace> next;
};
SubscriptionsPage ListSubscriptions(const core::Broker& broker,
                                    const v1::ListSubscriptionsRequest& request,
                                    SubscriptionPlace from);

// The sessions that subscribe to these holders.
std::vector<v1::SubscriptionStatus> FindHolders(const core::Broker& broker,
                                                const v1::FindHoldersRequest& request);

v1::SubscriptionStatus StatusOf(const core::Session& session,
                                const core::Subscription& subscription);
// As SubscriptionStatus.kind.
std::string KindOf(FilterView filter);
// As the fan-out matches, which keeps hidden topics from wildcards and globs.
bool Receives(FilterView filter, std::string_view topic);

}  // namespace belfry::frontend::admin
