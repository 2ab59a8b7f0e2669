// SPDX-License-Identifier: Apache-2.0
//
// The members of a group by the names of their nodes, and as the text that is stored: a line
// "NODE ID" for each, with "learner" behind it if it has no vote yet.
//
// Threads: Immutable; functions of their arguments.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/raft/raft_log.h"

namespace belfry::replicas {

struct RaftMember {
  std::string node{};
  // Of the node's directory with copies: one that has lost it is another member.
  MemberId id = 0;
  bool learner = false;
};
using RaftMembers = std::vector<RaftMember>;

std::string TextOf(const RaftMembers& members);
RaftMembers ReadGroupMembers(std::string_view text);
Members IdsOf(const RaftMembers& members);
bool Contains(const RaftMembers& members, MemberId id);

}  // namespace belfry::replicas
