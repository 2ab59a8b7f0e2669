// SPDX-License-Identifier: Apache-2.0
//
// Computes the shared rules that result from `belfry cluster add`, `remove` and `replicas`, or the
// reason to refuse the command.
//
// Threads: Confined to reactor 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/replicas/settings/config_file_topics.h"
#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

// The nodes that the request adds.
std::set<std::string> AddedBy(const v1::ChangeNodesRequest& request);

// Returns the zones by which replicas are placed on `keepers`: the zone that each node announces,
// or the recorded zone of a node that has announced nothing. Empty while no zones are recorded and
// some node has announced nothing.
std::map<std::string, std::string> ZonesOf(const std::vector<std::string>& keepers,
                                           const SettingsExchange& settings,
                                           const cluster::Membership& membership);

// Returns the rules after the request, or nullopt if it changes nothing. One call adds at most one
// node.
StatusOr<std::optional<peer::v1::SharedRules>> RulesAfter(const v1::ChangeNodesRequest& request,
                                                          const SettingsExchange& settings,
                                                          const Participants& nodes,
                                                          const ConfigFileTopics& files,
                                                          const cluster::Membership& membership);

}  // namespace belfry::replicas
