// SPDX-License-Identifier: Apache-2.0
//
// belfry backup: reads the state of the consumer groups, then requests all nodes' shares in
// parallel, and repeats that until it has every part that any node lists as needed. Shards change
// leaders, so a part may come from a different node in each round.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/backup/backup_manifest.h"
#include "cli/backup/file_copy.h"
#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/cluster_report.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/progress.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::cli {
namespace {

constexpr char kInterrupted[] = "interrupted before anything was saved; run the command again";
constexpr char kSettings[] = "topic-settings";
constexpr char kWholeStore[] = "store";
// The prefix of the parts that hold the data stored on one node only.
constexpr std::string_view kNodePartPrefix = "nodes/";

// How long to wait without receiving a new part. A shard elects a new leader within a second or
// two.
constexpr Duration kProgressPatience = std::chrono::seconds(30);
constexpr Duration kPause = std::chrono::milliseconds(200);

// Returns "node a" or "3 nodes".
std::string NodesText(const std::set<std::string>& nodes) {
  if (nodes.size() == 1) return fmt::format("node {}", TerminalText(*nodes.begin()));
  return Plural(nodes.size(), "node");
}

// Maps node ids to the addresses given with --server, if there are several. This machine may reach
// the nodes at other addresses than they advertise.
std::map<std::string, std::string> NamedServers(const GlobalOptions& global) {
  std::map<std::string, std::string> servers;
  if (global.servers.size() < 2) return servers;
  for (const std::string& server : global.servers) {
    GlobalOptions there = global;
    there.servers = {server};
    const auto admin = Admin::Create(there);
    const auto node = admin.ok() ? (*admin)->GetNode(global.timeout) : admin.status();
    if (node.ok()) servers[node->node_id()] = server;
  }
  return servers;
}

// Returns the nodes whose single-node parts are among `parts`.
std::vector<std::string> SoleOwnersOf(const std::set<std::string>& parts) {
  std::vector<std::string> nodes;
  for (const std::string& part : parts) {
    if (part.starts_with(kNodePartPrefix)) nodes.push_back(part.substr(kNodePartPrefix.size()));
  }
  return nodes;
}

class Backup {
 public:
  Backup(const GlobalOptions& global, FileCopy copy, Interrupt& interrupt)
      : global_(global), copy_(std::move(copy)), interrupt_(interrupt) {}

  // Fetches everything that the cluster stores on disk.
  Status TakeAll();
  // Fetches one node's own topics or, if `cluster` is set, its share of a cluster backup, if it can
  // provide one.
  Status Take(const std::vector<std::string>& servers, bool cluster);
  Status Finish();
  int Report(const BackupCommand& command) const;

 private:
  struct Settings {
    uint64_t version = 0;
    // Nullopt if the node has no runtime settings.
    std::optional<std::string> file;
  };

  Status TakeGroupState(Admin& admin);
  Status TakeFromEach(const std::vector<std::string>& servers);
  // Adds to `repeated` the parts that another node is already sending.
  Status TakeShare(const v1::BackupShare& share, std::set<std::string>& repeated);
  std::set<std::string> Missing() const;
  bool has_all() const { return !needed_parts_.empty() && Missing().empty(); }
  // Returns the error for an incomplete backup. `absent` lists the unavailable nodes, and `only_on`
  // those of them that hold the only replica of a topic.
  Status IncompleteError(const std::vector<std::string>& only_on,
                         const std::vector<std::string>& absent) const;

  const GlobalOptions& global_;
  // Guards the fields below while several calls of Take run.
  Mutex mutex_;
  FileCopy copy_;
  Interrupt& interrupt_;
  const SystemClock clock_;
  Progress progress_{clock_, Progress::ForPeople(global_)};
  // The newest settings that any node has sent.
  std::optional<Settings> settings_;
  // Of a cluster's backup.
  std::optional<v1::BackupPiece> group_state_;
  // The names of parts (BackupPart).
  std::set<std::string> received_parts_;
  std::set<std::string> needed_parts_;
  // The parts that contain files.
  std::set<std::string> stores_;
  // The node that was asked first, and all nodes that completed their response.
  std::string first_node_;
  std::set<std::string> nodes_;
  uint64_t topics_ = 0;
  std::optional<uint64_t> layout_;
  // The reasons why a node sent nothing in the latest round.
  bool moving_ = false;
  std::string problem_;
  // The first error that ends the backup.
  Status failure_;
};

Status Backup::TakeGroupState(Admin& admin) {
  // Wait longer than an election takes.
  const Instant deadline =
      clock_.Now() + std::max<Duration>(global_.timeout, std::chrono::seconds(10));
  while (true) {
    auto state = admin.BackupGroups(std::max(global_.timeout, kProgressPatience));
    if (state.ok()) {
      group_state_ = *std::move(state);
      return {};
    }
    if (state.status().code() != StatusCode::kUnavailable)
      return Unavailable(AdminProblem(state.status()));
    if (clock_.Now() >= deadline) {
      const auto cluster =
          admin.ListNodes(global_.timeout, nullptr).value_or(v1::ListNodesResponse());
      std::vector<std::string> all;
      for (const v1::ClusterNode& node : cluster.nodes()) all.push_back(node.node_id());
      problem_ = MessageOf(state.status());
      return IncompleteError({}, AbsentNodes(cluster, all));
    }
    if (interrupt_.Wait(kPause) == Interrupt::Cause::kSignal) return Unavailable(kInterrupted);
  }
}

// Each node takes its snapshots before it sends them, so all snapshots are from nearly the same
// moment.
Status Backup::TakeFromEach(const std::vector<std::string>& servers) {
  std::vector<std::future<void>> calls;
  calls.reserve(servers.size());
  for (const std::string& server : servers) {
    calls.push_back(std::async(std::launch::async, [this, &server] {
      const Status taken = Take({server}, /*cluster=*/true);
      const MutexLock lock(mutex_);
      failure_.Update(taken);
    }));
  }
  for (std::future<void>& call : calls) call.get();
  return failure_;
}

Status Backup::TakeShare(const v1::BackupShare& share, std::set<std::string>& repeated) {
  needed_parts_.insert(share.needs().begin(), share.needs().end());
  moving_ = moving_ || share.moving();
  if (share.parts().empty()) return {};
  if (layout_.value_or(share.layout()) != share.layout()) {
    return Unavailable(
        "topic settings changed during the backup, so some may be missing; run the command again");
  }
  layout_ = share.layout();
  for (const v1::BackupPart& part : share.parts()) {
    if (received_parts_.insert(part.name()).second) {
      topics_ += part.topics();
    } else {
      repeated.insert(part.name());
    }
  }
  return {};
}

Status Backup::Take(const std::vector<std::string>& servers, bool cluster) {
  GlobalOptions there = global_;
  there.servers = servers;
  auto admin = Admin::Create(there);
  if (!admin.ok()) return admin.status();
  v1::BackupRequest request;
  request.set_cluster(cluster);
  {
    const MutexLock lock(mutex_);
    request.mutable_has()->Assign(received_parts_.begin(), received_parts_.end());
  }
  bool has_begun = false;
  std::set<std::string> repeated;
  std::string node;
  Status taken;
  Settings settings;
  const auto take = [&](const v1::BackupPiece& piece) {
    const MutexLock lock(mutex_);
    has_begun = has_begun || !piece.has_share() || !piece.share().parts().empty();
    const size_t store = piece.file().find("/db/");
    if (piece.has_share()) {
      settings.version = piece.share().settings_version();
      taken = TakeShare(piece.share(), repeated);
    } else if (piece.file() == kSettings) {
      if (!settings.file) settings.file.emplace();
      settings.file->append(piece.bytes());
    } else if (!repeated.contains(piece.file().substr(0, store))) {
      taken = copy_.Append(piece.file(), piece.bytes(), servers.front());
      if (store != std::string::npos) stores_.insert(piece.file().substr(0, store));
    }
    progress_.Show([&] { return fmt::format("received {}", BytesText(copy_.bytes())); });
    return taken.ok() && failure_.ok() && !interrupt_.Ending();
  };
  const Status sent = (*admin)->Backup(request, global_.timeout, &node, take);
  const MutexLock lock(mutex_);
  progress_.Clear();
  if (interrupt_.Ending()) return Unavailable(kInterrupted);
  if (!taken.ok()) return taken;
  const std::string name = TerminalText(node);
  if (!sent.ok() && has_begun) {
    return Unavailable(
        fmt::format("node {} aborted the backup, so nothing was saved ({}); run the command again",
                    name, TerminalText(MessageOf(sent))));
  }
  if (!sent.ok()) {
    problem_ = AdminProblem(sent);
    if (!cluster) return Unavailable(problem_);
    problem_ = fmt::format("{}: {}", node.empty() ? servers.front() : "node " + name, problem_);
    return {};
  }
  if (first_node_.empty()) first_node_ = node;
  nodes_.insert(node);
  if (!settings_ || settings.version > settings_->version) settings_ = std::move(settings);
  return {};
}

std::set<std::string> Backup::Missing() const {
  std::set<std::string> missing;
  std::set_difference(needed_parts_.begin(), needed_parts_.end(), received_parts_.begin(),
                      received_parts_.end(), std::inserter(missing, missing.end()));
  return missing;
}

Status Backup::TakeAll() {
  Instant deadline = clock_.Now() + kProgressPatience;
  auto admin = Admin::Create(global_);
  if (!admin.ok()) return admin.status();
  const std::map<std::string, std::string> named = NamedServers(global_);
  for (bool is_first = true;; is_first = false) {
    std::string server;
    const auto cluster = (*admin)->ListNodes(global_.timeout, &server);
    if (!cluster.ok()) return Unavailable(AdminProblem(cluster.status()));
    if (is_first) {
      first_node_ = cluster->nodes().empty() ? "" : cluster->nodes(0).node_id();
      if (Status read = TakeGroupState(**admin); !read.ok()) return read;
    }
    moving_ = false;
    problem_.clear();
    const size_t had = received_parts_.size();
    std::vector<const v1::ClusterNode*> unaddressed;
    std::vector<std::string> servers;
    for (const v1::ClusterNode& node : cluster->nodes()) {
      const bool is_self = node.state() == "self";
      if (!(is_self || node.state() == "up" || node.state() == "drained")) continue;
      const auto known = named.find(node.node_id());
      const std::string& other = known == named.end() ? node.client_address() : known->second;
      if (!is_self && other.empty()) {
        unaddressed.push_back(&node);
        continue;
      }
      servers.push_back(is_self ? server : other);
    }
    if (Status taken = TakeFromEach(servers); !taken.ok()) return taken;
    if (has_all()) return {};
    if (received_parts_.size() != had) deadline = clock_.Now() + kProgressPatience;
    if (cluster->nodes_size() == 1 && !problem_.empty()) return Unavailable(problem_);
    std::vector<std::string> only_on = SoleOwnersOf(Missing());
    for (const v1::ClusterNode* node : unaddressed) {
      if (node->copies().leads() == 0 && std::ranges::count(only_on, node->node_id()) == 0)
        continue;
      return Unavailable("nothing was saved: " + NoClientAddress(node->node_id()));
    }
    std::vector<std::string> keepers = only_on;
    for (const v1::ClusterNode& node : cluster->nodes()) {
      if (node.copies().groups() != 0) keepers.push_back(node.node_id());
    }
    const std::vector<std::string> absent = AbsentNodes(*cluster, keepers);
    std::erase_if(only_on, [&](const std::string& node) {
      return std::find(absent.begin(), absent.end(), node) == absent.end();
    });
    if (!only_on.empty() || clock_.Now() >= deadline) return IncompleteError(only_on, absent);
    progress_.Show([] { return std::string("waiting for the leaders of replicated topics"); });
    if (interrupt_.Wait(kPause) == Interrupt::Cause::kSignal) return Unavailable(kInterrupted);
  }
}

Status Backup::IncompleteError(const std::vector<std::string>& only_on,
                               const std::vector<std::string>& absent) const {
  std::string remedy = "see belfry cluster";
  if (!absent.empty()) {
    remedy = fmt::format("start {}", fmt::join(absent, ", "));
  } else if (!problem_.empty()) {
    remedy = problem_;
  } else if (moving_) {
    // A node also reports this while a shard has no leader.
    remedy =
        "replicas are moving between nodes or have no leader: check belfry cluster and each node's "
        "free disk space";
  }
  std::string what = "some topics";
  if (!only_on.empty()) {
    what = fmt::format("topics stored only on {}", fmt::join(only_on, ", "));
  } else if (needed_parts_.empty()) {
    what = "consumer groups and topics";
  } else if (Missing().begin()->starts_with("groups/")) {
    what = "replicated topics";
  }
  return Unavailable(TerminalText(fmt::format(
      "the backup would be missing {}, so nothing was saved; {}, then run the command again", what,
      remedy)));
}

// Adds the lists that belfry restore uses to check that no store or file is missing.
Status Backup::Finish() {
  if (stores_.empty())
    return FailedPrecondition("the cluster has no persistent topics; see belfry topics");
  if (settings_ && settings_->file) {
    if (Status saved = copy_.Append(kSettings, *settings_->file); !saved.ok()) return saved;
  }
  if (!stores_.contains(kWholeStore)) {
    const Status listed =
        copy_.Append("parts", fmt::format("belfry-backup 1\n{}\n", fmt::join(stores_, "\n")));
    if (!listed.ok()) return listed;
    const Status added =
        group_state_ ? copy_.Append(group_state_->file(), group_state_->bytes()) : Status();
    if (!added.ok()) return added;
  }
  const StatusOr<std::string> manifest = ManifestOf(copy_.partial());
  if (!manifest.ok()) return manifest.status();
  if (Status saved = copy_.Append(kManifestFile, *manifest); !saved.ok()) return saved;
  return copy_.Finish();
}

int Backup::Report(const BackupCommand& command) const {
  if (global_.json) {
    JsonObject json;
    json.Text("node", first_node_);
    if (!command.local) json.Number("nodes", nodes_.size()).Number("topics", topics_);
    json.Text("folder", command.folder)
        .Number("files", copy_.files())
        .Number("bytes", copy_.bytes());
    return PrintBlock(json.Line()) ? 0 : Fail(kCannotWrite);
  }
  const std::string what = command.local ? "" : Plural(topics_, "topic") + " of ";
  const std::string text = fmt::format("backed up {}{}: {} in {} to {}", what, NodesText(nodes_),
                                       BytesText(copy_.bytes()), Plural(copy_.files(), "file"),
                                       TerminalText(command.folder));
  return PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

}  // namespace

int RunBackup(const GlobalOptions& global, const BackupCommand& command) {
  // Catch signals before there are any files to clean up.
  Interrupt interrupt;
  auto copy = FileCopy::Begin(command.folder);
  if (!copy.ok()) return Fail(MessageOf(copy.status()));
  Backup backup(global, *std::move(copy), interrupt);
  Status done = command.local ? backup.Take(global.servers, /*cluster=*/false) : backup.TakeAll();
  if (done.ok()) done = backup.Finish();
  return done.ok() ? backup.Report(command) : Fail(MessageOf(done));
}

}  // namespace belfry::cli
