// SPDX-License-Identifier: Apache-2.0
//
// What `belfry cluster add`, `remove` and `copies` make of the rules that all nodes share, or why
// they cannot.
//
// Threads: that of the mesh.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/replicas/settings/file_rules.h"
#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

// The nodes that the request adds.
std::set<std::string> AddedBy(const v1::ChangeNodesRequest& request);

// The zones by which these nodes are to keep copies: those that they announce, and for a node that
// is away the one that it had. None at all while one of them is of a release without zones.
std::map<std::string, std::string> ZonesOf(const std::vector<std::string>& keepers,
                                           const SettingsExchange& settings,
                                           const cluster::Membership& membership);

// None: it is so already.
StatusOr<std::optional<peer::v1::SharedRules>> RulesAfter(const v1::ChangeNodesRequest& request,
                                                          const SettingsExchange& settings,
                                                          const Participants& nodes,
                                                          const FileRules& files,
                                                          const cluster::Membership& membership);

}  // namespace belfry::replicas
