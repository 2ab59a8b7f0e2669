// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/member_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace belfry::replicas {
namespace {

constexpr std::string_view kLearner = "learner";

}  // namespace

std::string TextOf(const MemberList& members) {
  std::string text;
  for (const RaftMember& member : members) {
    text += fmt::format("{} {}{}{}\n", member.node, member.id, member.learner ? " " : "",
                        member.learner ? kLearner : "");
  }
  return text;
}

MemberList ParseMembers(std::string_view text) {
  MemberList members;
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

Members IdsOf(const MemberList& members) {
  Members ids;
  for (const RaftMember& member : members) {
    (member.learner ? ids.learners : ids.voters).push_back(member.id);
  }
  return ids;
}

bool Contains(const MemberList& members, MemberId id) {
  return std::any_of(members.begin(), members.end(),
                     [id](const RaftMember& member) { return member.id == id; });
}

}  // namespace belfry::replicas
