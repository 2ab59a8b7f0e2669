// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/participants.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace belfry::replicas {

bool Participants::IsPresent(const cluster::Member& member) const {
  return member.dialled && !member.left && member.service.looks();
}

std::vector<std::string> Participants::present() const {
  std::vector<std::string> present;
  for (const auto& [node_id, member] : members()) {
    if (IsPresent(member)) present.push_back(node_id);
  }
  return present;
}

std::vector<std::string> Participants::missing(bool moves_logs) const {
  const std::vector<std::string> keepers = settings_.nodes();
  std::set<std::string> missing(keepers.begin(), keepers.end());
  missing.erase(self_);
  for (const auto& [node_id, member] : members()) {
    if (member.left && moves_logs) continue;
    missing.erase(node_id);
    if (!IsPresent(member) && !member.left) missing.insert(node_id);
  }
  return {missing.begin(), missing.end()};
}

std::string Participants::coordinator() const {
  // One that joins may not get further.
  const auto serves = [](const peer::v1::Service& node) {
    return node.clients() || node.drained();
  };
  std::string first = serves(mesh_->membership().service()) ? self_ : "";
  for (const auto& [node_id, member] : members()) {
    // An older release has its settings for itself.
    if (!IsPresent(member) || !serves(member.service) || member.service.settings() == 0) continue;
    if (first.empty() || node_id < first) first = node_id;
  }
  return first.empty() ? self_ : first;
}

std::string Participants::FirstWithout(
    const std::function<bool(const peer::v1::Service&)>& has) const {
  const auto found = std::find_if(members().begin(), members().end(), [&](const auto& member) {
    return member.second.connected() && !member.second.left && !has(member.second.service);
  });
  return found == members().end() ? std::string() : found->first;
}

Status Participants::MustBePresent(const std::string& node_id) const {
  const auto member = members().find(node_id);
  const bool is_present =
      node_id == self_ || (member != members().end() && IsPresent(member->second) &&
                           member->second.service.settings() != 0);
  if (is_present) return {};
  return Unavailable(
      fmt::format("no link to node {}: start it with the same [cluster] as the other nodes, and "
                  "wait until belfry cluster shows it as up",
                  node_id));
}

}  // namespace belfry::replicas
