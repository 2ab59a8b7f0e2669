// SPDX-License-Identifier: Apache-2.0
#include "cli/output/delivery_report.h"

#include <fmt/format.h>

#include "cli/output/publisher_report.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

std::string NearFilterJson(const v1::NearFilter& near) {
  return JsonObject()
      .Text("filter", near.filter())
      .Text("kind", near.kind())
      .TextOrNull("problem", near.problem())
      .TextOrNull("fix", near.fix())
      .Line();
}

}  // namespace

std::vector<Table::Column> SubscriptionColumns() {
  return {{"CLIENT"}, {"USER"}, {"NODE"}, {"SESSION"}, {"FILTER"}};
}

std::string FilterText(const v1::SubscriptionStatus& subscription) {
  const std::string& kind = subscription.kind();
  if (kind == "mailbox") return "(its mailbox for replies)";
  if (kind == "holder") return "(keeps its members and leases)";
  std::string more = kind == "glob" ? ", glob" : kind == "key" ? ", requests to a key" : "";
  if (kind == "literal" && subscription.filter().find_first_of("*>") != std::string::npos) {
    more += ", literal";
  }
  if (subscription.replay() && subscription.group().empty()) more += ", replay";
  if (subscription.keys() != 0) more += ", " + Plural(subscription.keys(), "key");
  if (subscription.observer()) more += ", observer";
  if (subscription.pending()) more += ", not confirmed yet";
  if (subscription.state() == v1::SESSION_STATE_PARKED) more += ", disconnected";
  return TerminalText(subscription.filter()) + (more.empty() ? "" : " (" + more.substr(2) + ")");
}

void AddTo(Table& table, const v1::SubscriptionStatus& subscription) {
  const std::string& group = subscription.group();
  table.Add({TerminalText(group.empty() ? subscription.client_id() : "group " + group),
             OrDash(subscription.principal()), OrDash(subscription.node_id()),
             OrDash(subscription.session_id()), FilterText(subscription)});
}

std::string SubscriptionJson(const v1::SubscriptionStatus& subscription) {
  return JsonObject()
      .Text("filter", subscription.filter())
      .Text("kind", subscription.kind())
      .Fields(HolderJson(subscription))
      .TextOrNull("group", subscription.group())
      .Bool("replay", subscription.replay())
      .Number("keys", subscription.keys())
      .Bool("pending", subscription.pending())
      .Bool("observer", subscription.observer())
      .Line();
}

std::string HolderText(const v1::SubscriptionStatus& holder) {
  const std::string user = holder.principal().empty() ? "" : "user " + holder.principal() + ", ";
  return TerminalText(
      fmt::format("held by {} ({}node {}{})", holder.client_id(), user, holder.node_id(),
                  holder.state() == v1::SESSION_STATE_PARKED ? ", disconnected" : ""));
}

std::string HolderJson(const v1::SubscriptionStatus& holder) {
  return JsonObject()
      .TextOrNull("client_id", holder.client_id())
      .TextOrNull("principal", holder.principal())
      .Text("node", holder.node_id())
      .TextOrNull("session_id", holder.session_id())
      .TextOrNull("address", holder.address())
      .Text("state", holder.state() == v1::SESSION_STATE_PARKED ? "parked" : "attended")
      .Line();
}

std::string DeliveryText(const WhyCommand& command, const v1::DeliveryVerdict& verdict,
                         const Style& style) {
  const v1::SessionStatus& session = verdict.session();
  const std::string client =
      TerminalText(verdict.has_session() ? session.client_id() : command.client);
  const bool is_unsure = verdict.uncertain();
  const std::string answer = verdict.reason().empty() ? style.Green("yes")
                             : is_unsure              ? style.Yellow("maybe not")
                                                      : style.Red("no");
  std::string text = fmt::format("{}: a message to {} {} {}\n", answer, TerminalText(command.topic),
                                 verdict.reason().empty() ? "reaches"
                                 : is_unsure              ? "may not reach"
                                                          : "does not reach",
                                 client);
  const auto add = [&text](std::string_view label, const std::string& line) {
    if (!line.empty()) text += fmt::format("{:<9}{}\n", label, TerminalText(line));
  };
  add("reason", verdict.reason() == "not_connected" ? "not connected: " + verdict.explanation()
                                                    : verdict.explanation());
  for (const v1::NearFilter& near : verdict.nearest()) {
    add("nearest", near.filter() + (near.problem().empty() ? "" : ": " + near.problem()));
  }
  add("fix", verdict.fix());
  for (const std::string& note : verdict.notes()) add("note", note);
  if (!verdict.has_session()) return text;
  add("session", fmt::format("{} on node {}, from {}{}", session.session_id(), session.node_id(),
                             session.address(),
                             session.principal().empty() ? "" : ", user " + session.principal()));
  return text;
}

std::string DeliveryJson(const WhyCommand& command, const v1::DeliveryVerdict& verdict,
                         const v1::DeliveryExplanation& explanation) {
  const v1::SessionStatus& session = verdict.session();
  const bool is_gone = verdict.has_session() &&
                       (verdict.reason() == "not_connected" || verdict.reason() == "unknown");
  return JsonObject()
      .Text("client", command.client)
      .Text("topic", command.topic)
      .Bool("reaches", verdict.reason().empty())
      .TextOrNull("reason", verdict.reason())
      .Bool("uncertain", verdict.uncertain())
      .Text("explanation", verdict.explanation())
      .TextOrNull("fix", verdict.fix())
      .Raw("notes", JsonArray(verdict.notes(), JsonString))
      .TextOrNull("session_id", session.session_id())
      .TextOrNull("client_id", session.client_id())
      .TextOrNull("principal", session.principal())
      .TextOrNull("node", session.node_id())
      .OptionalNumber("disconnected_ms",
                      is_gone ? std::optional(session.parked_ms()) : std::nullopt)
      .Number("dropped", session.dropped())
      .Number("client_dropped", session.client_dropped())
      .Raw("matching", JsonArray(verdict.matching(), SubscriptionJson))
      .Raw("nearest", JsonArray(verdict.nearest(), NearFilterJson))
      .Raw("refused_publishers", JsonArray(explanation.refused_publishers(), PublisherJson))
      .Raw("missing_nodes", JsonArray(explanation.missing_nodes(), MissingNodeJson))
      .Line();
}

std::string MissingNodeJson(const v1::MissingNode& node) {
  return JsonObject().Text("node", node.node_id()).Text("reason", node.reason()).Line();
}

}  // namespace belfry::cli
