// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/connection/client_setup.h"
#include "cli/output/cluster_report.h"
#include "cli/terminal/printer.h"
#include "cli/text/advice.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// The first pause is short because scripts start a broker and wait at once; the last does not load
// a broker that takes long.
constexpr Duration kFirstPause = std::chrono::milliseconds(10);
constexpr Duration kLongestPause = std::chrono::milliseconds(250);
// A server that does not even refuse must not use up the time of the others.
constexpr Duration kTryPatience = std::chrono::seconds(1);

struct Look {
  bool done = false;
  // What to print when done, or why not.
  std::string text{};
  std::string json{};
  // The broker has answered.
  bool heard = true;
  // No answer came in time.
  bool late = false;
  // The broker does not answer us, and will not.
  std::string refusal{};
};

Look NotYet(const Status& status) {
  const bool refused = status.code() == StatusCode::kUnauthenticated ||
                       status.code() == StatusCode::kPermissionDenied;
  return {.text = TerminalText(MessageOf(status)),
          .heard = false,
          .late = status.code() == StatusCode::kDeadlineExceeded,
          .refusal = refused ? AdminProblem(status) : ""};
}

// Why some topics have fewer copies than they are to have; empty: none has.
std::string LackOf(const v1::ListNodesResponse& cluster, const v1::NodeStatus& node) {
  if (!node.forming().empty()) return TerminalText(node.forming());
  bool any = false;
  for (const v1::ClusterNode& one : cluster.nodes()) {
    any = any || one.copies().groups() != 0;
    if (one.node_id() == node.node_id() && one.copies().groups() != 0 &&
        node.store().state() == "offline") {
      return "the store is offline: " + TerminalText(node.store().reason());
    }
    if (one.copies().whole() < one.copies().groups()) {
      return fmt::format("node {} has replicas that are not in sync: {}",
                         TerminalText(one.node_id()), CopiesText(one.copies()));
    }
  }
  // There are none before all nodes that are to keep them have come.
  const bool is_well = any || cluster.nodes_size() < 2 || node.reasons().empty();
  return is_well ? "" : TerminalText(node.reasons(0));
}

Look LookAtNode(Admin& admin, bool copies, Duration patience) {
  const auto node = admin.GetNode(patience);
  if (!node.ok()) return NotYet(node.status());
  if (!node->ready()) {
    return {false,
            node->reasons().empty() ? "the node is not ready" : TerminalText(node->reasons(0)), ""};
  }
  if (copies) {
    const auto cluster = admin.ListNodes(patience);
    if (!cluster.ok()) return NotYet(cluster.status());
    if (std::string lack = LackOf(*cluster, *node); !lack.empty()) return {false, lack, ""};
  }
  return {true, fmt::format("ready: node {}", TerminalText(node->node_id())),
          JsonObject().Bool("ready", true).Text("node", node->node_id()).Line()};
}

Look LookAtTopic(Admin& admin, const TopicCount& wanted, Duration patience) {
  const auto topic = admin.GetTopic(wanted.topic, /*cluster=*/false, patience);
  if (!topic.ok()) return NotYet(topic.status());
  return {topic->subscribers() >= wanted.count,
          fmt::format("{} has {} of {} subscribers", TerminalText(wanted.topic),
                      topic->subscribers(), wanted.count),
          JsonObject()
              .Text("topic", wanted.topic)
              .Number("subscribers", topic->subscribers())
              .Number("nodes", topic->nodes())
              .Line()};
}

}  // namespace

int RunWait(const GlobalOptions& global, const WaitCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const SystemClock clock;
  const Instant deadline = clock.Now() + global.timeout;
  Duration pause = kFirstPause;
  Look told;
  while (true) {
    const Duration left = deadline - clock.Now();
    const Duration patience =
        std::clamp(left, Duration(std::chrono::milliseconds(1)), kTryPatience);
    Look look = command.subscribers ? LookAtTopic(**admin, *command.subscribers, patience)
                                    : LookAtNode(**admin, command.copies, patience);
    if (look.done) {
      return Printer().Line(global.json ? look.json : look.text) ? 0 : Fail(kCannotWrite);
    }
    if (!look.refusal.empty()) return Fail(look.refusal);
    // The last look often has hardly any time: it tells less than what the broker said before.
    if (!look.late || told.text.empty()) told = std::move(look);
    const Instant now = clock.Now();
    if (now >= deadline) {
      const std::string why =
          told.heard
              ? WithAdvice(told.text, "increase --timeout")
              : told.text + "; check that the broker is running at --server, or increase --timeout";
      return Fail(fmt::format("timed out after {} ms: {}", Millis(global.timeout).count(), why));
    }
    std::this_thread::sleep_for(std::min(pause, deadline - now));
    pause = std::min(pause * 2, kLongestPause);
  }
}

}  // namespace belfry::cli
