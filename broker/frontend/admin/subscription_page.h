// SPDX-License-Identifier: Apache-2.0
//
// Lists subscriptions for operators, a page at a time, ordered by session and id. A page of one
// topic's subscribers comes from the fan-out, in time proportional to their number. If there are
// very many, the page comes from a scan of the sessions instead, in the same order.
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
  // The caller fills in the node ids.
  std::vector<v1::SubscriptionStatus> subscriptions;
  // Where the next page begins. Unset after this reactor's last page.
  std::optional<SubscriptionPlace> next;
};
SubscriptionsPage ListSubscriptions(const core::Broker& broker,
                                    const v1::ListSubscriptionsRequest& request,
                                    SubscriptionPlace from);

// Returns the subscriptions to the holders in `request`, which identify the holders' sessions.
std::vector<v1::SubscriptionStatus> FindHolders(const core::Broker& broker,
                                                const v1::FindHoldersRequest& request);

v1::SubscriptionStatus StatusOf(const core::Session& session,
                                const core::Subscription& subscription);
// Returns the value for SubscriptionStatus.kind.
std::string KindOf(FilterView filter);
// Whether the fan-out delivers `topic` to `filter`. Wildcards and globs do not match hidden topics.
bool Receives(FilterView filter, std::string_view topic);

}  // namespace belfry::frontend::admin
