// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/participants.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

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

std::vector<std::string> Participants::present_storage() const {
  const std::vector<std::string> storage = settings_.nodes();
  std::vector<std::string> nodes = present();
  std::erase_if(nodes, [&](const auto& id) { return std::ranges::count(storage, id) == 0; });
  return nodes;
}

std::set<std::string> Participants::lease_holders() const {
  return settings_.local().With([](const auto& state) { return state.leases.holders(); });
}

std::vector<std::string> Participants::missing(Needs needs) const {
  const std::vector<std::string> storage = settings_.nodes();
  std::set<std::string> missing(storage.begin(), storage.end());
  for (const auto& [node_id, member] : members()) {
    if (member.left && !needs.stopped_storage) missing.erase(node_id);
    if (!member.left && needs.members) missing.insert(node_id);
  }
  if (needs.lease_holders) missing.merge(lease_holders());
  missing.erase(self_);
  for (const std::string& node_id : settings_.removed()) missing.erase(node_id);
  for (const std::string& node_id : present()) missing.erase(node_id);
  return {missing.begin(), missing.end()};
}

bool Participants::HasMajority(const std::vector<std::string>& nodes, bool counting) const {
  std::set<std::string> there;
  if (!counting || settings_.local().vote().counts) there.insert(self_);
  for (const auto& [node_id, member] : members()) {
    if (IsPresent(member) && (!counting || member.service.counts())) there.insert(node_id);
  }
  return Ballots::IsMajority(there, nodes);
}

std::string Participants::coordinator() const {
  const std::vector<std::string> storage = settings_.nodes();
  const bool by_ballots = !storage.empty();
  // The node with the lowest rank coordinates.
  std::optional<std::tuple<bool, bool, std::string>> first;
  const auto consider = [&](const std::string& node_id, const peer::v1::Service& node) {
    // A node that is still joining may never finish.
    const bool serves = node.clients() || node.drained();
    if (by_ballots ? std::ranges::count(storage, node_id) == 0 : !serves) return;
    const std::tuple rank(by_ballots && !node.counts(), !serves, node_id);
    if (!first || rank < *first) first = rank;
  };
  consider(self_, mesh_->membership().service());
  for (const auto& [node_id, member] : members()) {
    // A node of another cluster shows no settings.
    if (IsPresent(member) && member.service.settings() != 0) consider(node_id, member.service);
  }
  return first ? std::get<std::string>(*first) : self_;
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
