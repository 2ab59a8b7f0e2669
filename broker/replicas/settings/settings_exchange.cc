// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/settings_exchange.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <set>
#include <utility>

#include "broker/config/kept_node_id.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/replicas/settings/founding.h"
#include "broker/store/file_bytes.h"
#include "broker/store/losses.h"
#include "broker/store/restore_marker.h"

namespace belfry::replicas {
namespace {

// Between two questions, when the last one brought nothing.
constexpr Duration kAskAgain = std::chrono::milliseconds(500);

std::vector<std::string> KeepersOf(const peer::v1::SharedRules& rules) {
  const auto& nodes = rules.nodes().empty() ? rules.homes() : rules.nodes();
  return {nodes.begin(), nodes.end()};
}

// The node runs a release that does not share settings. A node that has announced nothing yet shows
// no settings either, nor does one of another cluster.
bool IsOlder(const cluster::Member& node) {
  const peer::v1::Service& service = node.service;
  return node.connected() && service.version() != 0 && service.settings() == 0 &&
         service.homes().empty();
}

// A store that is offline may have some.
bool HasLogs(const store::TopicCatalog& topics) {
  bool any = topics.offline().has_value();
  if (topics.disk() != nullptr) topics.disk()->ForEach([&](const auto&...) { any = true; });
  return any;
}

bool Exists(const std::string& path) {
  std::error_code none;
  return std::filesystem::exists(path, none);
}

constexpr uint32_t kUsualCopies = 3;

// Nodes that are further behind get all settings.
constexpr size_t kEarlierMax = 64;

Status EnoughKeepers(const WantedCopies& wanted, const std::vector<std::string>& keepers) {
  for (const uint64_t replicas : wanted.replicas) {
    if (Status enough = EnoughNodes(replicas, keepers.size()); !enough.ok()) return enough;
  }
  return {};
}

// Topics with a single copy need all homes.
Status CheckHomes(const store::TopicRules& rules, const std::vector<std::string>& homes,
                  const std::vector<std::string>& keepers) {
  for (const std::string& first : homes) {
    if (std::find(keepers.begin(), keepers.end(), first) != keepers.end()) continue;
    if (!rules.Any(IsAlone)) break;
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
  const auto settings = SharedSettingsFile::Read(exchange->path());
  if (!settings.ok()) return settings.status();
  const bool is_older = settings->rules_version() != 0 && settings->homes().empty();
  if (is_older && exchange->options_.nodes.empty()) {
    return FailedPrecondition(
        fmt::format("{} was written by a release that needs cluster.nodes; set it as before, and "
                    "start each node once: afterwards it can be left out",
                    exchange->path()));
  }
  const Options& node = exchange->options_;
  if (!settings->rules() && node.nodes.size() > 1 && std::ranges::count(node.nodes, node.node_id)) {
    if (auto restored = store::RestoredSettings(node.data_dir, node.topics.rules()->run_time())) {
      if (Status begun = exchange->BeginRestored(*std::move(restored)); !begun.ok()) return begun;
      exchange->conformed_ = nullptr;
      return exchange;
    }
  }
  exchange->lost_file_ = !settings->rules() &&
                         (exchange->had_replicas_ || Exists(config::KeptNodeIdPath(node.data_dir)));
  const bool is_new = exchange->Begin(*settings);
  if (Status owned = exchange->CheckOwners(exchange->homes()); !owned.ok()) return owned;
  if (is_new || !exchange->KeepsId()) exchange->Save();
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

bool SettingsExchange::Begin(const SharedSettings& stored) {
  const auto rules = options_.topics.rules();
  SharedSettings settings = stored;
  settings.Begin(rules->configuration(), FirstCopiesOf(options_.nodes.size()));
  const bool is_home = std::ranges::count(options_.nodes, options_.node_id) != 0;
  if (!stored.rules() && !lost_file_ && had_logs_ && is_home)
    settings.KeepOneCopy(options_.node_id);
  settings.Learn(*rules, This());
  {
    MutexLock lock(mutex_);
    settings_ = settings;
  }
  TakeDigests();
  return settings != stored;
}

Status SettingsExchange::BeginRestored(store::TopicRules::RunTime restored) {
  const uint32_t usual = options_.nodes.size() < kUsualCopies ? 1 : kUsualCopies;
  store::TopicRules next;
  next.SetRunTime(std::move(restored));
  SharedSettings settings;
  settings.BeginRestored(options_.node_id, options_.nodes, usual, FileWith(usual));
  // Without a time, so that it undoes no change in a cluster that is still running.
  settings.Learn(next, {options_.node_id, 0});
  settings.PutInto(next);
  if (Status enough = EnoughKeepers(Wanted(next), options_.nodes); !enough.ok()) {
    return FailedPrecondition(
        fmt::format("the backup in {} needs more nodes than cluster.nodes lists: {}",
                    options_.data_dir, MessageOf(enough)));
  }
  std::promise<Status> followed;
  options_.topics.Follow([&next](store::TopicRules& rules) { rules = next; },
                         /*delete_messages=*/false,
                         [&followed](Status status) { followed.set_value(std::move(status)); });
  if (Status status = followed.get_future().get(); !status.ok()) return status;
  {
    MutexLock lock(mutex_);
    settings_ = std::move(settings);
  }
  Save();
  if (const std::string why = problem(); !why.empty()) return FailedPrecondition(why);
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

SharedSettings::FirstCopies SettingsExchange::FirstCopiesOf(size_t nodes) const {
  // Topics with messages keep their number of copies until an operator changes it.
  if ((had_logs_ && !had_replicas_) || nodes < kUsualCopies) return {.usual = 1, .awaited = false};
  const uint64_t in_force = DigestOf(options_.topics.rules()->configuration());
  return {.usual = kUsualCopies, .awaited = DigestOf(FileWith(kUsualCopies)) != in_force};
}

std::string SettingsExchange::path() const { return SharedSettingsFile::PathIn(options_.data_dir); }

void SettingsExchange::FillService(peer::v1::Service& service) const {
  service.set_settings(digest_);
  service.set_file_rules(file_digest_);
  service.set_seeds(options_.seeds);
  service.set_partial_settings(true);
  service.set_knows_zones(true);
  const std::vector<std::string> own = homes();
  service.mutable_homes()->Assign(own.begin(), own.end());
  service.set_has_logs(own.empty() && founds_alone());
}

std::vector<std::string> SettingsExchange::changed_nodes() const {
  MutexLock lock(mutex_);
  return settings_.nodes();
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
  // The others fetch their logs from here.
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
  const std::vector<std::string> changed = changed_nodes();
  return changed.empty() ? homes() : changed;
}

uint64_t SettingsExchange::copies() const {
  MutexLock lock(mutex_);
  return settings_.copies();
}

bool SettingsExchange::awaits_copies() const {
  MutexLock lock(mutex_);
  return settings_.awaits_copies();
}

std::vector<store::FilterSettings> SettingsExchange::File() const {
  MutexLock lock(mutex_);
  return FileWithCopies(UsualCopies());
}

std::vector<store::FilterSettings> SettingsExchange::FileWith(uint64_t usual) const {
  MutexLock lock(mutex_);
  return FileWithCopies(usual);
}

uint64_t SettingsExchange::UsualCopies() const {
  const std::vector<std::string> changed = settings_.nodes();
  const size_t keepers = changed.empty() ? Homes().size() : changed.size();
  return settings_.copies() <= keepers ? settings_.copies() : 1;
}

std::vector<store::FilterSettings> SettingsExchange::FileWithCopies(uint64_t usual) const {
  std::vector<store::FilterSettings> file = file_;
  bool any_copies = false;
  for (store::FilterSettings& rule : file) {
    if (rule.settings.replay != ReplayKind::kDisk) continue;
    if (rule.settings.replicas == 0) rule.settings.replicas = usual;
    any_copies = any_copies || rule.settings.replicas != 1;
  }
  // They alone are no reason for groups of nodes, which need a disk.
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
  TakeDigests();
  if (mesh_ != nullptr) options_.announcer.AnnounceService();
}

peer::v1::SharedSettings SettingsExchange::all(uint64_t known) const {
  MutexLock lock(mutex_);
  for (const auto& [digest, settings] : earlier_) {
    if (digest == known) return settings_.Since(settings);
  }
  return settings_.all();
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
  // It has to know all that it could join before it joins one.
  if (decided.empty() && !mesh_->membership().asked_all()) return {};
  const std::vector<std::string> cluster =
      decided.empty() ? HomesOfOthers(mesh_->membership()) : decided;
  std::vector<std::string> others;
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const uint64_t digest = member.service.settings();
    // Also one that this node cannot ask yet.
    if (!member.connected() || member.left || digest == 0 || digest == own) continue;
    const auto& theirs = member.service.homes();
    const bool is_stranger = !theirs.empty() && !std::equal(theirs.begin(), theirs.end(),
                                                            cluster.begin(), cluster.end());
    if (is_stranger || (ahead && own == behind_of_ && behind_.contains(digest))) continue;
    others.push_back(node_id);
  }
  return others;
}

void SettingsExchange::Tick() {
  const Instant now = options_.clock.Now();
  const uint64_t own = digest_;
  agreed_ = Others(/*ahead=*/false).empty() ? own : 0;
  if (!taking_ && FindsOlderCluster()) {
    taking_ = true;
    Edit(
        [this](SharedSettings& settings) {
          if (settings.assumes_new_cluster()) settings.KeepOneCopy(options_.node_id);
        },
        [this] { taking_ = false; });
  }
  if (!taking_ && AllHaveLost()) {
    taking_ = true;
    Edit([this](SharedSettings& settings) { Establish(settings); }, [this] { taking_ = false; });
  }
  if (taking_ || now < ask_after_) return;
  const std::vector<std::string> ahead = Others(/*ahead=*/true);
  if (!ahead.empty()) AskFor(ahead[next_++ % ahead.size()]);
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
                // It could not be asked yet.
                if (answer == nullptr) ask_after_ = Instant();
                if (answer != nullptr && !stopped_) Take(node_id, digest, answer->settings());
              });
}

void SettingsExchange::Take(const std::string& node_id, uint64_t digest,
                            const peer::v1::SharedSettings& others) {
  peer::v1::SharedSettings news = others;
  bool delete_messages = false;
  std::vector<std::string> joins;
  SharedSettings merged;
  {
    MutexLock lock(mutex_);
    const std::vector<std::string> theirs(others.rules().homes().begin(),
                                          others.rules().homes().end());
    // Meanwhile this node may have joined another cluster.
    const std::vector<std::string> own = Homes();
    if (!own.empty() && !theirs.empty() && own != theirs) return;
    if (own.empty()) joins = theirs;
    merged = settings_;
    const bool is_foreign = settings_.IsOfAnotherRestore(others.rules());
    if (is_foreign && settings_.begins_restored()) {
      problem_ = fmt::format(
          "this node has a cluster's backup, but node {} has data of its own; a backup is "
          "restored into one node, and all other nodes start with an empty node.data_dir",
          node_id);
      return;
    }
    if (is_foreign || !merged.Take(others)) {
      // That one asks this node for what it lacks.
      const uint64_t own = digest_;
      if (std::exchange(behind_of_, own) != own) behind_.clear();
      behind_.insert(digest);
      return;
    }
    // What an operator has agreed to lose was not that of other topics. A node that joins has not
    // been asked.
    const peer::v1::SharedSettings deletions = settings_.Deletions(others);
    delete_messages = settings_.rules_version() != 0 && !deletions.settings().empty();
    if (delete_messages) news = deletions;
  }
  if (Status owned = CheckOwners(joins); !owned.ok()) return SetProblem(MessageOf(owned));
  taking_ = true;
  std::vector<std::string> restored;
  if (!delete_messages) restored = RestoreNeededNodes(std::move(merged), news);
  const auto merge = [this, news](store::TopicRules rules) {
    MutexLock lock(mutex_);
    SharedSettings next = settings_;
    next.Take(news);
    next.PutInto(rules);
    return rules;
  };
  const auto done = [this, node_id, news, restored](const Status& status) {
    if (status.ok()) {
      {
        MutexLock lock(mutex_);
        settings_.Take(news);
      }
      Save();
      if (!restored.empty()) {
        options_.log.Warn(
            "a removal of nodes was undone: while the cluster was partitioned, topics were given a "
            "replication factor that needs those nodes; add another node or lower the replication "
            "factor, then remove them again",
            {{"nodes", fmt::format("{}", fmt::join(restored, ", "))}});
      }
    } else {
      SetProblem(fmt::format("the topic settings of node {} cannot be applied: {}", node_id,
                             MessageOf(status)));
    }
    options_.post([this, taken = status.ok()] {
      taking_ = false;
      if (taken) ask_after_ = options_.clock.Now();
      options_.announcer.AnnounceService();
    });
  };
  options_.topics.Check(merge, delete_messages, [=, this](const Status& status) {
    const Status may =
        status.ok() ? CheckCopies(merge(*options_.topics.rules()), delete_messages) : status;
    if (!may.ok()) return done(may);
    options_.topics.Follow([merge](store::TopicRules& rules) { rules = merge(rules); },
                           delete_messages, done);
  });
}

std::vector<std::string> SettingsExchange::RestoreNeededNodes(
    SharedSettings merged, peer::v1::SharedSettings& others) const {
  // A node that joins has no say.
  if (rules_version() == 0) return {};
  peer::v1::SharedRules rules = merged.shared_rules();
  std::vector<std::string> keepers = KeepersOf(rules);
  // The later rules of the two are those of `merged`.
  std::vector<std::string> restored = keepers == nodes() ? KeepersOf(others.rules()) : nodes();
  for (const std::string& keeper : keepers) std::erase(restored, keeper);
  if (keepers.empty() || restored.empty()) return {};
  store::TopicRules next = *options_.topics.rules();
  merged.PutInto(next);
  // [[topics]] change together with the nodes, so only settings of run time can need others.
  // One that names only the replicas takes its kind of replay from them.
  const auto builds_on_file = [](const store::PartialSettings& set) {
    return (set.fields & store::field::kReplicas) != 0 && (set.fields & store::field::kReplay) == 0;
  };
  const store::TopicRules::RunTime run_time = next.run_time();
  if (std::ranges::none_of(run_time.filters, builds_on_file, &store::FilterPart::set) &&
      !run_time.topics.Any("", [&](const auto&, const auto& set) { return builds_on_file(set); })) {
    next.SetConfiguration({});
  }
  const auto suffice = [&] {
    return EnoughKeepers(Wanted(next), keepers).ok() && CheckHomes(next, homes(), keepers).ok();
  };
  keepers.insert(keepers.end(), restored.begin(), restored.end());
  if (!suffice()) return {};
  for (const std::string& node_id : std::exchange(restored, {})) {
    std::erase(keepers, node_id);
    if (suffice()) continue;
    keepers.push_back(node_id);
    restored.push_back(node_id);
  }
  if (restored.empty()) return {};
  rules.mutable_nodes()->Assign(keepers.begin(), keepers.end());
  merged.ChangeRules(rules, This());
  *others.mutable_rules() = merged.shared_rules();
  return restored;
}

Status SettingsExchange::CheckKeepers(store::TopicRules rules,
                                      const std::vector<std::string>& keepers) const {
  if (Status enough = EnoughKeepers(Wanted(rules), keepers); !enough.ok()) return enough;
  if (forming()) rules.SetConfiguration(File());
  return CheckHomes(rules, homes(), keepers);
}

Status SettingsExchange::CheckCopies(const store::TopicRules& next, bool delete_messages,
                                     store::SettingFields may_shrink) const {
  const auto before = options_.topics.rules();
  // Logs move to where the settings want them; but not those that a node had before it joined.
  const bool joins = rules_version() == 0 && !lost_file_;
  std::string example;
  store::Losses losses;
  const auto check = [&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
    const TopicSettings now = before->For(log->name()).settings;
    const TopicSettings wanted = next.For(log->name()).settings;
    if (joins) {
      if (now.replicas != wanted.replicas && log->head() != log->floor()) example = log->name();
    } else if (now.replay != ReplayKind::kDisk || delete_messages) {
      return;
    } else if (wanted.replay != ReplayKind::kDisk) {
      losses.Add(*log);
    } else {
      losses.AddShrinking(*log, now, wanted, may_shrink);
    }
  };
  logs_.ForEachLed(next.ChangedSince(*before), check);
  if (joins && options_.topics.disk() != nullptr) options_.topics.disk()->ForEach(check);
  if (example.empty() && losses.any()) {
    return Aborted(fmt::format("this deletes {}; set delete_messages to allow it", losses.Text()));
  }
  if (example.empty()) return {};
  return FailedPrecondition(
      fmt::format("topic {} has messages on this node and replicas in the cluster that it is "
                  "joining; delete it on this node first (belfry topic delete)",
                  example));
}

void SettingsExchange::Keep(const peer::v1::LookSettings& what) {
  {
    MutexLock lock(mutex_);
    const v1::SetTopicRequest& change = what.change();
    if (what.has_change()) {
      settings_.Change(change.topic(), change.wildcard(), *options_.topics.rules(), This(),
                       change.delete_messages());
    } else {
      settings_.ChangeRules(what.rules(), This());
    }
  }
  Save();
}

void SettingsExchange::TakeDigests() {
  TakeReplicaCounts();
  MutexLock lock(mutex_);
  file_digest_ = DigestOf(FileWithCopies(UsualCopies()));
  rules_digest_ = DigestOf(*settings_.rules());
  const uint64_t digest = settings_.digest();
  if (digest_.exchange(digest) == digest || settings_.rules_version() == 0) return;
  earlier_.emplace_back(digest, settings_);
  if (earlier_.size() > kEarlierMax) earlier_.pop_front();
}

void SettingsExchange::TakeReplicaCounts() {
  MutexLock lock(mutex_);
  std::vector<store::FilterSettings> file = FileWithCopies(UsualCopies());
  when_formed_.reset();
  if (settings_.awaits_copies() && DigestOf(file) != DigestOf(*settings_.rules())) {
    store::TopicRules rules = *options_.topics.rules();
    rules.SetConfiguration(std::move(file));
    when_formed_ = std::make_shared<const store::TopicRules>(std::move(rules));
  }
  recorded_ = !Homes().empty() && !(lost_file_ && settings_.rules_version() == 0);
  forming_ = when_formed_ != nullptr;
  // Publishes that wait for copies may belong elsewhere now.
  if (!decided_.exchange(recorded_ && !forming_)) options_.topics.RaiseVersion();
}

bool SettingsExchange::FindsOlderCluster() const {
  const auto& members = mesh_->membership().members();
  MutexLock lock(mutex_);
  return settings_.assumes_new_cluster() &&
         std::ranges::any_of(members, [](const auto& member) { return IsOlder(member.second); });
}

ReplicaCount SettingsExchange::ReplicasOf(std::string_view topic) const {
  // The rules are read last: they change before the state does.
  const auto in_force = [&] { return options_.topics.rules()->For(topic).settings.replicas; };
  if (decided_) return ReplicaCount::Decided(in_force());
  MutexLock lock(mutex_);
  if (!recorded_) return {};
  const uint64_t expected = when_formed_ ? when_formed_->For(topic).settings.replicas : in_force();
  if (expected == in_force()) return ReplicaCount::Decided(expected);
  return {ReplicaCount::State::kExpected, expected};
}

std::shared_ptr<const store::TopicRules> SettingsExchange::RulesWhenFormed() const {
  if (!forming_) return options_.topics.rules();
  MutexLock lock(mutex_);
  return when_formed_ == nullptr ? options_.topics.rules() : when_formed_;
}

void SettingsExchange::Save() {
  // Before others hear that they hold here.
  saving_ = true;
  // Before logs can be made on the nodes that were just chosen.
  TakeReplicaCounts();
  ConformLogs();
  TakeDigests();
  saving_ = false;
  SharedSettings settings;
  {
    MutexLock lock(mutex_);
    // Nothing of it is shared yet.
    if (!recorded_) return;
    settings = settings_;
  }
  // The settings themselves are saved already. What fails here counts as a change of this node at
  // its next start.
  Status written = stored_.Write(settings);
  if (written.ok() && !KeepsId()) {
    written =
        store::ReplaceFile(config::KeptNodeIdPath(options_.data_dir), options_.node_id + "\n");
  }
  SetProblem(written.ok() ? "" : fmt::format("topic settings: {}", MessageOf(written)));
}

void SettingsExchange::ConformLogs() {
  SharedSettings shared;
  {
    MutexLock lock(mutex_);
    shared = settings_;
  }
  const auto rules = options_.topics.rules();
  const bool same_nodes = conformed_ != nullptr && shared.SameRules(conformed_shared_);
  logs_.Conform(same_nodes ? rules->ChangedSince(*conformed_) : store::TopicScope::All());
  conformed_ = rules;
  conformed_shared_ = std::move(shared);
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

void SettingsExchange::Edit(const std::function<void(SharedSettings&)>& edit,
                            std::function<void()> done) {
  const auto as_they_are = [](const store::TopicRules& rules) { return rules; };
  options_.topics.Check(as_they_are, /*delete_messages=*/false,
                        [this, edit, done = std::move(done)](const Status&) {
                          {
                            MutexLock lock(mutex_);
                            edit(settings_);
                          }
                          Save();
                          options_.post([this, done] {
                            options_.announcer.AnnounceService();
                            done();
                          });
                        });
}

void SettingsExchange::OnReady() {
  {
    MutexLock lock(mutex_);
    if (!recorded_) return;
    if (settings_.rules_version() != 0 && settings_.homes() == Homes()) return;
  }
  Edit([this](SharedSettings& settings) { Establish(settings); }, [] {});
}

void SettingsExchange::Establish(SharedSettings& settings) const {
  settings.Establish();
  // The cluster has let it in with these: they can be left out of its file from now on.
  if (!options_.nodes.empty()) settings.SetHomes(options_.nodes);
}

void SettingsExchange::Found(const std::vector<std::string>& homes, std::function<void()> done) {
  if (Status owned = CheckOwners(homes); !owned.ok()) return SetProblem(MessageOf(owned));
  Edit(
      [this, homes, copies = FirstCopiesOf(homes.size())](SharedSettings& settings) {
        // Another node may have done it meanwhile.
        if (settings.homes().empty()) settings.Found(homes, copies, This());
      },
      std::move(done));
}

std::string SettingsExchange::problem() const {
  const bool is_lost = lost();
  MutexLock lock(mutex_);
  if (!is_lost || !problem_.empty()) return problem_;
  return fmt::format(
      "{} is missing, so replay topics are unavailable until another node sends the settings; "
      "start the other nodes",
      path());
}

bool SettingsExchange::DiffersInFile(const peer::v1::Service& service) const {
  return service.file_rules() != 0 && service.file_rules() != rules_digest_;
}

}  // namespace belfry::replicas
