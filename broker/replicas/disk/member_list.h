// SPDX-License-Identifier: Apache-2.0
//
// A shard's members with the names of their nodes. The stored form has one line "NODE ID" for each
// member, followed by "learner" if the member does not vote yet.
//
// Threads: Thread-safe; the functions have no state.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/raft/raft_log.h"

namespace belfry::replicas {

struct RaftMember {
  std::string node{};
  // Identifies the node's replica directory. A node that loses the directory gets a new id.
  MemberId id = 0;
  bool learner = false;
};
using MemberList = std::vector<RaftMember>;

std::string TextOf(const MemberList& members);
MemberList ParseMembers(std::string_view text);
Members IdsOf(const MemberList& members);
bool Contains(const MemberList& members, MemberId id);

}  // namespace belfry::replicas
