// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/raft_members.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace belfry::replicas {
namespace {

constexpr std::string_view kLearner = "learner";

}  // namespace

std::string TextOf(const RaftMembers& members) {
  std::string text;
  for (const RaftMember& member : members) {
    text += fmt::format("{} {}{}{}\n", member.node, member.id, member.learner ? " " : "",
                        member.learner ? kLearner : "");
  }
  return text;
}

RaftMembers ReadGroupMembers(std::string_view text) {
  RaftMembers members;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    RaftMember member;
    std::string role;
    if (!(words >> member.node >> member.id)) continue;
    member.learner = words >> role && role == kLearner;
    members.push_back(std::move(member));
  }
  return members;
}

Members IdsOf(const RaftMembers& members) {
  Members ids;
  for (const RaftMember& member : members) {
    (member.learner ? ids.learners : ids.voters).push_back(member.id);
  }
  return ids;
}

bool Contains(const RaftMembers& members, MemberId id) {
  return std::any_of(members.begin(), members.end(),
                     [id](const RaftMember& member) { return member.id == id; });
}

}  // namespace belfry::replicas
