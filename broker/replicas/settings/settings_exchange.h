// SPDX-License-Identifier: Apache-2.0
//
// What is set for topics, the same on all nodes of a cluster. A node takes it over when it sees
// that others have other settings than it has, as does one that was away. Changes:
// settings_changes.h.
//
//     Make ──┐                                 ┌▶ TopicCatalog, logs
//     Merge ─┴▶ SharedSettings, written first ─┴▶ Service.settings ─▶ other nodes
//       ▲                                                                │
//       └──────────────────── Tick: what are yours? ◀────────────────────┘
//
// Only Make creates versions, apart from founding or restoring a cluster.
//
// [[topics]] are such a setting, too: those that hold are kept here, beside those of the file.
//
// Lifecycle: Open, Join. Threads: Confined to reactor 0; what changes settings runs on the
// catalog's thread. Ownership: what it is given outlives it. Errors: Open, if its file is damaged;
// a node that cannot take a setting over tries again, and says so as its problem.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/observability/logging.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/replicas/settings/local_settings.h"
#include "broker/replicas/settings/movable_logs.h"
#include "broker/replicas/settings/replica_count.h"
#include "broker/replicas/settings/service_announcer.h"
#include "broker/replicas/settings/shared_settings.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/topic_catalog.h"
#include "broker/store/workers.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

class SettingsExchange {
 public:
  struct Options {
    std::string node_id;
    // It is noted in data_dir, for the next start (kept_node_id.h).
    bool keep_id = true;
    // cluster.nodes; none: the first nodes of the cluster decide (founding.h).
    std::vector<std::string> nodes{};
    // DigestOfSeeds of cluster.seeds.
    uint64_t seeds = 0;
    // [[topics]] of its file. With 0 for `replicas` a topic has as many copies as is usual.
    std::vector<store::FilterSettings> file;
    std::string data_dir;
    // The logs that this node keeps alone, and the settings in force.
    store::TopicCatalog& topics;
    ServiceAnnouncer& announcer;
    const Clock& clock;
    observability::Log& log;
    // Runs a function on reactor 0.
    store::Executor post;
  };
  static StatusOr<std::unique_ptr<SettingsExchange>> Open(Options options, MovableLogs& logs);
  const Options& options() const { return options_; }
  MovableLogs& logs() const { return logs_; }
  // Its logs are not a part of a former cluster's, so no other node may share in them.
  bool founds_alone() const { return had_logs_ && !(had_replicas_ && lost()); }
  // This node was in a cluster, has lost the file with its settings, and has not got them back.
  // Thread-safe.
  bool lost() const;

  void Join(cluster::Mesh& mesh) { mesh_ = &mesh; }
  void FillService(peer::v1::Service& service) const;
  void Tick();
  // That keep topics with a single copy, by name. None: the cluster has not decided yet.
  // Thread-safe.
  std::vector<std::string> homes() const;
  // It has: these do from now on. `done` on reactor 0.
  void Found(const std::vector<std::string>& homes, std::function<void(Status)> done);
  // Whether the logs that this node keeps alone are to be here, if these are the homes.
  Status CheckOwners(const std::vector<std::string>& homes) const;
  // That keep topics with copies. Thread-safe.
  std::vector<std::string> nodes() const;
  // Is one of them. Thread-safe.
  bool stores() const { return std::ranges::count(nodes(), options_.node_id) != 0; }
  // See SharedSettings::zones. Thread-safe.
  std::map<std::string, std::string> zones() const;
  // None: they are still the homes. Thread-safe.
  std::vector<std::string> changed_nodes() const;

  // How many copies are usual. Thread-safe.
  uint64_t copies() const;
  // See SharedSettings::awaits_copies.
  bool awaits_copies() const;
  // What is set, for a node that asks. If this node has lately had settings with the digest
  // `known`, then only the rules and what has changed since.
  peer::v1::SharedSettings all(uint64_t known = 0) const;
  // Of the settings that are in force, and on the disk of a storage node. Thread-safe.
  struct Versions {
    uint64_t digest = 0;
    // As in SharedSettings.
    uint64_t highest = 0;
    uint64_t replay = 0;
  };
  Versions versions() const;
  uint64_t digest() const { return digest_; }
  // This node has lately had settings with this digest, so it has all that they had. Thread-safe.
  bool HasHad(uint64_t digest) const;
  // A change of the replay of some of these topics has yet to reach every node. Thread-safe.
  bool ReplayIsSpreading(FilterView topics) const;
  LocalSettings& local() const { return local_; }
  // WantedBy. Thread-safe.
  WantedCopies Wanted(const store::TopicRules& rules) const { return *wanted_.Of(rules); }

  // [[topics]] of the file, after a reload.
  void SetFile(std::vector<store::FilterSettings> file);
  // The same with the usual number of copies where none is said, or with this one.
  std::vector<store::FilterSettings> File() const;
  std::vector<store::FilterSettings> FileWith(uint64_t usual) const;
  uint64_t file_digest() const { return file_digest_; }
  bool file_holds() const { return file_digest_ == rules_digest_; }
  // Those that hold. Thread-safe.
  std::vector<store::FilterSettings> rules() const;
  uint64_t rules_version() const;
  // Of rules(). Thread-safe.
  uint64_t rules_digest() const { return rules_digest_; }

  // The cluster is new, and topics without a number of their own get the usual copies when all
  // nodes have been there once. Until then no log of such a topic begins: it would be on one disk.
  // Thread-safe.
  bool forming() const { return forming_; }
  // Of a topic with replay. Thread-safe.
  ReplicaCount ReplicasOf(std::string_view topic) const;
  // ReplicasOf is what the settings in force say, for all topics. Thread-safe.
  bool decided() const { return decided_; }
  // The rules by which topics have as many copies as they are to have.
  std::shared_ptr<const store::TopicRules> RulesWhenFormed() const;

  // All connected nodes that may have logs have the settings of this one, as of the last tick.
  // Thread-safe.
  bool agreed() const { return !saving_ && agreed_ == digest_ && !lost(); }

  // This node serves clients from now on.
  void OnReady();
  // Nothing is taken over any more. Before the catalog goes.
  void Stop() { stopped_ = true; }
  // Why settings do not hold here, or not yet; empty: they do.
  std::string problem() const;
  // The last settings of another node could not be applied. Thread-safe.
  bool refuses() const { return refuses_; }
  // Why the storage nodes do not suffice for the settings in force; empty: they do. Thread-safe.
  std::string lacking_nodes() const;
  // Is a storage node, or still has logs as a former one.
  bool MayHaveLogs(const cluster::Member& node) const;
  // That node has others in its file than those that hold.
  bool DiffersInFile(const peer::v1::Service& service) const;
  // Those that are connected and do not have the settings of this one; `ahead`: and may have later
  // ones.
  std::vector<std::string> Others(bool ahead) const;

  // Whether `keepers` can keep all logs that the rules ask for.
  Status CheckKeepers(store::TopicRules rules, const std::vector<std::string>& keepers) const;

  // The rest is for the catalog's thread (settings_commit.cc).
  using Consent = store::TopicCatalog::Consent;
  // Whether the logs of this node, and those that it leads, allow these rules.
  Status CheckLogs(const store::TopicRules& next, const Consent& consent) const;
  // Makes a change of a topic, or of the rules. Without `what`, it repeats the rules.
  Status Make(const peer::v1::LookSettings* what, const SharedSettings::By& by);
  // Takes over the later changes of another node, all or none. Returns whether there were any.
  StatusOr<bool> Merge(const std::string& node_id, const peer::v1::SharedSettings& others);
  // Writes what the file lacks of the settings and of local().
  Status Save();

 private:
  SettingsExchange(Options options, MovableLogs& logs);
  std::string path() const;
  // Begins with the settings from the disk.
  void Begin(const SharedSettings& stored);
  // In place of Begin, if the node has a cluster's backup: it has the logs of all nodes.
  Status BeginRestored(store::TopicRules::RunTime restored);
  void Establish(SharedSettings& settings) const;
  // No other node has the settings that this one has lost, so it begins with its own.
  bool AllHaveLost() const;
  // Of a cluster that this node begins with so many nodes.
  SharedSettings::FirstCopies FirstCopiesOf(size_t nodes) const;

  std::vector<std::string> Homes() const BELFRY_REQUIRES(mutex_);
  SharedSettings Current() const;
  // They are a cluster's, so they are written to the file.
  bool IsRecord(const SharedSettings& settings) const;
  // Whether this node is a storage node by these settings.
  bool StoresBy(const SharedSettings& settings) const;
  // A change that leaves the settings of topics as they are. `done` on reactor 0.
  enum class Write : uint8_t { kRequired, kMayFail };
  void Edit(const std::function<void(SharedSettings&)>& edit, Write write,
            std::function<void(Status)> done);
  // As many as nodes can keep.
  uint64_t UsualCopies() const BELFRY_REQUIRES(mutex_);
  std::vector<store::FilterSettings> FileWithCopies(uint64_t usual) const BELFRY_REQUIRES(mutex_);
  void AskFor(const std::string& node_id);
  // `digest`: of `others`, when that node was asked.
  void Take(const std::string& node_id, uint64_t digest, const peer::v1::SharedSettings& others);
  // See peer::v1::LocalSettings::met and replay_spread.
  void LearnFromOthers();
  void SaveSoon();

  // On the catalog's thread: the record is written, and then `next` holds.
  Status Commit(const SharedSettings& next, const Consent& consent, Write write);
  Status WriteRecord(const SharedSettings& settings);
  // The settings hold from now on. `written`: what has come of writing them.
  void Apply(const SharedSettings& settings, const Status& written);
  void ConformLogs();
  void TakeDigests();
  void TakeReplicaCounts();
  // There is nothing to note of it, or it is noted.
  bool KeepsId() const;
  // This node has assumed a new cluster, and is connected to a node of a release without copies.
  bool FindsOlderCluster() const;
  void SetProblem(std::string problem);

  const Options options_;
  MovableLogs& logs_;
  mutable CopyRules wanted_;
  mutable LocalSettings local_;
  // Used by Open, then on the catalog's thread: the file, and what the logs were last conformed to.
  SharedSettingsFile stored_;
  std::shared_ptr<const store::TopicRules> conformed_;
  SharedSettings conformed_shared_;
  const bool had_logs_;
  const bool had_replicas_;
  // At the start. Not changed after Open.
  bool lost_file_ = false;
  cluster::Mesh* mesh_ = nullptr;
  // Other settings are being asked for, or saved.
  bool taking_ = false;
  Instant ask_after_{};
  // Whom to ask next, of those ahead.
  size_t next_ = 0;
  // Digests of others, which had nothing new for a node with this one.
  std::set<uint64_t> behind_;
  uint64_t behind_of_ = 0;
  bool stopped_ = false;
  // A Save is under way, or has failed and is tried again after this time.
  Instant save_after_{};
  // The settings in force are not on the disk.
  std::atomic<bool> unsaved_{false};
  std::atomic<bool> refuses_{false};
  // Of settings_, which may be many, as they are looked at with each tick.
  std::atomic<uint64_t> digest_{0};
  std::atomic<uint64_t> rules_digest_{0};
  std::atomic<uint64_t> file_digest_{0};
  // With which digest_ they do.
  std::atomic<uint64_t> agreed_{0};
  std::atomic<bool> forming_{false};
  std::atomic<bool> decided_{false};
  // Others hold already than digest_ says.
  std::atomic<bool> saving_{false};
  mutable Mutex mutex_;
  // Changed on the catalog's thread alone.
  SharedSettings settings_ BELFRY_GUARDED_BY(mutex_);
  Versions versions_ BELFRY_GUARDED_BY(mutex_);
  // The last states of settings_, each with its digest.
  std::deque<std::pair<uint64_t, SharedSettings>> earlier_ BELFRY_GUARDED_BY(mutex_);
  std::vector<store::FilterSettings> file_ BELFRY_GUARDED_BY(mutex_);
  // This node has the cluster's record of how many copies topics have.
  bool recorded_ BELFRY_GUARDED_BY(mutex_) = false;
  // No storage node has a backup that this node does not know of.
  bool met_ BELFRY_GUARDED_BY(mutex_) = false;
  // None: the cluster is formed.
  std::shared_ptr<const store::TopicRules> when_formed_ BELFRY_GUARDED_BY(mutex_);
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  std::string lacking_nodes_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
