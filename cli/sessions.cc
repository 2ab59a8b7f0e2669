// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <string>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/commands.h"
#include "cli/json_writer.h"
#include "cli/list_printer.h"
#include "cli/printer.h"
#include "cli/session_report.h"
#include "cli/text.h"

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

}  // namespace

int RunSessions(const GlobalOptions& global, const SessionsCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  ListPrinter list(global, SessionColumns());
  v1::SessionStatus missing;
  const Status status = (*admin)->ListSessions(
      command.slow_only, !command.local, global.timeout, [&](const v1::SessionStatus& session) {
        if (session.missing_nodes_size() != 0) {
          missing = session;
          return true;
        }
        return global.json ? list.Json(SessionJson(session))
                           : list.Row([&](Table& table) { AddTo(table, session); });
      });
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0) {
    Remark(command.slow_only ? "# no slow sessions" : "# no sessions");
  }
  for (const v1::MissingNode& node : missing.missing_nodes()) {
    Remark(fmt::format("# sessions on node {} are not listed: {}", TerminalText(node.node_id()),
                       TerminalText(node.reason())));
  }
  return 0;
}

int RunSessionShow(const GlobalOptions& global, const SessionShowCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto session = (*admin)->GetSession(command.session_id, global.timeout);
  if (!session.ok()) return Fail(AdminProblem(session.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  return PrintBlock(global.json ? SessionJson(*session) : SessionText(*session, style))
             ? 0
             : Fail(kCannotWrite);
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
