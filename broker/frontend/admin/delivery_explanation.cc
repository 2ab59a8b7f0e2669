// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/delivery_explanation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/frontend/admin/publisher_status.h"
#include "broker/frontend/admin/session_verdict.h"

namespace belfry::frontend::admin {
namespace {

using Verdict = v1::DeliveryVerdict;

constexpr char kCheckLinks[] =
    "belfry cluster shows why the links are down; repair them, or connect the client to another "
    "node";

std::string NodesText(const std::vector<std::string>& nodes) {
  return fmt::format("node{} {}", nodes.size() == 1 ? "" : "s", fmt::join(nodes, ", "));
}

void MakeUnknown(Verdict& verdict, const char* explanation, const char* fix) {
  verdict.set_reason(reason::kUnknown);
  verdict.set_uncertain(true);
  verdict.set_explanation(explanation);
  verdict.set_fix(fix);
}

// The consumer groups that consume the topic.
struct Groups {
  std::vector<v1::GroupStatus> list{};
  // No group is missing from the list because its node or its leader is.
  bool is_complete = true;
};

// A worker has no subscription to its group's topics, only a mailbox.
void ApplyGroups(const Groups& groups, Permission& permission, Verdict& verdict) {
  if (verdict.reason() != reason::kNoSubscription) return;
  bool knows_all_workers = true;
  for (const v1::GroupStatus& group : groups.list) {
    const bool is_worker = std::ranges::any_of(group.workers(), [&](const auto& worker) {
      return worker.name() == verdict.session().client_id();
    });
    const bool is_seen = permission.Sees(group);
    if (!is_worker) {
      knows_all_workers &= group.workers_total() <= static_cast<uint32_t>(group.workers_size());
      if (!is_seen) continue;
      verdict.add_notes(
          fmt::format("consumer group {0} consumes the topic; belfry group show {0} "
                      "lists its workers",
                      group.group()));
      continue;
    }
    verdict.clear_reason();
    verdict.clear_fix();
    verdict.clear_nearest();
    if (!is_seen) {
      return verdict.set_explanation(
          "it works in a consumer group, which gives each message to one of its workers");
    }
    verdict.set_explanation(fmt::format(
        "it works in consumer group {}, which gives each message to one of its workers ({} now)",
        group.group(), group.workers_total()));
    if (!group.problem().empty()) verdict.add_notes("the group has a problem: " + group.problem());
    if (group.stuck() != 0) {
      verdict.add_notes(
          fmt::format("the group has stuck messages; see belfry group pending {}", group.group()));
    }
    return;
  }
  if (!verdict.has_mailbox()) return;
  if (!groups.is_complete) {
    MakeUnknown(verdict,
                "no subscription of it matches, but it may work in a consumer group that is "
                "unavailable",
                "check belfry groups and belfry cluster");
  } else if (!knows_all_workers) {
    MakeUnknown(verdict,
                "no subscription of it matches, but it may work in a consumer group that has too "
                "many workers to list",
                "check the client's log");
  } else if (verdict.nearest().empty() && verdict.session().subscriptions() != 0) {
    verdict.add_notes("if it is a worker, compare its group's filter in belfry groups");
  }
}

// `alive`: the nodes that have answered, and those that they have links with.
void ApplyLinks(const peer::v1::DeliveryFacts& facts, const std::set<std::string>& alive,
                Verdict& verdict) {
  if (facts.unlinked().empty() && !facts.lacks_leader()) return;
  const std::vector<std::string> unlinked(facts.unlinked().begin(), facts.unlinked().end());
  const std::string& node_id = verdict.session().node_id();
  const bool lacks_leader =
      facts.lacks_leader() || std::ranges::count(unlinked, facts.leader()) != 0;
  if (!lacks_leader && !facts.leader().empty()) {
    return verdict.add_notes(
        fmt::format("its node {} has no link with {}, but the topic's messages come through its "
                    "leader, node {}",
                    node_id, NodesText(unlinked), facts.leader()));
  }
  const std::string text =
      lacks_leader ? fmt::format("its node {} cannot reach the topic's leader", node_id)
                   : fmt::format(
                         "its node {} has no link with {}, so messages that are published there do "
                         "not reach it",
                         node_id, NodesText(unlinked));
  // A node that nobody reaches has probably stopped, unless the others are the minority.
  const bool is_cut_off =
      lacks_leader || facts.unlinked_size() > facts.linked_size() ||
      std::ranges::any_of(unlinked, [&](const std::string& id) { return alive.contains(id); });
  const bool is_of_links = verdict.reason().empty() || verdict.reason() == reason::kCutOff;
  if (!is_cut_off || !is_of_links) return verdict.add_notes(text);
  verdict.set_reason(reason::kCutOff);
  verdict.set_explanation(text);
  verdict.set_fix(kCheckLinks);
  // Messages that are published on other nodes arrive, and an election may be about to end.
  verdict.set_uncertain(!facts.lacks_leader());
}

// For a client that no node has a connection with. `known`: its last session, if any.
Verdict OfAbsentClient(const std::string& client, const std::optional<Verdict>& known,
                       const std::vector<v1::MissingNode>& missing, bool sees_others) {
  Verdict verdict = known.value_or(Verdict());
  if (!known) {
    verdict.set_reason(reason::kNotConnected);
    verdict.set_explanation(
        fmt::format("no node has or remembers a session of the client or user {}{}", client,
                    sees_others ? "" : " that you may see"));
    verdict.set_fix(
        "check the name with belfry sessions, and the nodes' logs for refused logins; a Redis "
        "client has no session until it subscribes");
  }
  if (!known && !sees_others) verdict.set_reason(reason::kUnknown);
  verdict.set_uncertain(verdict.reason() == reason::kUnknown || !missing.empty());
  if (missing.empty()) return verdict;
  std::vector<std::string> nodes;
  nodes.reserve(missing.size());
  for (const v1::MissingNode& node : missing) nodes.push_back(node.node_id());
  if (known) verdict.add_notes(verdict.explanation());
  verdict.set_reason(reason::kUnknown);
  verdict.set_explanation(fmt::format(
      "it is not connected to a node that answers, but it may be on {}, which is down, cut off or "
      "outdated",
      NodesText(nodes)));
  verdict.set_fix("belfry cluster shows the links; ask that node itself with --server");
  return verdict;
}

}  // namespace

v1::DeliveryExplanation Explain(const v1::ExplainDeliveryRequest& request,
                                const OtherAnswers& nodes, Permission& permission) {
  std::set<std::string> alive;
  Groups groups = {.is_complete = nodes.missing.empty()};
  v1::DeliveryExplanation explanation;
  for (const auto& [node_id, answer] : nodes.answers) {
    alive.insert(node_id);
    alive.insert(answer.delivery().linked().begin(), answer.delivery().linked().end());
    const peer::v1::DeliveryFacts& facts = answer.delivery();
    groups.list.insert(groups.list.end(), facts.groups().begin(), facts.groups().end());
    if (facts.partitioned() || facts.lacks_leader()) groups.is_complete = false;
    for (const v1::PublisherStatus& publisher : facts.refused_publishers()) {
      (*explanation.add_refused_publishers() = publisher).set_node_id(node_id);
    }
  }
  KeepLatestRefused(*explanation.mutable_refused_publishers());
  std::optional<Verdict> last_gone;
  const auto take = [&](const std::string& node_id, const peer::v1::DeliveryFacts& facts,
                        Verdict verdict) {
    verdict.mutable_session()->set_node_id(node_id);
    for (auto& subscription : *verdict.mutable_matching()) subscription.set_node_id(node_id);
    if (verdict.reason() != reason::kNotConnected) {
      ApplyGroups(groups, permission, verdict);
      ApplyLinks(facts, alive, verdict);
      *explanation.add_verdicts() = std::move(verdict);
    } else if (!last_gone || verdict.session().parked_ms() < last_gone->session().parked_ms()) {
      last_gone = std::move(verdict);
    }
  };
  for (const auto& [node_id, answer] : nodes.answers) {
    const peer::v1::DeliveryFacts& facts = answer.delivery();
    for (const Verdict& verdict : facts.sessions()) take(node_id, facts, verdict);
    if (facts.has_departure()) take(node_id, facts, facts.departure());
    if (facts.more_sessions()) explanation.set_more_sessions(true);
  }
  auto& verdicts = *explanation.mutable_verdicts();
  std::stable_partition(verdicts.begin(), verdicts.end(),
                        [](const Verdict& verdict) { return verdict.reason().empty(); });
  if (verdicts.empty()) {
    *verdicts.Add() =
        OfAbsentClient(request.client(), last_gone, nodes.missing, permission.SeesOthers());
  }
  return explanation;
}

}  // namespace belfry::frontend::admin
