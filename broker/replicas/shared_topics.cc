// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/shared_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <set>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/node_news.h"
#include "broker/replicas/known_groups.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "common/fnv1a.h"

namespace belfry::replicas {
namespace {

// How long HasCaughtUp waits for shards without a leader.
constexpr Duration kLeaderPatience = std::chrono::seconds(5);

// Returns the replication factors above 1 that the rules ask for.
std::set<uint64_t> ReplicationFactorsNamedBy(const std::vector<store::FilterSettings>& rules) {
  std::set<uint64_t> copies;
  for (const store::FilterSettings& rule : rules) {
    if (rule.settings.replicas > 1) copies.insert(rule.settings.replicas);
  }
  return copies;
}

// Returns the replication factors of the shards that have a replica in `directory`.
std::set<uint64_t> ReplicationFactorsIn(const std::string& directory) {
  constexpr std::string_view kGroup = "group-";
  std::set<uint64_t> copies;
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(directory, none)) {
    const std::string name = entry.path().filename().string();
    if (!name.starts_with(kGroup)) continue;
    uint32_t group = 0;
    std::from_chars(name.data() + kGroup.size(), name.data() + name.size(), group);
    copies.insert(ShardMap::ReplicasOf(group));
  }
  return copies;
}

}  // namespace

SharedTopics::SharedTopics(const Options& options)
    : options_(options.settings),
      node_(options.node),
      recovery_(*this, options_.clock, options_.log) {}

StatusOr<std::unique_ptr<SharedTopics>> SharedTopics::Open(const Options& options) {
  std::unique_ptr<SharedTopics> topics(new SharedTopics(options));
  if (Status opened = topics->OpenSettings(); !opened.ok()) return opened;
  topics->OpenReplicas(options);
  return topics;
}

Status SharedTopics::OpenSettings() {
  auto settings = SettingsExchange::Open(options_, *this);
  if (!settings.ok()) return settings.status();
  settings_ = *std::move(settings);
  changes_ = std::make_unique<SettingsChanges>(*settings_);
  ApplyStorageNodes();
  return {};
}

void SharedTopics::OpenReplicas(const Options& options) {
  const std::string directory = options_.data_dir + "/replicas";
  auto opened = ReplicaHost::Open({.node_id = options_.node_id,
                                   .homes = settings_->homes(),
                                   .keepers = settings_->explicit_storage_nodes(),
                                   .zones = settings_->zones(),
                                   .here = ReplicationFactorsIn(directory),
                                   .copies = ReplicationFactorsNamedBy(options_.file),
                                   .directory = directory,
                                   .disk = options.disk,
                                   .topics = options_.topics,
                                   .listener = options.listener,
                                   .clock = options_.clock,
                                   .log = options_.log,
                                   .settings = *settings_,
                                   .announcer = options_.announcer,
                                   .post = options_.post});
  if (opened.ok()) {
    replicas_ = *std::move(opened);
  } else {
    ContinueWithoutReplicas(opened.status());
  }
  core::ReplayCatalog* const here = replicas_ == nullptr ? &options_.topics : &replicas_->topics();
  logs_ = std::make_unique<SharedLogs>(
      node_, *here, options_.clock,
      SharedLogsOptions{
          .node_id = options_.node_id, .nodes = settings_->homes(), .copies = replicas_.get()});
  if (replicas_ != nullptr) replicas_->ForwardThrough(*logs_);
  node_.replay = logs_.get();
}

// The node stays useful: other nodes have replicas, and live topics need none.
void SharedTopics::ContinueWithoutReplicas(const Status& why) {
  no_replicas_reason_ = fmt::format("this node has no replicas: {}", MessageOf(why));
  if (why.code() == StatusCode::kDataLoss) {
    no_replicas_reason_ +=
        "; stop it, move its directory of replicas aside, and restart it: it rebuilds its replicas "
        "from the other nodes";
  }
  options_.log.Error("this node continues without replicas", {{"why", MessageOf(why)}});
}

// ---- with the mesh

Status SharedTopics::Join(cluster::Mesh& mesh) {
  mesh_ = &mesh;
  mesh.Share(*logs_);
  changes_->Join(mesh);
  if (replicas_ == nullptr) return {};
  Status joined = replicas_->Join(mesh);
  if (joined.code() == StatusCode::kFailedPrecondition) return joined;
  if (!joined.ok()) ContinueWithoutReplicas(joined);
  return {};
}

void SharedTopics::Tick() {
  // Tick the settings first: the shards follow the settings that all nodes agree on.
  changes_->Tick();
  const bool decided = settings_->decided();
  if (!std::exchange(was_decided_, decided) && decided) {
    // Wake the readers of topics that turn out to have one replica. They would otherwise wait for
    // shards that never answer.
    for (const std::string& home : settings_->homes()) core::TellLogsBack(node_, home);
  }
  node_.numbers_series = std::ranges::any_of(mesh_->membership().members(), [](const auto& each) {
    const peer::v1::Service& service = each.second.service;
    return each.second.connected() && service.version() != 0 && service.memory_store() == 0;
  });
  if (stores_replicas()) replicas_->Tick();
  recovery_.Tick();
}

void SharedTopics::EndTurn() {
  changes_->EndTurn();
  if (replicas_ != nullptr) replicas_->EndTurn();
}

void SharedTopics::FillService(peer::v1::Service& service) {
  service.set_memory_store(options_.topics.memory().committed().store);
  if (stores_replicas()) replicas_->FillService(service);
  changes_->FillService(service);
  mesh_->membership().SetLogs(logs_digest(), settings_->rules_version() + 1);
}

bool SharedTopics::Answer(const peer::v1::LookQuestion& question,
                          const cluster::Mesh::Reply& reply) {
  if (question.has_settings()) {
    changes_->Answer(question.settings(), reply);
  } else if (question.has_remains()) {
    recovery_.Answer(question.remains(), reply);
  } else if (question.has_leaving() && replicas_ != nullptr) {
    replicas_->AnswerLeaving(question.leaving(), reply);
  } else {
    return false;
  }
  return true;
}

void SharedTopics::StopCopies() {
  if (replicas_ != nullptr) replicas_->Stop();
}

void SharedTopics::Stop() {
  changes_->Stop();
  recovery_.Stop();
}

uint64_t SharedTopics::logs_digest() const {
  const std::vector<std::string> homes = settings_->homes();
  // A cluster that stores no topics admits any node.
  if (homes.empty() || (options_.nodes.empty() && !options_.topics.any_replay())) return 0;
  const uint64_t of_nodes = Fnv1a(fmt::format("{}", fmt::join(homes, "\n"))) | 1;
  return of_nodes << 32 | static_cast<uint32_t>(settings_->rules_digest());
}

// ---- for operators

std::string SharedTopics::WaitingFor(bool joined) {
  const std::string settings = changes_->waiting_for();
  return settings.empty() && joined && stores_replicas() ? replicas_->WaitingFor() : settings;
}

bool SharedTopics::HasCaughtUp() {
  const auto all = copies();
  const auto own = all.find(self());
  // No topic is replicated, or this node is not a storage node.
  if (stores_replicas() && (replicas_->Wanted().empty() || (own == all.end() && !all.empty()))) {
    return true;
  }
  bool some_to_come = false;
  if (!stores_replicas()) {
    // This node needs an operator. It stays behind as long as the shards run without it.
    some_to_come = !GroupsOf(mesh_->membership(), peer::v1::Service()).empty();
  } else if (own != all.end()) {
    if (own->second.groups != 0 && own->second.whole == own->second.groups) return true;
    some_to_come = own->second.to_come != 0;
  }
  if (some_to_come) {
    none_to_come_since_.reset();
    return false;
  }
  // Leaders may be about to be elected, or to be announced.
  const Instant now = options_.clock.Now();
  if (!none_to_come_since_) none_to_come_since_ = now;
  return now - *none_to_come_since_ >= kLeaderPatience;
}

std::vector<std::string> SharedTopics::Problems() const {
  std::vector<std::string> problems =
      logs_->GroupProblems(replicas_ == nullptr ? std::set<uint64_t>() : replicas_->Wanted());
  const std::vector<std::string> absent = logs_->AbsentHomes();
  if (!absent.empty() && options_.topics.rules()->Any(IsSingleReplica)) {
    for (const std::string& node_id : absent) {
      problems.push_back(fmt::format(
          "the replay topics stored on node {} are unavailable until it returns", node_id));
    }
  }
  for (const std::string& problem :
       {stores_replicas() ? replicas_->problem() : no_replicas_reason_, settings_->problem(),
        settings_->storage_node_shortage(), changes_->file_problem(), changes_->lease_problem()}) {
    if (!problem.empty() && std::ranges::count(problems, problem) == 0) problems.push_back(problem);
  }
  return problems;
}

bool SharedTopics::AwaitsFileTopics() const {
  return settings_->forming() || changes_->expects_file_change() ||
         (stores_replicas() && replicas_->is_preparing());
}

std::map<std::string, cluster::CopiesStatus> SharedTopics::copies() const {
  if (!stores_replicas()) return {};
  return replicas_->copies();
}

// ---- for settings

void SharedTopics::ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const {
  if (replicas_ != nullptr) replicas_->ForEachLed(visit);
}

void SharedTopics::ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) {
  if (replicas_ == nullptr) return done(0);
  replicas_->ConfirmLed(shards, std::move(done));
}

void SharedTopics::Conform(const store::TopicScope& scope) {
  ApplyStorageNodes();
  if (replicas_ != nullptr) replicas_->Conform(scope);
}

Status SharedTopics::CheckStorageNodeChange(const std::vector<std::string>& keepers) const {
  return replicas_ == nullptr ? Status() : replicas_->CheckStorageNodeChange(keepers);
}

Status SharedTopics::Prepare(const store::TopicRules& next, bool hold) {
  return stores_replicas() ? replicas_->Prepare(next, hold)
                           : FailedPrecondition(no_replicas_reason_);
}

void SharedTopics::ApplyStorageNodes() {
  // SettingsExchange::Open has not returned yet.
  if (settings_ == nullptr) return;
  const std::vector<std::string> homes = settings_->homes();
  const std::vector<std::string> keepers = settings_->nodes();
  if (homes.empty()) return;
  if (replicas_ != nullptr) {
    replicas_->SetHomes(homes);
    if (!core::Mutated(core::Mutant::kKeepersNotPassedOn)) {
      replicas_->SetKeepers(keepers, settings_->zones());
    }
  }
  options_.post([this, homes, keepers] {
    logs_->SetHomes(homes);
    logs_->SetKeepers(keepers);
    for (const std::string& node_id : std::exchange(keepers_, keepers)) {
      if (std::ranges::count(keepers, node_id) == 0) mesh_->GiveUp(node_id);
    }
  });
}

// ---- for a recovery

std::vector<std::string> SharedTopics::PeersWithReplicas() const {
  std::vector<std::string> nodes;
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const bool has_copies = member.service.replica_id() != 0;
    if (member.connected() && !member.left && has_copies) nodes.push_back(node_id);
  }
  return nodes;
}

void SharedTopics::Ask(const std::string& node_id, peer::v1::LookQuestion question,
                       cluster::Looks::Done done) {
  mesh_->Look(node_id, std::move(question), std::move(done));
}

}  // namespace belfry::replicas
