// SPDX-License-Identifier: Apache-2.0
//
// Whether a request is valid, and whether its sender may make it. The sender's own node decides
// that, because only it knows the rights of a token. With STATE for belfry.group.NAME:
//
//     work, pull, acknowledge           publish STATE
//     show                              operate STATE
//     set, replay, delete               administer STATE
//     with a filter                     subscribe and, unless all its topics are live, read it
//     with a dead-letter topic          publish it
//
// A request that acknowledges messages or redirects dead letters is checked with the group's
// filter, whether or not it names it.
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

// `guard`: null if the sender may do everything.
std::optional<Refusal> CheckRequest(const v1::GroupRequest& request, std::string_view user,
                                    rights::Guard* guard, const GroupTopicRules& rules);

// The request has to be checked again, with the group's filter.
bool NeedsStoredFilter(const v1::GroupRequest& request, rights::Guard* guard);

}  // namespace belfry::groups
