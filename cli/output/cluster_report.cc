// SPDX-License-Identifier: Apache-2.0
#include "cli/output/cluster_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

bool IsFine(const v1::ClusterNode& node) {
  return node.state() == "self" || node.state() == "up" || node.state() == "left" ||
         node.state() == "drained";
}


std::string RoundTripText(uint64_t micros) {
  return micros == 0 ? "-" : fmt::format("{:.1f} ms", static_cast<double>(micros) / 1000);
}

std::string Json(const v1::LinkFrom& link) {
  return JsonObject()
      .Text("state", link.state())
      .Number("since_ms", link.since_ms())
      .Number("round_trip_us", link.round_trip_us())
      .Number("queued_messages", link.queued_messages())
      .Number("queued_bytes", link.queued_bytes())
      .Number("unacknowledged", link.unacknowledged())
      .Number("sent", link.sent())
      .Number("lost", link.lost())
      .Number("filters", link.filters())
      .Number("uncompressed_bytes", link.uncompressed_bytes())
      .Number("compressed_bytes", link.compressed_bytes())
      .TextOrNull("entry_node", link.entry_node())
      .Line();
}

std::string Json(const v1::LinkTo& link) {
  return JsonObject()
      .Text("state", link.state())
      .Number("since_ms", link.since_ms())
      .Number("received", link.received())
      .Number("interest_lag_ms", link.interest_lag_ms())
      .Line();
}

uint32_t ToGet(const v1::NodeCopies& copies) { return copies.groups() - copies.whole(); }

JsonObject JsonOf(const v1::ClusterNode& node) {
  JsonObject json;
  json.Text("node", node.node_id())
      .Text("state", node.state())
      .TextOrNull("peer_address", node.peer_address())
      .TextOrNull("client_address", node.client_address())
      .TextOrNull("problem", node.problem())
      .Raw("sending", node.has_sending() ? Json(node.sending()) : "null")
      .Raw("receiving", node.has_receiving() ? Json(node.receiving()) : "null")
      .Raw("copies", node.has_copies() ? CopiesJson(node.copies()) : "null")
      .TextOrNull("region", node.region())
      .TextOrNull("zone", node.zone());
  return json;
}

}  // namespace

std::string CopiesText(const v1::NodeCopies& copies) {
  std::string text = copies.whole() == copies.groups()
                         ? fmt::format("{}, leads {}", copies.groups(), copies.leads())
                         : fmt::format("{} of {} in sync, leads {}", copies.whole(),
                                       copies.groups(), copies.leads());
  if (copies.leaves() != 0) text += fmt::format(", {} outgoing", copies.leaves());
  return text;
}

std::string CopiesJson(const v1::NodeCopies& copies) {
  return JsonObject()
      .Number("groups", copies.groups())
      .Number("whole", copies.whole())
      .Number("leads", copies.leads())
      .Number("leaves", copies.leaves())
      .Number("to_lead", copies.to_lead())
      .Line();
}

std::vector<std::string> AbsentNodes(const v1::ListNodesResponse& cluster,
                                     const std::vector<std::string>& log_keepers) {
  std::set<std::string> absent(log_keepers.begin(), log_keepers.end());
  for (const v1::ClusterNode& node : cluster.nodes()) {
    const bool there = node.state() == "self" || node.state() == "up" || node.state() == "drained";
    if (there) {
      absent.erase(node.node_id());
    } else if (node.state() != "left") {
      absent.insert(node.node_id());
    }
  }
  return {absent.begin(), absent.end()};
}

std::vector<Table::Column> BalanceColumns() {
  return {{"NODE"}, {"LEADS", true}, {"WILL LEAD", true}, {"INCOMING", true}, {"OUTGOING", true}};
}

void AddBalanceTo(Table& table, const v1::ClusterNode& node) {
  const v1::NodeCopies& copies = node.copies();
  table.Add({TerminalText(node.node_id()), std::to_string(copies.leads()),
             std::to_string(copies.to_lead()), std::to_string(ToGet(copies)),
             std::to_string(copies.leaves())});
}

std::string BalanceJson(const v1::ClusterNode& node) {
  const v1::NodeCopies& copies = node.copies();
  return JsonObject()
      .Text("node", node.node_id())
      .Number("leads", copies.leads())
      .Number("to_lead", copies.to_lead())
      .Number("to_get", ToGet(copies))
      .Number("leaves", copies.leaves())
      .Line();
}

bool HasLabels(const v1::ListNodesResponse& cluster) {
  return std::ranges::any_of(cluster.nodes(), [](const v1::ClusterNode& node) {
    return !node.region().empty() || !node.zone().empty();
  });
}

std::vector<Table::Column> ClusterColumns(bool with_labels) {
  std::vector<Table::Column> columns = {
      {"NODE"},         {"STATE"},      {"SINCE", true},    {"ROUND TRIP", true}, {"SENT", true},
      {"QUEUED", true}, {"LOST", true}, {"RECEIVED", true}, {"INTEREST", true},   {"REPLICAS"},
      {"CLIENTS"},      {"PEERS"},      {"PROBLEM"}};
  if (with_labels) columns.insert(columns.begin() + 1, {{"REGION"}, {"ZONE"}});
  return columns;
}

void AddTo(Table& table, const v1::ClusterNode& node, bool with_labels) {
  const v1::LinkFrom& to = node.sending();
  const v1::LinkTo& from = node.receiving();
  const auto number = [](bool known, uint64_t value) {
    return known ? fmt::format("{}", value) : "-";
  };
  std::vector<std::string> row = {TerminalText(node.node_id()),
                                  TerminalText(node.state()),
                                  to.since_ms() > 0 ? AgeText(to.since_ms()) : "-",
                                  RoundTripText(to.round_trip_us()),
                                  number(node.has_sending(), to.sent()),
                                  number(node.has_sending(), to.queued_messages()),
                                  number(node.has_sending(), to.lost()),
                                  number(node.has_receiving(), from.received()),
                                  from.interest_lag_ms() > 0
                                      ? AgeText(from.interest_lag_ms()) + " behind"
                                  : node.has_receiving() ? "known"
                                                         : "-",
                                  node.has_copies() ? CopiesText(node.copies()) : "-",
                                  OrDash(node.client_address()),
                                  OrDash(node.peer_address()),
                                  OrDash(node.problem())};
  if (with_labels) row.insert(row.begin() + 1, {OrDash(node.region()), OrDash(node.zone())});
  table.Add(std::move(row), !IsFine(node) || (node.has_sending() && !node.problem().empty()));
}

std::string ClusterNodeJson(const v1::ClusterNode& node, const std::vector<std::string>& unlinked) {
  return JsonOf(node).Raw("unlinked_nodes", JsonArray(unlinked, JsonString)).Line();
}

MissingLinks LinksBetweenOthers(const v1::ListNodesResponse& cluster,
                                const v1::Overview& overview) {
  std::set<std::string> up;
  for (const v1::ClusterNode& node : cluster.nodes()) {
    if (node.state() == "up" || node.state() == "drained") up.insert(node.node_id());
  }
  // One end may notice a cut before the other.
  std::set<std::pair<std::string, std::string>> cuts;
  for (const v1::NodeStatus& node : overview.statuses()) {
    for (const std::string& other : node.unlinked_nodes()) {
      if (!up.contains(node.node_id()) || !up.contains(other)) continue;
      cuts.emplace(node.node_id(), other);
      cuts.emplace(other, node.node_id());
    }
  }
  MissingLinks missing;
  for (const auto& [node_id, other] : cuts) missing[node_id].push_back(other);
  return missing;
}

std::string NodeShowText(const v1::ClusterNode& node, const std::string& own,
                         const std::string& seen_from, const Style& style) {
  const bool has_only_socket = node.state() == "up" && node.client_address().empty();
  std::string text = own;
  if (own.empty()) {
    text = fmt::format("node          {}, {}\n", style.Bold(TerminalText(node.node_id())),
                       has_only_socket ? "up" : "not responding");
  }
  text += fmt::format("addresses     {} for clients, {} for peers\n", OrDash(node.client_address()),
                      OrDash(node.peer_address()));
  if (!node.region().empty() || !node.zone().empty()) {
    text += fmt::format("region        {}, zone {}\n", OrDash(node.region()), OrDash(node.zone()));
  }
  if (node.has_copies()) {
    text += fmt::format("replicas      {}\n", CopiesText(node.copies()));
  }
  if (!node.has_sending() || !node.has_receiving()) return text;
  const std::string state = TerminalText(node.state());
  text +=
      fmt::format("in cluster    {}, as seen by {}\n",
                  IsFine(node) ? style.Green(state) : style.Red(state), TerminalText(seen_from));
  if (!node.problem().empty()) {
    text += fmt::format("reason        {}\n", TerminalText(node.problem()));
  }
  const v1::LinkFrom& to = node.sending();
  const std::string lost = fmt::format("{} lost", to.lost());
  text += fmt::format("link out      {} for {}, round trip {}, subscribed to {}\n",
                      TerminalText(to.state()), AgeText(to.since_ms()),
                      RoundTripText(to.round_trip_us()), Plural(to.filters(), "filter"));
  text += fmt::format("sent          {}, {} queued ({}), {}\n", Plural(to.sent(), "message"),
                      to.queued_messages(), BytesText(to.queued_bytes()),
                      to.lost() > 0 ? style.Red(lost) : lost);
  if (!to.entry_node().empty()) {
    text += fmt::format("trunk         enters its region at {}; {} sent to this node as {}\n",
                        TerminalText(to.entry_node()), BytesText(to.uncompressed_bytes()),
                        BytesText(to.compressed_bytes()));
  }
  const v1::LinkTo& from = node.receiving();
  text += fmt::format("link in       {} for {}, {} received{}\n", TerminalText(from.state()),
                      AgeText(from.since_ms()), Plural(from.received(), "message"),
                      from.interest_lag_ms() > 0
                          ? fmt::format(", new subscriptions not acknowledged for {}",
                                        AgeText(from.interest_lag_ms()))
                          : "");
  return text;
}

std::string NodeShowJson(const v1::ClusterNode& node, const std::string& own) {
  return JsonOf(node).Raw("status", own.empty() ? "null" : own).Line();
}

}  // namespace belfry::cli
