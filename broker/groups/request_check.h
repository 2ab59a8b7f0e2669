// SPDX-License-Identifier: Apache-2.0
//
// Validates and authorizes a GroupRequest. The sender's own node does this, because only that node
// knows the permissions of the sender's token. The required permissions, where STATE is
// belfry.group.NAME:
//
//     work, pull, acknowledge           publish STATE
//     show                              operate STATE
//     any other operator command        administer STATE
//     with a filter                     subscribe FILTER; read FILTER unless its topics are live
//     with a dead-letter topic          publish TOPIC
//
// A request that acknowledges messages or sets the dead-letter topic is checked against the group's
// filter, even if the request does not name the filter.
//
// Threads: Confined to the sender's reactor.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "belfry/v1/groups.pb.h"
#include "broker/groups/group_topic_rules.h"
#include "broker/rights/guard.h"
#include "common/error_code.h"

namespace belfry::groups {

struct Refusal {
  ErrorCode code;
  std::string text;
};

// Returns nullopt if the request may proceed. A null `guard` permits everything.
std::optional<Refusal> CheckRequest(const v1::GroupRequest& request, std::string_view user,
                                    rights::Guard* guard, const GroupTopicRules& rules);

// Returns true if the request must be checked again with the group's stored filter.
bool NeedsStoredFilter(const v1::GroupRequest& request, rights::Guard* guard);

}  // namespace belfry::groups
