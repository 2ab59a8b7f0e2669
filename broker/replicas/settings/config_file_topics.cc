// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/config_file_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <vector>

#include "broker/replicas/settings/change_effects.h"

namespace belfry::replicas {
namespace {

// The delay before refused [[topics]] tables are retried.
constexpr Duration kTryAgain = std::chrono::seconds(5);
// The shorter delay if nodes were not ready to vote.
constexpr Duration kTryAgainSoon = std::chrono::milliseconds(100);
// How long a node expects the tables to take effect, after a reload or once all nodes agree.
constexpr Duration kPatience = std::chrono::seconds(2);

}  // namespace

void ConfigFileTopics::Tick() {
  if (!AllAgree()) {
    agreed_since_.reset();
    refusal_ = {};
  } else if (!agreed_since_) {
    agreed_since_ = node_.clock.Now();
  }
}

void ConfigFileTopics::OnReload() {
  refusal_ = {};
  again_at_ = Instant();
  reloaded_at_ = node_.clock.Now();
}

bool ConfigFileTopics::AllAgree() const {
  if (settings_.homes().empty() || settings_.lost() || settings_.file_in_effect()) return false;
  if (!Missing().empty()) return false;
  return std::all_of(nodes_.members().begin(), nodes_.members().end(), [this](const auto& member) {
    return member.second.left || member.second.service.file_rules() == settings_.file_digest();
  });
}

std::vector<std::string> ConfigFileTopics::Missing() const {
  const bool needs_all = ChangesReplay(settings_.rules(), settings_.File());
  return nodes_.missing({.stopped_storage = needs_all, .lease_holders = needs_all});
}

bool ConfigFileTopics::due() const {
  // A node with stale settings would undo changes that other nodes already have.
  return agreed_since_ && node_.clock.Now() >= again_at_ && nodes_.coordinates() &&
         settings_.Others(/*ahead=*/true).empty();
}

void ConfigFileTopics::OnMade(const Status& status) {
  // While the cluster is forming, publishes wait for this change, and it needs every storage node.
  const bool is_urgent =
      status.code() == StatusCode::kUnavailable && (soon() || settings_.forming());
  again_at_ = node_.clock.Now() + (is_urgent ? kTryAgainSoon : kTryAgain);
  refusal_ = status;
  if (status.ok()) node_.log.Info("the [[topics]] in the files of all nodes are now in effect");
}

bool ConfigFileTopics::soon() const {
  return agreed_since_ && node_.clock.Now() - *agreed_since_ <= kPatience;
}

bool ConfigFileTopics::pending() const {
  if (soon() || (reloaded_at_ && node_.clock.Now() - *reloaded_at_ <= kPatience)) return true;
  if (!AllAgree()) return false;
  const auto coordinator = nodes_.members().find(nodes_.coordinator());
  // This node is the coordinator.
  if (coordinator == nodes_.members().end()) return !rejected();
  const peer::v1::Service& service = coordinator->second.service;
  return service.has_file_rejected() && !service.file_rejected();
}

bool ConfigFileTopics::rejected() const {
  return !refusal_.ok() && refusal_.code() != StatusCode::kUnavailable;
}

std::string ConfigFileTopics::problem() const {
  if (settings_.file_in_effect()) return "";
  const std::string refusal = MessageOf(refusal_);
  if (!refusal.empty()) return fmt::format("{}: {}", kNotInEffect, refusal);
  std::vector<std::string> others = Missing();
  if (settings_.forming() && !others.empty()) {
    return fmt::format(
        "publishes to persistent topics wait until all nodes that will store replicas have joined "
        "for the first time; missing: {}. If a node will never join, start another node, run "
        "belfry cluster add with its id, then run belfry cluster remove {}",
        fmt::join(others, ", "), others.front());
  }
  for (const auto& [node_id, member] : nodes_.members()) {
    if (nodes_.IsPresent(member) && member.service.file_rules() != settings_.file_digest())
      others.push_back(node_id);
  }
  const std::string coordinator = nodes_.coordinator();
  if (others.empty() && coordinator == node_.node_id) {
    return fmt::format("{}: this node is about to apply them", kNotInEffect);
  }
  if (others.empty())
    return fmt::format("{}; /readyz of node {} says why", kNotInEffect, coordinator);
  return fmt::format("{}: they take effect once all nodes have the same tables; missing: {}",
                     kNotInEffect, fmt::join(others, ", "));
}

}  // namespace belfry::replicas
