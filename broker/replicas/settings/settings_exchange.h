// SPDX-License-Identifier: Apache-2.0
//
// Holds this node's shared settings and keeps them equal to the rest of the cluster's, by gossip.
// Each node announces a digest, and a node that sees a different digest fetches and merges that
// peer's settings, for example after it was unavailable. settings_changes.h makes the changes.
//
//     Make ──┐                                 ┌▶ TopicCatalog, logs
//     Merge ─┴▶ SharedSettings, written first ─┴▶ Service.settings ─▶ other nodes
//       ▲                                                                │
//       └──────────────────── Tick: fetch and merge ◀────────────────────┘
//
// Only Make creates versions, apart from the bootstrap or restore of a cluster.
//
// The [[topics]] in effect are a shared setting, too. This class keeps them beside the tables of
// this node's configuration file, which may differ.
//
// Lifecycle: Open, then Join. Threads: Confined to reactor 0; settings change on the catalog's
// topic-changes thread. Ownership: what it is given outlives it. Errors: Open fails if the file is
// damaged. A node that cannot apply a peer's settings retries, and reports why in problem().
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
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/local_settings.h"
#include "broker/replicas/settings/movable_logs.h"
#include "broker/replicas/settings/replica_count.h"
#include "broker/replicas/settings/service_announcer.h"
#include "broker/replicas/settings/shared_settings.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/workers.h"

namespace belfry::replicas {

class SettingsExchange {
 public:
  struct Options {
    std::string node_id;
    // Whether to record node_id in data_dir for the next start (kept_node_id.h).
    bool keep_id = true;
    // cluster.nodes. If empty, the bootstrap chooses the storage nodes (bootstrap.h).
    std::vector<std::string> nodes{};
    // DigestOfSeeds of cluster.seeds.
    uint64_t seeds = 0;
    // The [[topics]] of the configuration file. Zero `replicas` means the cluster's default.
    std::vector<store::FilterSettings> file;
    std::string data_dir;
    // The catalog, which has this node's single-replica logs and the settings in effect.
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
  // Whether this node started with logs that are not its share of a former cluster's. Such a node
  // must bootstrap as the only storage node.
  bool bootstraps_alone() const { return had_logs_ && !(had_replicas_ && lost()); }
  // Whether this node was in a cluster, has lost its settings file, and has not fetched the
  // settings again yet. Thread-safe.
  bool lost() const;

  void Join(cluster::Mesh& mesh) { mesh_ = &mesh; }
  void FillService(peer::v1::Service& service) const;
  void Tick();
  // The nodes that store single-replica topics, sorted. Empty before the bootstrap. Thread-safe.
  std::vector<std::string> homes() const;
  // Records the bootstrap: `homes` store the single-replica topics. Calls `done` on reactor 0. If
  // CheckOwners fails, sets problem() and never calls `done`.
  void Found(const std::vector<std::string>& homes, std::function<void(Status)> done);
  // Fails if this node has single-replica logs that `homes` would assign to another node.
  Status CheckOwners(const std::vector<std::string>& homes) const;
  // The storage nodes. Thread-safe.
  std::vector<std::string> nodes() const;
  // Whether this node is a storage node. Thread-safe.
  bool stores() const { return std::ranges::count(nodes(), options_.node_id) != 0; }
  // See SharedSettings::zones. Thread-safe.
  std::map<std::string, std::string> zones() const;
  // Like nodes(), but empty while the storage nodes are still the homes. Thread-safe.
  std::vector<std::string> explicit_storage_nodes() const;

  // The default replication factor. Thread-safe.
  uint64_t copies() const;
  // See peer::v1::RemovedNodes.
  std::vector<std::string> removed() const;
  // Whether the default replication factor is 1, and nobody chose that.
  bool has_one_copy_by_default() const;
  // See DescribePinnedReplicas and, with `only_fewer`, DescribeSingleReplicas.
  std::string PinnedReplicas(bool only_fewer) const;
  // See SharedSettings::awaits_copies.
  bool awaits_copies() const;
  // Returns the settings for a peer that requests them. If this node recently had settings with the
  // digest `known`, returns only the rules and what has changed since.
  peer::v1::SharedSettings all(uint64_t known = 0) const;
  // Identifies the settings in effect. A storage node also has them on disk. Thread-safe.
  struct Versions {
    uint64_t digest = 0;
    // SharedSettings::version and replay_version.
    uint64_t highest = 0;
    uint64_t replay = 0;
  };
  Versions versions() const;
  uint64_t digest() const { return digest_; }
  // Whether this node recently had settings with this digest, and so has all changes in them.
  // Thread-safe.
  bool HasHad(uint64_t digest) const;
  // Whether a change of replay for any of `topics` has yet to reach every node. Thread-safe.
  bool ReplayIsSpreading(FilterView topics) const;
  LocalSettings& local() const { return local_; }
  // Returns WantedBy(rules), from a cache. Thread-safe.
  WantedPlacement Wanted(const store::TopicRules& rules) const { return *wanted_.Of(rules); }

  // Replaces the [[topics]] of the configuration file after a reload.
  void SetFile(std::vector<store::FilterSettings> file);
  // Fails if these [[topics]] differ from the file's, and would remove a log or entries that this
  // node serves. Blocks; call it on the thread that reloads.
  Status CheckFile(std::vector<store::FilterSettings> file) const;
  // Return the file's [[topics]] with each unset replication factor filled in: File uses the
  // cluster's default, and FileWith uses `usual`.
  std::vector<store::FilterSettings> File() const;
  std::vector<store::FilterSettings> FileWith(uint64_t usual) const;
  uint64_t file_digest() const { return file_digest_; }
  // Whether the file's [[topics]] are the ones in effect.
  bool file_in_effect() const { return file_digest_ == rules_digest_; }
  // The [[topics]] in effect. Thread-safe.
  std::vector<store::FilterSettings> rules() const;
  uint64_t rules_version() const;
  // The digest of rules(). Thread-safe.
  uint64_t rules_digest() const { return rules_digest_; }

  // Whether the cluster is new and still waits for all its nodes to join once. Only then do topics
  // without an explicit replication factor get the default. Until then their logs must not be
  // created, because they would have a single replica. Thread-safe.
  bool forming() const { return forming_; }
  // Returns the replication factor of a replay topic. Thread-safe.
  ReplicaCount ReplicasOf(std::string_view topic) const;
  // Whether the replication factors in the current settings are decided for all topics.
  // Thread-safe.
  bool decided() const { return decided_; }
  // Returns the rules that will be in effect once the cluster has formed; afterwards, the current
  // rules.
  std::shared_ptr<const store::TopicRules> RulesWhenFormed() const;

  // Whether all connected nodes that may have logs had this node's settings at the last tick.
  // Thread-safe.
  bool agreed() const { return !saving_ && agreed_ == digest_ && !lost(); }

  // Call when the node starts to serve clients. Establishes its settings as a cluster's if needed.
  void OnReady();
  // Stops merging peers' settings. Call it before the catalog is destroyed.
  void Stop() { stopped_ = true; }
  // Explains why settings could not be applied or saved, or are missing. Empty if all is well.
  std::string problem() const;
  // Whether this node failed to apply the settings that it last got from a peer. Thread-safe.
  bool refuses() const { return refuses_; }
  // Explains why the storage nodes do not suffice for the current settings. Empty if they do.
  // Thread-safe.
  std::string storage_node_shortage() const;
  // Whether `node` is a storage node, or a former one that may still have logs.
  bool MayHaveLogs(const cluster::Member& node) const;
  // Whether the [[topics]] in a peer's file differ from the ones in effect.
  bool DiffersInFile(const peer::v1::Service& service) const;
  // Returns the connected nodes of this cluster whose settings differ from this node's. With
  // `ahead`, returns only the nodes that may have newer settings.
  std::vector<std::string> Others(bool ahead) const;

  // Checks that `keepers`, as the storage nodes, could store all logs that `rules` require.
  Status CheckStorageNodes(store::TopicRules rules, const std::vector<std::string>& keepers) const;

  // The remaining public methods run on the topic-changes thread (settings_commit.cc).
  using Consent = store::TopicCatalog::Consent;
  // Checks that `next` deletes nothing without consent, in this node's own logs and in the shards
  // that it leads.
  Status CheckLogs(const store::TopicRules& next, const Consent& consent) const;
  // Writes and applies a change of a topic or of the rules. If `what` is null, rewrites the current
  // rules under a new version.
  Status Make(const peer::v1::LookSettings* what, const SharedSettings::By& by);
  // Merges a peer's newer settings, all or none. Returns whether there were any.
  StatusOr<bool> Merge(const std::string& node_id, const peer::v1::SharedSettings& others);
  // Writes the settings and local() if the file is out of date.
  Status Save();

 private:
  SettingsExchange(Options options, MovableLogs& logs);
  std::string path() const;
  // Starts from the settings that were read from disk.
  void Begin(const SharedSettings& stored);
  // Replaces Begin on a node with a restored cluster backup, which has the logs of all nodes.
  Status BeginRestored(store::TopicRules::RunTime restored);
  Status CheckAllServed(const store::TopicRules& rules) const;
  void Establish(SharedSettings& settings) const;
  // Whether every node of cluster.nodes has lost its settings, so that this node must start again
  // from its own.
  bool AllHaveLost() const;
  // Returns the initial replication factor of a cluster that this node starts with `nodes` nodes.
  SharedSettings::InitialReplication InitialReplicationOf(size_t nodes) const;

  std::vector<std::string> Homes() const BELFRY_REQUIRES(mutex_);
  SharedSettings Current() const;
  // Whether `settings` belong to a cluster. Only such settings are written to the file.
  bool BelongsToCluster(const SharedSettings& settings) const;
  // Whether `settings` make this node a storage node.
  bool StoresBy(const SharedSettings& settings) const;
  // Whether settings must reach the disk before they take effect.
  enum class Write : uint8_t { kRequired, kMayFail };
  // Writes and applies an edit that changes no topic's settings. Calls `done` on reactor 0.
  void Edit(const std::function<void(SharedSettings&)>& edit, Write write,
            std::function<void(Status)> done);
  // The default replication factor, or 1 if there are too few storage nodes for it.
  uint64_t DefaultReplicas() const BELFRY_REQUIRES(mutex_);
  static std::vector<store::FilterSettings> WithReplicas(std::vector<store::FilterSettings> file,
                                                         uint64_t usual);
  void AskFor(const std::string& node_id);
  // Merges a peer's answer. `digest` is what the peer had announced when it was asked.
  void Take(const std::string& node_id, uint64_t digest, const peer::v1::SharedSettings& others);
  // Updates peer::v1::LocalSettings::met and replay_spread from the peers' announcements.
  void LearnFromOthers();
  void SaveSoon();

  // Checks the logs, writes `next` to the file, and then applies it. Runs on topic-changes.
  Status Commit(const SharedSettings& next, const Consent& consent, Write write);
  Status WriteSharedSettings(const SharedSettings& settings);
  // Makes `settings` current. `written` is the result of writing them to the file.
  void Apply(const SharedSettings& settings, const Status& written);
  void ConformLogs();
  void UpdateDigests();
  void UpdateReplicaCounts();
  // Whether the node ID is recorded in data_dir, or need not be.
  bool KeepsId() const;
  void SetProblem(std::string problem);

  const Options options_;
  MovableLogs& logs_;
  mutable PlacementCache wanted_;
  mutable LocalSettings local_;
  // The file, and the settings last applied to the logs. Used by Open, then only on topic-changes.
  SharedSettingsFile stored_;
  std::shared_ptr<const store::TopicRules> conformed_;
  SharedSettings conformed_shared_;
  const bool had_logs_;
  const bool had_replicas_;
  // Whether Open found that the settings file was lost. Constant afterwards.
  bool lost_file_ = false;
  cluster::Mesh* mesh_ = nullptr;
  // Whether a peer's settings are being fetched or merged, or Tick's Edit is under way.
  bool taking_ = false;
  Instant ask_after_{};
  // The round-robin index into the nodes that are ahead.
  size_t next_ = 0;
  // The digests of peers that had nothing new for this node while its own digest was behind_of_.
  std::set<uint64_t> behind_;
  uint64_t behind_of_ = 0;
  bool stopped_ = false;
  // The earliest time for the next Save. Instant::max() while one is under way.
  Instant save_after_{};
  // Whether the settings in effect, or the node ID, have yet to reach the disk.
  std::atomic<bool> unsaved_{false};
  std::atomic<bool> refuses_{false};
  // Whether this storage node started without its votes, and so may lack a change that it has
  // confirmed. Ends when it counts again, or has the settings of a storage node that counts.
  std::atomic<bool> may_be_stale_{false};
  // Whether most storage nodes are linked and have this node's settings.
  std::atomic<bool> has_majority_{false};
  // Cached digests: every tick reads them, and there may be many settings.
  std::atomic<uint64_t> digest_{0};
  std::atomic<uint64_t> rules_digest_{0};
  std::atomic<uint64_t> file_digest_{0};
  // The digest that all nodes with logs shared at the last tick, or 0; see agreed().
  std::atomic<uint64_t> agreed_{0};
  std::atomic<bool> forming_{false};
  std::atomic<bool> decided_{false};
  // True during a commit, when the settings in effect may be newer than digest_.
  std::atomic<bool> saving_{false};
  mutable Mutex mutex_;
  // Changed only on the topic-changes thread.
  SharedSettings settings_ BELFRY_GUARDED_BY(mutex_);
  Versions versions_ BELFRY_GUARDED_BY(mutex_);
  // The most recent states of settings_, each with its digest.
  std::deque<std::pair<uint64_t, SharedSettings>> earlier_ BELFRY_GUARDED_BY(mutex_);
  std::vector<store::FilterSettings> file_ BELFRY_GUARDED_BY(mutex_);
  // Whether settings_ belong to a cluster (BelongsToCluster), and so have its replication factors.
  bool recorded_ BELFRY_GUARDED_BY(mutex_) = false;
  // Whether this node can rule out that another storage node has a backup or newer replicas of its
  // single-replica topics.
  bool met_ BELFRY_GUARDED_BY(mutex_) = false;
  // The result of RulesWhenFormed. Null once the cluster has formed.
  std::shared_ptr<const store::TopicRules> when_formed_ BELFRY_GUARDED_BY(mutex_);
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  // The last result of PinnedReplicas(true), and the digest of its settings.
  mutable std::pair<uint64_t, std::string> pinned_ BELFRY_GUARDED_BY(mutex_);
  std::string storage_node_shortage_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
