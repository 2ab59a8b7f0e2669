// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <string>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/node_report.h"
#include "cli/terminal/printer.h"

namespace belfry::cli {

int RunStatus(const GlobalOptions& global) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  std::string server;
  const auto node = (*admin)->GetNode(global.timeout, &server);
  if (!node.ok()) return Fail(AdminProblem(node.status()));
  // Itself first. Without an answer the rest is as good.
  const auto cluster = (*admin)->ListNodes(global.timeout);
  const v1::NodeCopies* copies = nullptr;
  if (cluster.ok() && cluster->nodes_size() != 0 && cluster->nodes(0).has_copies()) {
    copies = &cluster->nodes(0).copies();
  }
  const Style style = Style::For(STDOUT_FILENO, global);
  return PrintBlock(global.json ? NodeJson(*node, server, copies)
                                : NodeText(*node, server, style, copies))
             ? 0
             : Fail(kCannotWrite);
}

}  // namespace belfry::cli
