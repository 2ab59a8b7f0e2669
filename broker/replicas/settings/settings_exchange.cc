// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/settings_exchange.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <set>
#include <utility>

#include "broker/config/kept_node_id.h"
#include "broker/core/node/mutant.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/bootstrap.h"
#include "broker/replicas/settings/default_replicas.h"
#include "broker/store/backup/restore_marker.h"
#include "broker/store/settings/losses.h"

namespace belfry::replicas {
namespace {

// The delay before the next request, if the last one failed.
constexpr Duration kAskAgain = std::chrono::milliseconds(500);

constexpr Duration kSaveAgain = std::chrono::seconds(1);

// An offline store may have logs, so it counts as having them.
bool HasLogs(const store::TopicCatalog& topics) {
  bool any = topics.offline().has_value();
  if (topics.disk() != nullptr) topics.disk()->ForEach([&](const auto&...) { any = true; });
  return any;
}

bool Exists(const std::string& path) {
  std::error_code none;
  return std::filesystem::exists(path, none);
}

constexpr uint32_t kDefaultReplicationFactor = 3;

// The number of earlier states kept for deltas. Nodes that are further behind get all settings.
constexpr size_t kEarlierMax = 64;

Status EnoughStorageNodes(const WantedPlacement& wanted, const std::vector<std::string>& keepers) {
  for (const uint64_t replicas : wanted.replicas) {
    if (Status enough = EnoughNodes(replicas, keepers.size()); !enough.ok()) return enough;
  }
  return {};
}

// Single-replica topics need every home to be a storage node.
Status CheckHomes(const store::TopicRules& rules, const std::vector<std::string>& homes,
                  const std::vector<std::string>& keepers) {
  for (const std::string& first : homes) {
    if (std::find(keepers.begin(), keepers.end(), first) != keepers.end()) continue;
    if (!rules.Any(IsSingleReplica)) break;
    return FailedPrecondition(
        fmt::format("node {} was removed, but would store some of the topics that have a single "
                    "replica; add it again first (belfry cluster add {})",
                    first, first));
  }
  return {};
}

}  // namespace

StatusOr<std::unique_ptr<SettingsExchange>> SettingsExchange::Open(Options options,
                                                                   MovableLogs& logs) {
  std::sort(options.nodes.begin(), options.nodes.end());
  std::unique_ptr<SettingsExchange> exchange(new SettingsExchange(std::move(options), logs));
  std::optional<peer::v1::LocalSettings> local;
  const auto settings = SharedSettingsFile::Read(exchange->path(), &local);
  if (!settings.ok()) return settings.status();
  const bool is_older = settings->rules_version() != 0 && settings->homes().empty();
  if (is_older && exchange->options_.nodes.empty()) {
    return FailedPrecondition(
        fmt::format("{} was written by a release that needs cluster.nodes; set it as before, and "
                    "start each node once: afterwards it can be left out",
                    exchange->path()));
  }
  const Options& node = exchange->options_;
  node.topics.LeaveSettingsToCluster();
  if (!settings->rules() && node.nodes.size() > 1 && std::ranges::count(node.nodes, node.node_id)) {
    if (auto restored = store::RestoredSettings(node.data_dir, node.topics.rules()->run_time())) {
      if (Status begun = exchange->BeginRestored(*std::move(restored)); !begun.ok()) return begun;
      exchange->conformed_ = nullptr;
      return exchange;
    }
  }
  exchange->lost_file_ = !settings->rules() &&
                         (exchange->had_replicas_ || Exists(config::KeptNodeIdPath(node.data_dir)));
  if (local) exchange->local_.Load(*local, node.clock.Now());
  // A node upgraded from a release without ballots still has everything that it ever stored.
  const bool is_upgraded =
      !local && !exchange->lost_file_ && (settings->rules_version() != 0 || exchange->had_logs_);
  exchange->local_.With([&](LocalSettings::State& state) {
    if (is_upgraded) state.ballots.Count();
    // Only a cluster with cluster.nodes can be restored into one of several storage nodes.
    state.met = state.met || is_upgraded || (node.nodes.empty() && settings->rules_version() != 0);
  });
  exchange->may_be_stale_ = local && !local->counts() && exchange->StoresBy(*settings);
  exchange->Begin(*settings);
  if (Status owned = exchange->CheckOwners(exchange->homes()); !owned.ok()) return owned;
  exchange->unsaved_ = exchange->Current() != *settings || !exchange->KeepsId();
  // If the save fails, the node reports it in problem() and retries.
  (void)exchange->Save();
  // The replicas are opened after this.
  exchange->conformed_ = nullptr;
  return exchange;
}

SettingsExchange::SettingsExchange(Options options, MovableLogs& logs)
    : options_(std::move(options)),
      logs_(logs),
      stored_(path()),
      had_logs_(HasLogs(options_.topics)),
      had_replicas_(Exists(options_.data_dir + "/replicas")),
      file_(options_.file) {}

void SettingsExchange::Begin(const SharedSettings& stored) {
  const auto rules = options_.topics.rules();
  SharedSettings settings = stored;
  settings.Begin(rules->configuration(), InitialReplicationOf(options_.nodes.size()));
  const bool is_home = std::ranges::count(options_.nodes, options_.node_id) != 0;
  if (!stored.rules() && !lost_file_ && had_logs_ && is_home)
    settings.KeepSingleReplica(options_.node_id);
  if (stored.rules_version() == 0 || core::Mutated(core::Mutant::kRecordNotFirst)) {
    settings.Learn(*rules, options_.node_id);
  }
  {
    MutexLock lock(mutex_);
    settings_ = settings;
  }
  UpdateDigests();
}

// Once the cluster has begun, a table for such a log would start an empty one.
Status SettingsExchange::CheckAllServed(const store::TopicRules& rules) const {
  store::Losses unserved;
  // No table helps a topic whose replay was turned off at run time.
  store::TopicRules with_table = rules;
  with_table.SetConfiguration({{.match = ">", .settings = {.replay = ReplayKind::kDisk}}});
  if (const store::TopicStore* const disk = options_.topics.disk()) {
    disk->ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
      const bool lacks_table = rules.ReplayOf(log->name()) != ReplayKind::kDisk &&
                               with_table.ReplayOf(log->name()) == ReplayKind::kDisk;
      if (lacks_table) unserved.Add(*log);
    });
  }
  if (!unserved.any()) return {};
  return FailedPrecondition(fmt::format(
      "the backup in {} has {}, but [[topics]] does not make them persistent; add "
      "tables with replay = \"disk\" on all nodes, also for topics that you then delete",
      options_.data_dir, unserved.Text()));
}

Status SettingsExchange::BeginRestored(store::TopicRules::RunTime restored) {
  const uint32_t usual =
      options_.nodes.size() < kDefaultReplicationFactor ? 1 : kDefaultReplicationFactor;
  store::TopicRules next;
  next.SetRunTime(std::move(restored));
  SharedSettings settings;
  settings.BeginRestored(options_.node_id, static_cast<uint64_t>(options_.clock.WallUnixMicros()),
                         options_.nodes, usual, FileWith(usual));
  settings.Learn(next, options_.node_id);
  settings.PutInto(next);
  if (Status enough = EnoughStorageNodes(Wanted(next), options_.nodes); !enough.ok()) {
    return FailedPrecondition(
        fmt::format("the backup in {} needs more nodes than cluster.nodes lists: {}",
                    options_.data_dir, MessageOf(enough)));
  }
  if (Status served = CheckAllServed(next); !served.ok()) return served;
  local_.With([](LocalSettings::State& state) {
    state.ballots.Count();
    state.met = true;
  });
  const Consent served = {.to_delete = [before = options_.topics.rules()](std::string_view topic) {
    return before->ReplayOf(topic) != ReplayKind::kNone;
  }};
  if (Status status = Commit(settings, served, Write::kRequired); !status.ok()) return status;
  store::RemoveRestoreMarker(options_.data_dir);
  options_.log.Info("this node has a cluster's backup, and hands its topics to the other nodes");
  return {};
}

bool SettingsExchange::lost() const { return lost_file_ && rules_version() == 0; }

bool SettingsExchange::AllHaveLost() const {
  const auto& members = mesh_->membership().members();
  const auto has_none = [&](const std::string& node_id) {
    const auto found = members.find(node_id);
    return node_id == options_.node_id || (found != members.end() && found->second.connected() &&
                                           found->second.service.settings() == digest_);
  };
  return lost() && !options_.nodes.empty() && std::ranges::all_of(options_.nodes, has_none);
}

SharedSettings::InitialReplication SettingsExchange::InitialReplicationOf(size_t nodes) const {
  // Topics that have messages keep their replication factor until an operator changes it.
  if ((had_logs_ && !had_replicas_) || nodes < kDefaultReplicationFactor)
    return {.usual = 1, .awaited = false};
  const uint64_t in_force = DigestOf(options_.topics.rules()->configuration());
  return {.usual = kDefaultReplicationFactor,
          .awaited = DigestOf(FileWith(kDefaultReplicationFactor)) != in_force};
}

std::string SettingsExchange::path() const { return SharedSettingsFile::PathIn(options_.data_dir); }

void SettingsExchange::FillService(peer::v1::Service& service) const {
  service.set_settings(digest_);
  service.set_file_rules(file_digest_);
  service.set_seeds(options_.seeds);
  // Only nodes of 0.6 read these four.
  service.set_partial_settings(true);
  service.set_knows_zones(true);
  service.set_ballots(true);
  service.set_default_replicas(true);
  service.set_counts(local_.vote().counts);
  service.set_met(local_.met());
  service.set_replay_spread(local_.replay_spread());
  const std::vector<std::string> own = homes();
  service.mutable_homes()->Assign(own.begin(), own.end());
  service.set_has_logs(own.empty() && bootstraps_alone());
}

std::vector<std::string> SettingsExchange::explicit_storage_nodes() const {
  MutexLock lock(mutex_);
  return settings_.nodes();
}

std::vector<std::string> SettingsExchange::removed() const {
  MutexLock lock(mutex_);
  return settings_.removed();
}

std::map<std::string, std::string> SettingsExchange::zones() const {
  MutexLock lock(mutex_);
  return settings_.zones();
}

std::vector<std::string> SettingsExchange::Homes() const {
  return options_.nodes.empty() ? settings_.homes() : options_.nodes;
}

std::vector<std::string> SettingsExchange::homes() const {
  MutexLock lock(mutex_);
  return Homes();
}

Status SettingsExchange::CheckOwners(const std::vector<std::string>& homes) const {
  if (homes.empty() || options_.topics.disk() == nullptr) return {};
  // After a restore, the other nodes fetch their logs from this one.
  if (options_.topics.rules()->run_time().restored_by == options_.node_id) return {};
  const ShardMap owners(homes);
  size_t strangers = 0;
  std::string example;
  std::set<std::string> nodes;
  options_.topics.disk()->ForEach([&](const Ref<const core::ReplayTopic>& log, const auto&) {
    const std::string& topic = log->name();
    if (owners.OwnerOf(topic) == options_.node_id) return;
    if (!options_.topics.ViewOf(topic).entry.replay) return;
    if (strangers++ == 0) example = topic;
    nodes.insert(owners.OwnerOf(topic));
  });
  if (strangers == 0) return {};
  if (!owners.Has(options_.node_id) && nodes.size() == 1) {
    return FailedPrecondition(
        fmt::format("{} has the only replica of {} topics of node {} (for example {}), but this "
                    "node is {}. If it used to be {}, set node.id = \"{}\" again. Otherwise, start "
                    "it with an empty node.data_dir",
                    options_.data_dir, strangers, *nodes.begin(), example, options_.node_id,
                    *nodes.begin(), *nodes.begin()));
  }
  return FailedPrecondition(
      fmt::format("{} has messages of topics that belong to other nodes of the cluster ({} in all, "
                  "for example {} of node {}). Only one node of a new cluster may have messages. "
                  "Back them up (start this node without [cluster], on other ports, and run belfry "
                  "backup), then start it with an empty node.data_dir",
                  options_.data_dir, strangers, example, owners.OwnerOf(example)));
}

std::vector<std::string> SettingsExchange::nodes() const {
  const std::vector<std::string> changed = explicit_storage_nodes();
  return changed.empty() ? homes() : changed;
}

uint64_t SettingsExchange::copies() const {
  MutexLock lock(mutex_);
  return settings_.copies();
}

bool SettingsExchange::has_one_copy_by_default() const {
  MutexLock lock(mutex_);
  return settings_.copies() == 1 && !settings_.copies_chosen();
}

std::string SettingsExchange::PinnedReplicas(bool only_fewer) const {
  const uint64_t digest = digest_;
  if (const MutexLock lock(mutex_); only_fewer && pinned_.first == digest) return pinned_.second;
  if (copies() > nodes().size()) return "";
  const auto rules = options_.topics.rules();
  // Until the tables of the file are in effect, nothing says which factors they have asked for.
  const bool is_single = only_fewer && has_one_copy_by_default();
  if (is_single && !file_in_effect()) return "";
  std::string text = is_single ? DescribeSingleReplicas(*rules, FileWith(kDefaultReplicationFactor),
                                                        nodes().size())
                               : DescribePinnedReplicas(*rules, copies(), only_fewer);
  if (const MutexLock lock(mutex_); only_fewer) pinned_ = {digest, text};
  return text;
}

bool SettingsExchange::awaits_copies() const {
  MutexLock lock(mutex_);
  return settings_.awaits_copies();
}

std::vector<store::FilterSettings> SettingsExchange::File() const {
  MutexLock lock(mutex_);
  return WithReplicas(file_, DefaultReplicas());
}

std::vector<store::FilterSettings> SettingsExchange::FileWith(uint64_t usual) const {
  MutexLock lock(mutex_);
  return WithReplicas(file_, usual);
}

uint64_t SettingsExchange::DefaultReplicas() const {
  const std::vector<std::string> changed = settings_.nodes();
  const size_t keepers = changed.empty() ? Homes().size() : changed.size();
  return settings_.copies() <= keepers ? settings_.copies() : 1;
}

std::vector<store::FilterSettings> SettingsExchange::WithReplicas(
    std::vector<store::FilterSettings> file, uint64_t usual) {
  bool any_copies = false;
  for (store::FilterSettings& rule : file) {
    if (rule.settings.replay != ReplayKind::kDisk) continue;
    if (rule.settings.replicas == 0) rule.settings.replicas = usual;
    any_copies = any_copies || rule.settings.replicas != 1;
  }
  // In-memory topics alone do not justify shards, which need a disk.
  for (store::FilterSettings& rule : file) {
    if (rule.settings.replicas == 0) rule.settings.replicas = any_copies ? usual : 1;
  }
  return file;
}

void SettingsExchange::SetFile(std::vector<store::FilterSettings> file) {
  {
    MutexLock lock(mutex_);
    file_ = std::move(file);
  }
  UpdateDigests();
  if (mesh_ != nullptr) options_.announcer.AnnounceService();
}

peer::v1::SharedSettings SettingsExchange::all(uint64_t known) const {
  MutexLock lock(mutex_);
  for (const auto& [digest, settings] : earlier_) {
    if (digest == known) return settings_.Since(settings);
  }
  return settings_.all();
}

SettingsExchange::Versions SettingsExchange::versions() const {
  MutexLock lock(mutex_);
  return versions_;
}

bool SettingsExchange::HasHad(uint64_t digest) const {
  MutexLock lock(mutex_);
  return std::ranges::any_of(earlier_, [digest](const auto& one) { return one.first == digest; });
}

bool SettingsExchange::ReplayIsSpreading(FilterView topics) const {
  const uint64_t spread = local_.replay_spread();
  MutexLock lock(mutex_);
  // The rules in force change before settings_ does.
  return saving_ || settings_.ChangesReplayAfter(spread, topics);
}

SharedSettings SettingsExchange::Current() const {
  MutexLock lock(mutex_);
  return settings_;
}

std::vector<store::FilterSettings> SettingsExchange::rules() const {
  MutexLock lock(mutex_);
  return *settings_.rules();
}

uint64_t SettingsExchange::rules_version() const {
  MutexLock lock(mutex_);
  return settings_.rules_version();
}

std::vector<std::string> SettingsExchange::Others(bool ahead) const {
  const uint64_t own = digest_;
  const std::vector<std::string> decided = homes();
  // The node must see every cluster that it could join before it joins one.
  if (decided.empty() && !mesh_->membership().asked_all()) return {};
  const std::vector<std::string> cluster =
      decided.empty() ? HomesOfOthers(mesh_->membership()) : decided;
  std::vector<std::string> others;
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const uint64_t digest = member.service.settings();
    // A node that is connected but cannot be asked yet is included.
    if (!member.connected() || member.left || digest == 0 || digest == own) continue;
    const auto& theirs = member.service.homes();
    const bool is_stranger = !theirs.empty() && !std::equal(theirs.begin(), theirs.end(),
                                                            cluster.begin(), cluster.end());
    const bool is_behind =
        ahead && ((own == behind_of_ && behind_.contains(digest)) || HasHad(digest));
    if (is_stranger || is_behind) continue;
    others.push_back(node_id);
  }
  return others;
}

bool SettingsExchange::MayHaveLogs(const cluster::Member& node) const {
  return std::ranges::count(nodes(), node.node_id) != 0 ||
         std::ranges::count(homes(), node.node_id) != 0 || !node.service.leads().empty() ||
         !node.service.leads_silently().empty();
}

void SettingsExchange::Tick() {
  const Instant now = options_.clock.Now();
  const uint64_t own = digest_;
  const auto may_stop_logs = [this](const std::string& node_id) {
    return MayHaveLogs(mesh_->membership().members().at(node_id)) ||
           core::Mutated(core::Mutant::kEdgeNodesAgree);
  };
  agreed_ = std::ranges::none_of(Others(/*ahead=*/false), may_stop_logs) ? own : 0;
  LearnFromOthers();
  SaveSoon();
  if (!taking_ && AllHaveLost()) {
    taking_ = true;
    Edit([this](SharedSettings& settings) { Establish(settings); }, Write::kMayFail,
         [this](const Status&) { taking_ = false; });
  }
  if (taking_ || now < ask_after_) return;
  const std::vector<std::string> ahead = Others(/*ahead=*/true);
  if (ahead.empty()) {
    refuses_ = false;
  } else {
    AskFor(ahead[next_++ % ahead.size()]);
  }
}

void SettingsExchange::AskFor(const std::string& node_id) {
  taking_ = true;
  ask_after_ = options_.clock.Now() + kAskAgain;
  const uint64_t digest = mesh_->membership().members().at(node_id).service.settings();
  peer::v1::LookQuestion question;
  question.mutable_settings()->set_known(digest_);
  mesh_->Look(node_id, std::move(question),
              [this, node_id, digest](const peer::v1::LookAnswer* answer) {
                taking_ = false;
                // The peer could not be asked yet, so retry on the next tick.
                if (answer == nullptr) ask_after_ = Instant();
                if (answer != nullptr && !stopped_) Take(node_id, digest, answer->settings());
              });
}

void SettingsExchange::Take(const std::string& node_id, uint64_t digest,
                            const peer::v1::SharedSettings& others) {
  taking_ = true;
  options_.topics.Post([this, node_id, digest, others] {
    const StatusOr<bool> any = Merge(node_id, others);
    options_.post([this, digest, any, own = digest_.load()] {
      taking_ = false;
      if (!any.ok()) return;
      // A peer that is behind fetches what it lacks by itself.
      if (std::exchange(behind_of_, own) != own) behind_.clear();
      if (!*any) behind_.insert(digest);
      ask_after_ = options_.clock.Now();
      options_.announcer.AnnounceService();
    });
  });
}

void SettingsExchange::LearnFromOthers() {
  const uint64_t own = digest_;
  const std::vector<std::string> storage = nodes();
  if (storage.empty()) return;
  // A cluster whose rules have changed no longer accepts a backup.
  bool met = options_.nodes.empty() || rules_version() > 1;
  bool is_current = local_.vote().counts || !stores();
  uint64_t spread = 0;
  auto together = std::ranges::count(storage, options_.node_id);
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const peer::v1::Service& service = member.service;
    if (!member.connected() || service.version() == 0) continue;
    if (service.settings() != own) continue;
    met = met || service.met();
    together += std::ranges::count(storage, node_id);
    is_current = is_current || (service.counts() && std::ranges::count(storage, node_id) != 0);
    spread = std::max(spread, service.replay_spread());
  }
  has_majority_ = 2 * static_cast<size_t>(together) > storage.size();
  met = met || static_cast<size_t>(together) == storage.size();
  const bool has_just_met = local_.With([&](LocalSettings::State& state) {
    state.replay_spread = std::max(state.replay_spread, spread);
    return met && !std::exchange(state.met, true);
  });
  const bool has_caught_up = is_current && may_be_stale_.exchange(false);
  if (has_just_met || has_caught_up) UpdateReplicaCounts();
}

void SettingsExchange::SaveSoon() {
  if (options_.clock.Now() < save_after_ || (!unsaved_ && local_.is_saved())) return;
  if (stopped_ || !BelongsToCluster(Current())) return;
  save_after_ = Instant::max();
  options_.topics.Post([this] {
    options_.post([this, saved = Save().ok()] {
      save_after_ = options_.clock.Now() + (saved ? Duration() : kSaveAgain);
    });
  });
}

Status SettingsExchange::CheckStorageNodes(store::TopicRules rules,
                                           const std::vector<std::string>& keepers) const {
  if (Status enough = EnoughStorageNodes(Wanted(rules), keepers); !enough.ok()) return enough;
  if (forming()) rules.SetConfiguration(File());
  return CheckHomes(rules, homes(), keepers);
}

void SettingsExchange::UpdateDigests() {
  UpdateReplicaCounts();
  const std::vector<std::string> storage = nodes();
  const Status enough =
      storage.empty() ? Status() : CheckStorageNodes(*options_.topics.rules(), storage);
  MutexLock lock(mutex_);
  storage_node_shortage_ = MessageOf(enough);
  file_digest_ = DigestOf(WithReplicas(file_, DefaultReplicas()));
  rules_digest_ = DigestOf(*settings_.rules());
  const uint64_t digest = settings_.digest();
  versions_ = {digest, settings_.version(), settings_.replay_version()};
  if (digest_.exchange(digest) == digest || settings_.rules_version() == 0) return;
  earlier_.emplace_back(digest, settings_);
  if (earlier_.size() > kEarlierMax) earlier_.pop_front();
}

void SettingsExchange::UpdateReplicaCounts() {
  MutexLock lock(mutex_);
  met_ = (options_.nodes.empty() || local_.met()) && !may_be_stale_;
  std::vector<store::FilterSettings> file = WithReplicas(file_, DefaultReplicas());
  when_formed_.reset();
  if (settings_.awaits_copies() && DigestOf(file) != DigestOf(*settings_.rules())) {
    store::TopicRules rules = *options_.topics.rules();
    rules.SetConfiguration(std::move(file));
    when_formed_ = std::make_shared<const store::TopicRules>(std::move(rules));
  }
  recorded_ = BelongsToCluster(settings_);
  forming_ = when_formed_ != nullptr;
  // Publishes that wait for replicas may belong elsewhere now.
  if (!decided_.exchange(recorded_ && met_ && !forming_)) options_.topics.RaiseVersion();
}

ReplicaCount SettingsExchange::ReplicasOf(std::string_view topic) const {
  // The rules are read last: they change before the state does.
  const auto in_force = [&] { return options_.topics.rules()->For(topic).settings.replicas; };
  if (decided_) return ReplicaCount::Decided(in_force());
  MutexLock lock(mutex_);
  if (!recorded_) return {};
  const uint64_t expected = when_formed_ ? when_formed_->For(topic).settings.replicas : in_force();
  // The log may be on a node that has not started yet: in a backup, or in newer replicas.
  if (!met_ && expected == 1) return {};
  if (expected == in_force()) return ReplicaCount::Decided(expected);
  return {ReplicaCount::State::kExpected, expected};
}

std::shared_ptr<const store::TopicRules> SettingsExchange::RulesWhenFormed() const {
  if (!forming_) return options_.topics.rules();
  MutexLock lock(mutex_);
  return when_formed_ == nullptr ? options_.topics.rules() : when_formed_;
}

bool SettingsExchange::KeepsId() const {
  return !options_.keep_id || config::KeptNodeId(options_.data_dir) == options_.node_id;
}

void SettingsExchange::SetProblem(std::string problem) {
  {
    MutexLock lock(mutex_);
    if (problem_ == problem) return;
    problem_ = problem;
  }
  if (!problem.empty()) options_.log.Error("topic settings", {{"why", problem}});
}

void SettingsExchange::OnReady() {
  {
    MutexLock lock(mutex_);
    if (!recorded_) return;
    if (settings_.rules_version() != 0 && settings_.homes() == Homes()) return;
  }
  // An edge node that has reached nobody joins its cluster later.
  if (rules_version() == 0 && !stores()) return;
  Edit([this](SharedSettings& settings) { Establish(settings); }, Write::kMayFail,
       [](const Status&) {});
}

void SettingsExchange::Establish(SharedSettings& settings) const {
  settings.Establish();
  // The cluster admitted the node with this cluster.nodes, so its file may omit the key from now
  // on.
  if (!options_.nodes.empty()) settings.SetHomes(options_.nodes);
}

void SettingsExchange::Found(const std::vector<std::string>& homes,
                             std::function<void(Status)> done) {
  if (Status owned = CheckOwners(homes); !owned.ok()) return SetProblem(MessageOf(owned));
  const SharedSettings::By by = {options_.node_id,
                                 static_cast<uint64_t>(options_.clock.WallUnixMicros())};
  Edit(
      [homes, by, copies = InitialReplicationOf(homes.size())](SharedSettings& settings) {
        // Another node may have bootstrapped the cluster meanwhile.
        if (settings.homes().empty()) settings.Found(homes, copies, by);
      },
      Write::kRequired, std::move(done));
}

std::string SettingsExchange::storage_node_shortage() const {
  MutexLock lock(mutex_);
  return storage_node_shortage_;
}

std::string SettingsExchange::problem() const {
  const bool is_lost = lost();
  MutexLock lock(mutex_);
  if ((!is_lost && !may_be_stale_) || !problem_.empty()) return problem_;
  if (!is_lost) {
    return "this node's data directory was restored or replaced, so topics with a single replica "
           "are unavailable until another storage node confirms the settings; start the other "
           "nodes";
  }
  return fmt::format(
      "{} is missing, so replay topics are unavailable until another node sends the settings; "
      "start the other nodes",
      path());
}

bool SettingsExchange::DiffersInFile(const peer::v1::Service& service) const {
  return service.file_rules() != 0 && service.file_rules() != rules_digest_;
}

}  // namespace belfry::replicas
