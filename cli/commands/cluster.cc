// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <thread>

#include "cli/commands/commands.h"
#include "cli/commands/first_replicas.h"
#include "cli/commands/leader_watch.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/cluster_report.h"
#include "cli/output/node_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// Between looks at a node whose clients leave, and how long those may be late.
constexpr Duration kLook = std::chrono::milliseconds(50);
constexpr Duration kLate = std::chrono::seconds(2);
constexpr Duration kProgressLook = std::chrono::milliseconds(500);
constexpr int kLacksAfterLooks = 6;
// Longer than an election, or the restart of a node.
constexpr int kStuckAfterLooks = 30;
// What the node that answers knows may be older than the restart of another one.
constexpr int kWholeAfterLooks = 4;
// The broker waits for a change before this one.
constexpr Duration kTurnPatience = std::chrono::seconds(30);
constexpr Duration kFormingPatience = std::chrono::seconds(30);
constexpr char kNoCopies[] = "no topic is replicated; see the replicas setting in [[topics]]";

// As one of its nodes sees it.
struct Cluster {
  // Its address.
  std::string server;
  v1::ListNodesResponse answer;
};

StatusOr<Cluster> AskCluster(const GlobalOptions& global) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return admin.status();
  Cluster cluster;
  auto answer = (*admin)->ListNodes(global.timeout, &cluster.server);
  if (!answer.ok()) return MakeStatus(answer.status().code(), AdminProblem(answer.status()));
  cluster.answer = *std::move(answer);
  return cluster;
}

MissingLinks AskMissingLinks(const GlobalOptions& global, const Cluster& cluster) {
  if (cluster.answer.nodes_size() < 3) return {};
  GlobalOptions there = global;
  there.servers = {cluster.server};
  const auto admin = Admin::Create(there);
  const auto overview =
      admin.ok() ? (*admin)->GetClusterOverview(global.timeout) : admin.status();
  if (overview.ok()) return LinksBetweenOthers(cluster.answer, *overview);
  Remark("# cannot check the links between the other nodes: " + AdminProblem(overview.status()));
  return {};
}

StatusOr<v1::ClusterNode> Find(const Cluster& cluster, const std::string& node_id) {
  for (const v1::ClusterNode& node : cluster.answer.nodes()) {
    if (node.node_id() == node_id) return node;
  }
  return NotFound(fmt::format("the cluster has no node '{}'; list the nodes with belfry cluster",
                              TerminalText(node_id)));
}

// Where clients reach it; empty: that is not known.
const std::string& AddressOf(const Cluster& cluster, const v1::ClusterNode& node) {
  return node.state() == "self" ? cluster.server : node.client_address();
}

StatusOr<std::unique_ptr<Admin>> AdminOf(const GlobalOptions& global, const Cluster& cluster,
                                         const v1::ClusterNode& node) {
  GlobalOptions there = global;
  there.servers = {AddressOf(cluster, node)};
  if (there.servers.front().empty()) return FailedPrecondition(NoClientAddress(node.node_id()));
  return Admin::Create(there);
}

bool IsThere(const v1::ClusterNode& node) { return node.state() == "up" || node.state() == "self"; }
// It takes part in topics with copies.
bool Runs(const v1::ClusterNode& node) { return IsThere(node) || node.state() == "drained"; }

// Another node than this serves clients, as it says itself.
bool AnotherServes(const GlobalOptions& global, const Cluster& cluster,
                   const std::string& node_id) {
  const auto& nodes = cluster.answer.nodes();
  return std::any_of(nodes.begin(), nodes.end(), [&](const v1::ClusterNode& node) {
    if (node.node_id() == node_id || !IsThere(node)) return false;
    const auto admin = AdminOf(global, cluster, node);
    if (!admin.ok()) return false;
    const auto status = (*admin)->GetNode(global.timeout);
    return status.ok() && status->ready();
  });
}

// Another node that is to keep copies, and is not there; empty: all are.
std::string OtherThatIsAway(const Cluster& cluster, const std::string& node_id) {
  for (const v1::ClusterNode& node : cluster.answer.nodes()) {
    if (node.node_id() != node_id && node.copies().groups() != 0 && !Runs(node)) {
      return TerminalText(node.node_id());
    }
  }
  return "";
}

// For that one.
std::string AwayText(const std::string& away) {
  if (away.empty()) return "";
  return fmt::format("; {} is unavailable: start it, or remove it with belfry cluster remove {}",
                     away, away);
}

// No copy moves any more, but for those that wait for a node that is away.
bool Settled(const Cluster& cluster) {
  uint32_t leaves = 0;
  bool away = false;
  for (const v1::ClusterNode& node : cluster.answer.nodes()) {
    const v1::NodeCopies& copies = node.copies();
    if (copies.whole() != copies.groups() && Runs(node)) return false;
    away = away || copies.whole() != copies.groups();
    leaves += copies.leaves();
  }
  return leaves == 0 || away;
}

bool AnyCopies(const Cluster& cluster) {
  const auto& nodes = cluster.answer.nodes();
  return std::any_of(nodes.begin(), nodes.end(),
                     [](const v1::ClusterNode& node) { return node.copies().groups() != 0; });
}

// By how long the copies took that have come since.
std::string LeftText(std::chrono::steady_clock::time_point since, uint64_t came, uint64_t missing) {
  if (came == 0 || missing == 0) return "";
  const auto took = std::chrono::steady_clock::now() - since;
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(took * missing / came);
  return fmt::format(", about {} left", AgeText(static_cast<uint64_t>(left.count())));
}

// The clients that are still connected to a drained node.
struct Remaining {
  uint64_t sessions = 0;
  // Plain Subscribe calls, which the node serves again when they return.
  uint64_t streams = 0;
};

// How many are still there when all have left, or the time is over.
StatusOr<Remaining> AwaitLeaving(Admin& admin, Duration at_most, Duration patience) {
  const auto end = std::chrono::steady_clock::now() + at_most;
  while (true) {
    const auto node = admin.GetNode(patience);
    if (!node.ok()) return node.status();
    Remaining left;
    for (const char* client : {"subscribe-call", "console"}) {
      v1::ListSessionsRequest request;
      request.set_client(client);
      const auto take = [&](const v1::SessionStatus& one) {
        left.streams += one.client_id() == client ? 1 : 0;
        return true;
      };
      if (Status listed = admin.ListSessions(request, patience, take); !listed.ok()) return listed;
    }
    left.sessions = node->sessions() -
                    std::min<uint64_t>(node->sessions(), node->sessions_parked() + left.streams);
    if (left.sessions == 0 || std::chrono::steady_clock::now() >= end) return left;
    std::this_thread::sleep_for(kLook);
  }
}

int Answer(const GlobalOptions& global, const JsonObject& json, const std::string& text) {
  return PrintBlock((global.json ? json.Line() : text) + "\n") ? 0 : Fail(kCannotWrite);
}

// `left` is shown with it, and alone is no reason to show it again.
struct CopyProgress {
  std::string now{};
  std::string left{};
  std::string away{};
};

// Looks at the cluster again and again, until `look` has the exit status.
int Follow(const GlobalOptions& global,
           const std::function<std::optional<int>(const Cluster&, CopyProgress&)>& look,
           bool awaits_shards = true) {
  const auto end = std::chrono::steady_clock::now() + global.timeout;
  const auto formed_by =
      global.timeout_given ? end : std::chrono::steady_clock::now() + kFormingPatience;
  std::string said;
  while (true) {
    const auto cluster = AskCluster(global);
    if (!cluster.ok()) return Fail(MessageOf(cluster.status()));
    CopyProgress progress;
    if (AnyCopies(*cluster)) {
      if (const std::optional<int> status = look(*cluster, progress)) return *status;
    } else {
      // A node that is not ready may be forming the first shards.
      const std::string problem = TerminalText(cluster->answer.nodes(0).problem());
      if (problem.empty()) return Fail(kNoCopies);
      if (!awaits_shards || std::chrono::steady_clock::now() >= formed_by) {
        return Fail("no shard exists, and the node is not ready: " + problem);
      }
      progress.now = "# waiting for the first shards: " + problem;
    }
    const std::string news = progress.now + progress.away;
    if (!progress.now.empty() && news != said) {
      if (said.empty())
        Remark("# the operation continues on the nodes even if you interrupt this command");
      Remark(progress.now + progress.left + progress.away);
      said = news;
    }
    if (global.timeout_given && std::chrono::steady_clock::now() >= end) {
      return Fail(
          "not finished within --timeout; the operation continues on the nodes, and belfry cluster "
          "balance shows its progress");
    }
    std::this_thread::sleep_for(kProgressLook);
  }
}

// Until the node has all messages that it is to keep. `replaces`: it had them on a disk that is
// gone.
int AwaitCopies(const GlobalOptions& global, const std::string& node_id, bool replaces) {
  const std::string name = TerminalText(node_id);
  const std::string start = replaces ? fmt::format("start {} with an empty node.data_dir", name)
                                     : fmt::format("restart {}", name);
  const auto began = std::chrono::steady_clock::now();
  std::optional<uint64_t> first;
  LeaderWatch leaders;
  int idle_looks = 0;
  int whole_looks = 0;
  return Follow(global, [&](const Cluster& cluster, CopyProgress& progress) -> std::optional<int> {
    const auto node = Find(cluster, node_id);
    if (!node.ok()) return Fail(MessageOf(node.status()));
    const v1::NodeCopies& copies = node->copies();
    // The node that answers may not know yet.
    idle_looks = copies.groups() == 0 ? idle_looks + 1 : 0;
    if (idle_looks == kLacksAfterLooks) {
      return Fail(fmt::format("{} has no replicas assigned; see belfry cluster add", name));
    }
    if (idle_looks != 0) return std::nullopt;
    const uint64_t whole = copies.whole();
    const bool there = IsThere(*node);
    const bool has_all = there && whole == copies.groups() && Settled(cluster);
    whole_looks = has_all ? whole_looks + 1 : 0;
    if (has_all && whole_looks < kWholeAfterLooks) return std::nullopt;
    if (has_all) {
      return Answer(global,
                    JsonObject()
                        .Text("node", node_id)
                        .Number("groups", copies.groups())
                        .Number("whole", whole),
                    fmt::format("{} has all {} replicas in sync", name, copies.groups()));
    }
    if (replaces && leaders.MajorityMayBeLost(cluster.answer, whole)) {
      const std::string away = OtherThatIsAway(cluster, node_id);
      return Fail(fmt::format(
          "{}, so quorum may be lost; bring {} back with its original disk, then try again",
          away.empty() ? "other nodes are also missing messages"
                       : fmt::format("{} is also unavailable", away),
          away.empty() ? "a node" : "it"));
    }
    if (!there) {
      progress.now = fmt::format("# waiting for {}: {}", name, start);
      if (!node->problem().empty()) progress.left = "; " + TerminalText(node->problem());
      return std::nullopt;
    }
    if (!first) first = whole;
    progress.now = fmt::format("# {} has {} of {} replicas in sync", name, whole, copies.groups());
    if (whole == copies.groups()) progress.now += ", other nodes are still catching up";
    progress.away = AwayText(OtherThatIsAway(cluster, node_id));
    progress.left = LeftText(began, whole - std::min(whole, *first), copies.groups() - whole);
    return std::nullopt;
  });
}

// The broker waits a while for nodes that are to be added.
void TellWhoIsAwaited(const GlobalOptions& global, const std::vector<std::string>& node_ids) {
  const auto cluster = AskCluster(global);
  if (!cluster.ok()) return;
  for (const std::string& node_id : node_ids) {
    const auto node = Find(*cluster, node_id);
    if (node.ok() && Runs(*node)) continue;
    Remark(
        fmt::format("# waiting for {}: start it with the same [cluster] section as the other nodes",
                    TerminalText(node_id)));
  }
}

// Returns what an operator must do before replicas can move off the node; empty if nothing is
// known.
std::string RemovalObstacle(const GlobalOptions& global, const Cluster& cluster,
                            const std::string& node_id) {
  if (LeaderWatch::SomeLackLeaders(cluster.answer)) {
    return "some shards have no leader: start the unavailable nodes with their disks, or run "
           "belfry cluster recover if those are lost";
  }
  if (const std::string away = OtherThatIsAway(cluster, node_id); !away.empty()) {
    return fmt::format(
        "{0} is unavailable: start it, with an empty node.data_dir if its disk is lost, or replace "
        "it (belfry cluster add, then belfry cluster remove {0})",
        away);
  }
  for (const v1::ClusterNode& node : cluster.answer.nodes()) {
    if (node.copies().whole() == node.copies().groups()) continue;
    const auto admin = AdminOf(global, cluster, node);
    const auto status = admin.ok() ? (*admin)->GetNode(global.timeout) : admin.status();
    if (status.ok() && !status->replicas_problem().empty()) {
      return TerminalText(fmt::format("node {} cannot take replicas ({})", node.node_id(),
                                      status->replicas_problem()));
    }
  }
  return "";
}

// Until other nodes have all that it had.
int AwaitNoCopies(const GlobalOptions& global, const std::string& node_id) {
  const std::string name = TerminalText(node_id);
  const auto began = std::chrono::steady_clock::now();
  std::optional<uint32_t> first;
  int added_looks = 0;
  int stuck_looks = 0;
  uint32_t left_before = 0;
  return Follow(global, [&](const Cluster& cluster, CopyProgress& progress) -> std::optional<int> {
    uint32_t left = 0;
    for (const v1::ClusterNode& node : cluster.answer.nodes()) {
      if (node.node_id() != node_id) continue;
      left = node.copies().leaves() + node.copies().groups();
      // The node that answers may not know yet.
      added_looks = node.copies().groups() == 0 ? 0 : added_looks + 1;
    }
    if (added_looks == kLacksAfterLooks) {
      return Fail(fmt::format("{} was added back to the cluster during the removal", name));
    }
    if (left == 0 && Settled(cluster)) {
      return Answer(global, JsonObject().Text("node", node_id).Number("groups", 0),
                    fmt::format("{} has no replicas left and can be stopped", name));
    }
    const bool has_moved = std::exchange(left_before, left) != left;
    const std::string obstacle = has_moved ? "" : RemovalObstacle(global, cluster, node_id);
    stuck_looks = obstacle.empty() ? 0 : stuck_looks + 1;
    if (stuck_looks == kStuckAfterLooks) {
      return Fail(
          fmt::format("the removal cannot finish, because {}. It then continues by itself; keep "
                      "the disk of {} until this command succeeds",
                      obstacle, name));
    }
    if (!first) first = left;
    progress.now = left == 0 ? std::string("# other nodes are still catching up")
                             : fmt::format("# {} still has {} {} to move to other nodes", name,
                                           left, left == 1 ? "replica" : "replicas");
    progress.left = LeftText(began, *first - std::min(left, *first), left);
    progress.away = AwayText(OtherThatIsAway(cluster, node_id));
    return std::nullopt;
  });
}

}  // namespace

int RunCluster(const GlobalOptions& global) {
  const auto cluster = AskCluster(global);
  if (!cluster.ok()) return Fail(MessageOf(cluster.status()));
  const bool with_labels = HasLabels(cluster->answer);
  ListPrinter list(global, ClusterColumns(with_labels));
  MissingLinks cuts = AskMissingLinks(global, *cluster);
  for (v1::ClusterNode node : cluster->answer.nodes()) {
    const std::vector<std::string>& unlinked = cuts[node.node_id()];
    if (!unlinked.empty() && node.problem().empty()) {
      node.set_problem(fmt::format("no link with {}", fmt::join(unlinked, ", ")));
    }
    if (global.json) {
      list.Json(ClusterNodeJson(node, unlinked));
    } else {
      list.Row([&](Table& table) { AddTo(table, node, with_labels); });
    }
  }
  return list.End() ? 0 : Fail(kCannotWrite);
}

int RunClusterReplace(const GlobalOptions& global, const ClusterReplaceCommand& command) {
  return AwaitCopies(global, command.node_id, /*replaces=*/true);
}

int RunClusterChange(const GlobalOptions& global, const ClusterChangeCommand& command) {
  const auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  if (!command.remove) TellWhoIsAwaited(global, command.node_ids);
  for (const std::string& node_id : command.node_ids) {
    v1::ChangeNodesRequest request;
    (command.remove ? request.mutable_remove() : request.mutable_add())->assign(node_id);
    // All at once; a broker that does not know this field gets them one after the other.
    if (!command.remove) {
      request.mutable_add_too()->Assign(command.node_ids.begin(), command.node_ids.end());
    }
    const auto nodes = (*admin)->ChangeNodes(request, std::max(global.timeout, kTurnPatience));
    if (!nodes.ok()) return Fail(AdminProblem(nodes.status()));
    if (!nodes->may_replicate()) continue;
    const Status replicated =
        ReplicateOnto({nodes->nodes().begin(), nodes->nodes().end()}, **admin, global.timeout);
    if (!replicated.ok()) return Fail(MessageOf(replicated));
  }
  const auto cluster = AskCluster(global);
  if (!cluster.ok()) return Fail(MessageOf(cluster.status()));
  const bool any_copies = AnyCopies(*cluster);
  int status = 0;
  for (const std::string& node_id : command.node_ids) {
    if (!any_copies) {
      status =
          Answer(global, JsonObject().Text("node", node_id).Number("groups", 0),
                 fmt::format("{} {} replicas; no topic is replicated yet", TerminalText(node_id),
                             command.remove ? "will not host" : "will host"));
    } else if (command.remove) {
      status = AwaitNoCopies(global, node_id);
    } else {
      status = AwaitCopies(global, node_id, /*replaces=*/false);
    }
    if (status != 0) break;
  }
  return status;
}

int RunClusterCopies(const GlobalOptions& global, const ClusterCopiesCommand& command) {
  const auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  v1::ChangeNodesRequest request;
  request.set_copies(static_cast<uint32_t>(command.copies));
  const auto nodes = (*admin)->ChangeNodes(request, std::max(global.timeout, kMovePatience));
  if (!nodes.ok()) return Fail(AdminProblem(nodes.status()));
  JsonObject json;
  json.Number("copies", command.copies);
  if (const std::string& pinned = nodes->pinned_replicas(); !pinned.empty()) {
    json.Text("warning", pinned);
    Remark("warning: " + TerminalText(pinned));
  }
  return Answer(global, json,
                fmt::format("persistent topics have {} unless their replicas setting overrides it",
                            command.copies == 1   ? "one replica"
                            : command.copies == 3 ? "three replicas"
                                                  : "five replicas"));
}

int RunClusterBalance(const GlobalOptions& global, const ClusterBalanceCommand& command) {
  const auto look = [&](const Cluster& cluster, CopyProgress& progress) -> std::optional<int> {
    if (command.dry_run) {
      ListPrinter list(global, BalanceColumns());
      for (const v1::ClusterNode& node : cluster.answer.nodes()) {
        if (!node.has_copies()) continue;
        if (global.json) {
          list.Json(BalanceJson(node));
        } else {
          list.Row([&](Table& table) { AddBalanceTo(table, node); });
        }
      }
      return list.End() ? 0 : Fail(kCannotWrite);
    }
    uint32_t leaders = 0;
    for (const v1::ClusterNode& node : cluster.answer.nodes()) {
      const v1::NodeCopies& copies = node.copies();
      leaders += copies.to_lead() - std::min(copies.to_lead(), copies.leads());
    }
    const bool settled = Settled(cluster);
    const bool spread = settled && leaders == 0;
    const std::string away = OtherThatIsAway(cluster, "");
    if (spread && away.empty()) {
      return Answer(global, JsonObject().Number("leaders", 0), "replicas and leaders are balanced");
    }
    progress.now = spread    ? "# replicas and leaders are balanced across the available nodes"
                   : settled ? fmt::format("# leaders still to move: {}", leaders)
                             : "# replicas are still moving; see belfry cluster";
    progress.away = AwayText(away);
    return std::nullopt;
  };
  return Follow(global, look, /*awaits_shards=*/!command.dry_run);
}

int RunNodeShow(const GlobalOptions& global, const NodeShowCommand& command) {
  const auto cluster = AskCluster(global);
  if (!cluster.ok()) return Fail(MessageOf(cluster.status()));
  const auto node = Find(*cluster, command.node_id);
  if (!node.ok()) return Fail(MessageOf(node.status()));
  const auto admin = AdminOf(global, *cluster, *node);
  const auto status =
      admin.ok() ? (*admin)->GetNode(global.timeout) : StatusOr<v1::NodeStatus>(admin.status());
  const Style style = Style::For(STDOUT_FILENO, global);
  const std::string& address = AddressOf(*cluster, *node);
  std::string own;
  if (status.ok()) {
    own = global.json ? NodeJson(*status, address) : NodeText(*status, address, style);
  }
  const std::string text =
      global.json ? NodeShowJson(*node, own)
                  : NodeShowText(*node, own, cluster->answer.nodes(0).node_id(), style);
  if (!PrintBlock(text)) return Fail(kCannotWrite);
  if (!status.ok() && !global.json) Remark("# " + AdminProblem(status.status()));
  return 0;
}

int RunNodeDrain(const GlobalOptions& global, const NodeDrainCommand& command) {
  const auto cluster = AskCluster(global);
  if (!cluster.ok()) return Fail(MessageOf(cluster.status()));
  const auto node = Find(*cluster, command.node_id);
  if (!node.ok()) return Fail(MessageOf(node.status()));
  const auto admin = AdminOf(global, *cluster, *node);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  if (!command.undrain && !AnotherServes(global, *cluster, command.node_id)) {
    return Fail(
        fmt::format("no other node accepts clients, so the clients of {} have nowhere to go; first "
                    "undrain another node with belfry node undrain",
                    TerminalText(command.node_id)));
  }
  const auto window = (*admin)->DrainNode(command.node_id, command.undrain, global.timeout);
  if (!window.ok()) return Fail(AdminProblem(window.status()));
  uint64_t left = 0;
  if (!command.undrain) {
    const auto leaving = AwaitLeaving(**admin, *window + kLate, global.timeout);
    if (!leaving.ok()) return Fail(AdminProblem(leaving.status()));
    left = leaving->sessions;
    if (leaving->streams != 0)
      Remark(fmt::format("# plain gRPC subscribers that remain until the node stops: {}",
                         leaving->streams));
  }
  if (global.json) {
    JsonObject json;
    json.Text("node", command.node_id).Bool("drained", !command.undrain).Number("left", left);
    if (!PrintBlock(json.Line() + "\n")) return Fail(kCannotWrite);
  } else {
    const std::string_view now = command.undrain ? "accepts clients again" : "is drained";
    if (!PrintBlock(fmt::format("{} {}\n", TerminalText(command.node_id), now))) {
      return Fail(kCannotWrite);
    }
  }
  if (left == 0) return 0;
  return Fail(
      fmt::format("{} sessions are still on the node; list them with belfry sessions --server {}",
                  left, AddressOf(*cluster, *node)));
}

}  // namespace belfry::cli
