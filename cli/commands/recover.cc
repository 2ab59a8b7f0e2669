// SPDX-License-Identifier: Apache-2.0
//
// belfry cluster recover: explains what would be lost, asks for confirmation, and has the nodes
// recover their shards (broker/replicas/group_recovery.h).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/question.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// The nodes first wait until they know which peers are lost, and large replicas take long to copy.
constexpr Duration kPreviewPatience = std::chrono::seconds(30);
constexpr Duration kRecoverPatience = std::chrono::minutes(10);

std::string GroupsText(const v1::RecoverTopicsResponse& lost) {
  return fmt::format("{} of {} shards", lost.groups(), lost.groups_in_all());
}

int Answer(const GlobalOptions& global, const v1::RecoverTopicsResponse& recovered) {
  std::string text = "nothing to recover: no topic has lost quorum";
  if (recovered.groups_in_all() == 0) {
    text = "nothing to recover: the available nodes know of no replicated topics";
  } else if (recovered.groups() != 0) {
    text = fmt::format("recovered {}; other nodes receive new replicas when they join",
                       GroupsText(recovered));
  }
  std::vector<std::string> missing;
  for (const std::string& node_id : recovered.missing()) missing.push_back(JsonString(node_id));
  const std::string json = JsonObject()
                               .Number("groups", recovered.groups())
                               .Raw("missing", fmt::format("[{}]", fmt::join(missing, ",")))
                               .Line();
  return PrintBlock(global.json ? json : text) ? 0 : Fail(kCannotWrite);
}

// Prints which nodes are missing and what that means. Returns their names.
std::string Explain(const v1::RecoverTopicsResponse& lost) {
  std::vector<std::string> nodes;
  for (const std::string& node_id : lost.missing()) nodes.push_back(TerminalText(node_id));
  std::string missing = fmt::format("{}", fmt::join(nodes, ", "));
  Remark("# nodes that are unavailable or have lost their disks: " + missing);
  if (lost.groups_without_copy() != 0) {
    Remark(fmt::format("# {} of {} shards have no replica on any available node.",
                       lost.groups_without_copy(), lost.groups_in_all()));
  }
  if (lost.groups() == 0) return missing;
  Remark(fmt::format("# {} have lost quorum and reject publishes.", GroupsText(lost)));
  Remark("# If one of these nodes can come back with its disk, wait for it, and you lose nothing.");
  Remark(
      "# Otherwise, the affected topics can continue from the most recent surviving replica. "
      "Messages that only the missing nodes had are lost, and readers receive RESET.");
  Remark(
      "# Make sure that the missing nodes are stopped, and empty node.data_dir before you restart "
      "them.");
  return missing;
}

int FailWithoutCopy(const v1::RecoverTopicsResponse& lost) {
  return Fail(
      fmt::format("{} of {} shards have no replica on any available node; start a node that has a "
                  "replica, or add --begin-empty to continue without their messages",
                  lost.groups_without_copy(), lost.groups_in_all()));
}

}  // namespace

int RunClusterRecover(const GlobalOptions& global, const ClusterRecoverCommand& command) {
  const auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  v1::RecoverTopicsRequest request;
  const auto lost = (*admin)->RecoverTopics(request, std::max(global.timeout, kPreviewPatience));
  if (!lost.ok()) return Fail(AdminProblem(lost.status()));
  if (lost->groups() == 0) {
    if (lost->groups_without_copy() == 0) return Answer(global, *lost);
    if (!command.begin_empty) return FailWithoutCopy(*lost);
  }
  if (!command.yes) {
    const std::string missing = Explain(*lost);
    if (!CanAsk()) {
      Fail("nothing was changed, because there is no terminal to confirm on; add --yes to recover");
      return kCannotAsk;
    }
    const uint32_t emptied = command.begin_empty ? lost->groups_without_copy() : 0;
    const std::string what = fmt::format(
        "this continues without {} and loses the messages that only they have{}", missing,
        emptied == 0 ? "" : fmt::format(", and all messages of {} shards", emptied));
    if (!Confirmed(global, what)) {
      return Fail("nothing was changed; answer y to recover");
    }
  }
  *request.mutable_give_up() = lost->missing();
  request.set_begin_empty(command.begin_empty);
  const auto recovered =
      (*admin)->RecoverTopics(request, std::max(global.timeout, kRecoverPatience));
  if (!recovered.ok()) return Fail(AdminProblem(recovered.status()));
  const int status = Answer(global, *recovered);
  return recovered->groups_without_copy() == 0 ? status : FailWithoutCopy(*recovered);
}

}  // namespace belfry::cli
