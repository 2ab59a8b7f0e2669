// SPDX-License-Identifier: Apache-2.0
//
// The table of the brokers' counters: one entry each, with its metric and its field in Admin's
// NodeStatus. The status page shows the NodeStatus fields.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "broker/core/node/counter.h"

namespace belfry::daemon {

struct NodeNumber {
  core::Counter core::BrokerCounters::*counter;
  // The metric is a counter if its name ends in _total, and otherwise a gauge.
  std::string_view metric;
  std::string_view help;
  // The setter of the NodeStatus field. Null if the number is only a metric.
  void (v1::NodeStatus::*set)(uint64_t) = nullptr;
};

inline constexpr NodeNumber kNodeNumbers[] = {
    {&core::BrokerCounters::messages_in, "belfry_core_messages_in_total",
     "Messages accepted from publishers.", &v1::NodeStatus::set_messages_in},
    {&core::BrokerCounters::publishes_refused, "belfry_core_publishes_refused_total",
     "Publishes refused with the publish result FAILED."},
    {&core::BrokerCounters::subscribers_refused, "belfry_core_subscribers_refused_total",
     "Sessions and subscriptions refused with NODE_MEMORY because the node was low on memory."},
    {&core::BrokerCounters::messages_without_interest,
     "belfry_core_messages_without_interest_total",
     "Published messages that matched no subscription."},
    {&core::BrokerCounters::deliveries_out, "belfry_core_deliveries_out_total",
     "Messages delivered to sessions.", &v1::NodeStatus::set_deliveries_out},
    {&core::BrokerCounters::dropped, "belfry_core_dropped_total",
     "Messages dropped because a subscriber's queue exceeded its size or age limit. Each loss is "
     "reported in a gap.",
     &v1::NodeStatus::set_dropped},
    {&core::BrokerCounters::client_dropped, "belfry_core_client_dropped_total",
     "Messages that client libraries have dropped because a handler was too slow.",
     &v1::NodeStatus::set_client_dropped},
    {&core::BrokerCounters::client_queued, "belfry_core_client_queued_messages",
     "Messages that wait for handlers in client libraries, as of their last heartbeats.",
     &v1::NodeStatus::set_client_queued},
    {&core::BrokerCounters::shed, "belfry_core_shed_total",
     "Messages dropped to keep the node within limits.memory. Each loss is reported in a gap.",
     &v1::NodeStatus::set_shed},
    {&core::BrokerCounters::messages_untracked, "belfry_core_messages_untracked_total",
     "Messages published to topics that have no statistics because limits.topics was reached. They "
     "are delivered normally.",
     &v1::NodeStatus::set_messages_untracked},
    {&core::BrokerCounters::conflated, "belfry_core_conflated_total",
     "Queued messages replaced by a newer message with the same topic and key (conflation).",
     &v1::NodeStatus::set_conflated},
    {&core::BrokerCounters::gaps_out, "belfry_core_gaps_out_total",
     "Gaps (reports of lost messages) sent to sessions.", &v1::NodeStatus::set_gaps_out},
    {&core::BrokerCounters::spills, "belfry_core_spills_total",
     "Times an I/O thread (reactor) paused reading because another reactor's inbox was full."},
    {&core::BrokerCounters::sessions_resumed, "belfry_core_sessions_resumed_total",
     "Sessions resumed after a reconnect.", &v1::NodeStatus::set_sessions_resumed},
    {&core::BrokerCounters::sessions_given_up, "belfry_core_sessions_given_up_total",
     "Disconnected (parked) sessions ended before session.grace expired, because memory was low or "
     "too many were parked."},
    {&core::BrokerCounters::sessions_cut, "belfry_core_sessions_cut_total",
     "Sessions closed by the node because they were too slow, unresponsive or kicked, or because "
     "it shut down."},
    {&core::BrokerCounters::evictions, "belfry_core_evictions_total",
     "Connections, streams and sessions closed with NODE_MEMORY because they held the most memory.",
     &v1::NodeStatus::set_evictions},
    {&core::BrokerCounters::sessions, "belfry_core_sessions",
     "Current sessions, including disconnected (parked) sessions and plain Subscribe calls.",
     &v1::NodeStatus::set_sessions},
    {&core::BrokerCounters::sessions_parked, "belfry_core_sessions_parked",
     "Disconnected (parked) sessions waiting for their client to reconnect.",
     &v1::NodeStatus::set_sessions_parked},
    {&core::BrokerCounters::subscriptions, "belfry_core_subscriptions",
     "Current subscriptions across all sessions.", &v1::NodeStatus::set_subscriptions},
};

}  // namespace belfry::daemon
