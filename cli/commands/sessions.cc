// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/commands/subscriptions.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/delivery_report.h"
#include "cli/output/session_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/admin/session_order.h"

namespace belfry::cli {

namespace {

// What to do about a session that the node does not have, because another one does. Empty: none
// does.
std::string NodeOf(Admin& admin, const SessionKickCommand& command, Duration patience) {
  const auto session = admin.GetSession(command.session_id, patience);
  const auto cluster = admin.ListNodes(patience);
  if (!session.ok() || !cluster.ok()) return "";
  for (const v1::ClusterNode& node : cluster->nodes()) {
    if (node.node_id() != session->node_id() || node.client_address().empty()) continue;
    return fmt::format("the session is on node {}; add --server {}", TerminalText(node.node_id()),
                       TerminalText(node.client_address()));
  }
  return "";
}

// By an id, or else by the name of a client or user.
StatusOr<std::vector<v1::SessionStatus>> FindSessions(Admin& admin, const std::string& name,
                                                      Duration patience) {
  Status none = NotFound(fmt::format(
      "found no session of the client or user {0}; belfry why {0} TOPIC says when it left",
      TerminalText(name)));
  if (ParseSessionId(name).ok()) {
    const auto session = admin.GetSession(name, patience);
    if (session.ok()) return std::vector{*session};
    none = session.status();
    if (none.code() != StatusCode::kNotFound) return none;
  }
  v1::ListSessionsRequest request;
  request.set_cluster(true);
  request.set_client(name);
  std::vector<v1::SessionStatus> found;
  const Status listed = admin.ListSessions(request, patience, [&](const v1::SessionStatus& one) {
    if (one.missing_nodes().empty()) found.push_back(one);
    if (!ParseSessionId(name).ok()) TellMissing("sessions", one.missing_nodes());
    return true;
  });
  if (!listed.ok() || found.empty()) return listed.ok() ? none : listed;
  return found;
}

// Evicted clients have no session any more, so the list lacks them.
void TellEvictions(Admin& admin, const SessionsCommand& command, Duration patience) {
  const auto own = admin.GetNode(patience);
  if (!own.ok()) return;
  std::vector<v1::NodeStatus> nodes = {*own};
  if (!command.local && own->cluster_nodes() > 1) {
    const v1::Overview cluster = admin.GetClusterOverview(patience).value_or(v1::Overview());
    for (const v1::NodeStatus& other : cluster.statuses()) {
      if (other.node_id() != own->node_id()) nodes.push_back(other);
    }
  }
  for (const v1::NodeStatus& node : nodes) {
    for (const v1::Eviction& one : node.recent_evictions()) {
      const bool is_wanted = command.client.empty() || command.client == one.client_id() ||
                             command.client == one.principal();
      if (is_wanted) Remark(EvictionText(node.node_id(), one));
    }
  }
}

}  // namespace

int RunSessions(const GlobalOptions& global, const SessionsCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  ListPrinter list(global, SessionColumns(), command.limit);
  v1::ListSessionsRequest request;
  request.set_slow_only(command.slow_only);
  request.set_cluster(!command.local);
  request.set_client(command.client);
  v1::SessionStatus missing;
  // One more than the limit shows that there are more.
  SessionOrder order(command.limit ? *command.limit + 1 : SIZE_MAX,
                     {command.order.value_or(SessionSort::kName)});
  const Status status =
      (*admin)->ListSessions(request, global.timeout, [&](const v1::SessionStatus& session) {
        if (!session.missing_nodes().empty()) {
          missing = session;
        } else if (command.order) {
          order.Add(session);
        } else {
          return list.Add(session, SessionJson);
        }
        return true;
      });
  for (const v1::SessionStatus& session : order.Take()) {
    if (!list.Add(session, SessionJson)) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0) {
    TellNone(command.slow_only ? "slow sessions" : "sessions", missing.missing_nodes().empty());
  }
  TellMissing("sessions", missing.missing_nodes());
  TellEvictions(**admin, command, global.timeout);
  return 0;
}

int RunSessionShow(const GlobalOptions& global, const SessionShowCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto sessions = FindSessions(**admin, command.session_id, global.timeout);
  if (!sessions.ok()) return Fail(AdminProblem(sessions.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  for (const v1::SessionStatus& session : *sessions) {
    SomeSubscriptions filters(**admin, "", session.session_id(), command.limit, global.timeout);
    // Only the session's own node matters.
    std::erase_if(filters.missing, [&](auto& node) { return node.node_id() != session.node_id(); });
    std::string text = &session == &sessions->front() ? "" : "\n";
    text += SessionText(session, style);
    for (const v1::SubscriptionStatus& one : filters.list) {
      text += fmt::format("{:<16}{}\n", &one == &filters.list.front() ? "filters" : "",
                          FilterText(one));
    }
    if (!PrintBlock(global.json ? filters.AddedTo(SessionJson(session), "filters") : text)) {
      return Fail(kCannotWrite);
    }
    filters.TellRest("belfry subscriptions --client " + session.session_id());
  }
  return 0;
}

int RunSessionKick(const GlobalOptions& global, const SessionKickCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  if (Status status = (*admin)->KickSession(command.session_id, global.timeout); !status.ok()) {
    const std::string elsewhere =
        status.code() == StatusCode::kNotFound ? NodeOf(**admin, command, global.timeout) : "";
    return Fail(elsewhere.empty() ? AdminProblem(status) : elsewhere);
  }
  const std::string json =
      JsonObject().Text("session_id", command.session_id).Bool("kicked", true).Line();
  return PrintBlock(global.json ? json : fmt::format("kicked: session {}", command.session_id))
             ? 0
             : Fail(kCannotWrite);
}

}  // namespace belfry::cli
