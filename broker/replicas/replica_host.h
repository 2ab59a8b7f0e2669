// SPDX-License-Identifier: Apache-2.0
//
// Connects this node's Raft members (RaftHost, which knows nothing of the mesh or the settings) to
// the cluster. Starts the shards (group_bootstrap.h), reconciles them with the settings, carries
// their Raft messages, and announces which shards this node leads.
//
//     RaftDriver ─┬─▶ Raft messages ─▶ RaftOutbox ══▶ other members
//                 └─▶ leadership ─▶ peer::v1::Service ══▶ GroupRoutes of every node
//
// Does nothing and writes nothing until a topic needs replicas. Logs move when the settings change
// a topic's replication factor (moves/arriving_logs.h).
//
// Lifecycle: Open, Join the mesh, then Tick with the mesh; StepDown before a planned stop; Stop
// while the reactors still run. Threads: Tick, StepDown, FillService and the methods marked so run
// on reactor 0; the rest is Thread-safe. Ownership: everything that Options refers to outlives the
// object. Errors: Open and Join return a Status.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/cluster/peer_status.h"
#include "broker/replicas/disk/raft_driver.h"
#include "broker/replicas/group_bootstrap.h"
#include "broker/replicas/known_groups.h"
#include "broker/replicas/leader_balancer.h"
#include "broker/replicas/leader_transfers.h"
#include "broker/replicas/led_topics.h"
#include "broker/replicas/member_tracker.h"
#include "broker/replicas/moves/arriving_logs.h"
#include "broker/replicas/moves/leaving_logs.h"
#include "broker/replicas/raft_outbox.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/remote/shared_logs.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/replicas/storage_nodes.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"

namespace belfry::replicas {

class ReplicaHost final : private Places,
                          public LocalCopies,
                          private RaftHost::Owner,
                          private LeaderTransfers::Shards,
                          private GroupBootstrap::Listener {
 public:
  struct Options {
    std::string node_id;
    // The nodes that store single-replica topics. Empty until the cluster has decided (SetHomes).
    std::vector<std::string> homes;
    // The storage nodes (SetKeepers). Empty means the same as `homes`.
    std::vector<std::string> keepers;
    ShardMap::Zones zones{};
    // Replication factors of the shards in `directory`, even if this node is not a storage node.
    std::set<uint64_t> here;
    // Replication factors in [[topics]] of this node's file, which may take effect soon.
    std::set<uint64_t> copies;
    std::string directory;
    store::DiskLogOptions disk{};
    store::TopicCatalog& topics;
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
    const SettingsExchange& settings;
    ServiceAnnouncer& announcer;
    // Runs a function on reactor 0.
    store::Executor post;
  };
  static StatusOr<std::unique_ptr<ReplicaHost>> Open(Options options);
  // Sets cluster.copy_rate, which limits snapshot transfers. Thread-safe.
  void SetCopyRate(uint64_t rate) { copy_rate_ = rate; }
  // Returns the catalog of the logs that this node serves.
  core::ReplayCatalog& topics() { return led_; }
  // Forwards through `logs` the publishes that outdated settings routed here. Call before Join.
  void ForwardThrough(const SharedLogs& logs) { shared_logs_ = &logs; }
  // Answers a peer that fetches logs from this node (LeavingLogs). `reply` runs on reactor 0.
  void AnswerLeaving(const peer::v1::LookLeaving& question, cluster::Mesh::Reply reply);

  Status Join(cluster::Mesh& mesh);
  // Stops the shards. Afterwards this node leads none, and their logs refuse requests.
  void Stop();
  // Adds this node's member id and the shards that it leads to its next announcement.
  void FillService(peer::v1::Service& service) const;
  void Tick();
  // Advances leadership transfers, and sends as many queued Raft messages as the connections
  // accept.
  void EndTurn() {
    if (!transfers_.empty()) transfers_.Advance(options_.clock.Now());
    if (mesh_ != nullptr) outbox_.Flush(*mesh_);
  }
  // Returns null until a shard has started. The driver lives until Stop. Thread-safe.
  RaftDriver* groups() const { return formation_.started_driver(); }
  bool ReadCopy(uint32_t group, const core::ReadRequest& request, Done done) override;
  // Sets the homes, which are also the initial storage nodes. Takes effect once. Thread-safe.
  void SetHomes(const std::vector<std::string>& nodes) { keepers_.SetHomes(nodes); }
  // Returns the replication factors for which shards are needed. Thread-safe.
  std::set<uint64_t> Wanted() const;
  // Sets the storage nodes. New nodes receive their replicas first; removed nodes then delete
  // theirs. Thread-safe.
  void SetKeepers(const std::vector<std::string>& nodes, const ShardMap::Zones& zones = {}) {
    keepers_.Set(nodes, zones);
  }
  // Checks whether `next` may become the storage nodes. Returns UNAVAILABLE if that is not safe
  // yet. Call on reactor 0.
  Status CheckStorageNodeChange(const std::vector<std::string>& next) const;
  // Prepares for a pending settings change: starts the shards that it needs, and fetches large logs
  // in advance. Returns UNAVAILABLE until that is done. See ArrivingLogs::Hold for `hold`. Call on
  // reactor 0.
  Status Prepare(const store::TopicRules& next, bool hold);
  // Returns true while a pending change keeps calling Prepare. Thread-safe.
  bool is_preparing() const;
  // Returns true if this node knows of no log that has yet to move. Call on reactor 0.
  bool settled() const;
  // The next four methods are Thread-safe. Release the result of LedLog before Stop.
  using Places::LedLog;
  // See MovableLogs.
  void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const;
  uint64_t Served() const;
  // Applies the current settings to the logs that this node leads, and starts any moves.
  void Conform(const store::TopicScope& scope);
  // See MovableLogs. Call on reactor 0.
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t shards)> done);
  // Starts to transfer the leadership of all shards to other nodes.
  void StepDown();
  bool leads_any() const;
  // Returns true while other leaders may still fetch single-replica logs from here. Thread-safe.
  bool gives_logs() const { return gives_logs_; }
  // Tells operators what this node waits for before it accepts clients, or returns an empty string.
  // Call on reactor 0.
  std::string WaitingFor();
  // Describes a replication problem for operators. Empty if there is none.
  std::string problem() const;
  // Returns only a problem that keeps this node from taking replicas.
  std::string disk_problem() const;
  // Returns advice for operators if the disk of `node_id` is now in use under another node.id, and
  // otherwise an empty string. Thread-safe.
  std::string RenamedText(const std::string& node_id) const;
  // Counts each node's replicas under the current settings. Operators stop nodes on the strength of
  // these counts, so they are not cached. Call on reactor 0.
  std::map<std::string, cluster::CopiesStatus> copies() const;

 private:
  explicit ReplicaHost(Options options);
  // Requires that the replica store is open.
  RaftDriver& driver() const { return *formation_.opened_driver(); }
  // Schedules an announcement on reactor 0. Thread-safe.
  void PostAnnouncement();
  void OnFirstGroups() override { ExpectArrivals(); }
  // Starts to fetch this node's single-replica logs, which other places may hold from now on.
  void ExpectArrivals();
  // Returns the home of the place's hash bucket, or for kRestoredPlace the node that restored the
  // backup.
  std::string HomeOf(uint32_t place) const;
  void BalanceLeaders();
  void SaveConsumerGroups(uint32_t group, const std::string& node_id,
                          std::function<void()> done) override;
  void PauseAppends(uint32_t group, Duration time) override;
  bool HasAppendsInFlight(uint32_t group) const override;
  void AwaitPeers(std::function<void()> done) override;
  void Transfer(uint32_t group, const std::string& node_id) override;
  bool Leads(uint32_t group) const override;
  // Prepares the consumer groups whose state topics move under `next`. Returns true once they are
  // saved.
  bool SaveConsumerGroupsFor(const PlacementCache::Rules& next);
  void Send(GroupId group, MemberId to, std::string_view message) override;
  void Receive(std::string_view message);
  void OnLeading(GroupId group, Term term, bool unheard) override;
  void OnLeadershipCertain(GroupId group, bool sure) override;
  std::vector<uint32_t> Groups() const override { return formation_.group_ids(); }
  ReplicaStore* FindReplica(uint32_t group) const override;
  bool sure_of_leadership() const override { return driver().sure(); }
  std::string NameOf(uint32_t place) const override;
  bool agreed() const override { return options_.settings.agreed(); }
  ReplicaCount ReplicasOf(std::string_view topic) const override;
  bool decided() const override;
  void ConfirmLeadership(uint32_t group, std::function<void(bool)> done) override;
  Ref<const core::ReplayTopic> HandleAtLeader(std::string_view topic, uint64_t replicas) override {
    return shared_logs_->HandleOf(topic, replicas);
  }
  void Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) override;
  void AskNode(const std::string& node_id, const peer::v1::LookLeaving& question,
               const Answered& done);
  void OnServed(uint32_t place) override;
  void OnMembers(GroupId group, const RaftDriver::LeaderView& view) override;
  uint64_t copy_rate() const override { return copy_rate_; }
  // Returns the members and lagging nodes of a shard that this node leads.
  RaftDriver::LeaderView ViewOf(uint32_t group) const BELFRY_REQUIRES(mutex_);
  bool GivesLogs(const KnownGroups& known) const;
  KnownGroups Known() const;
  // Deletes the replicas of shards that have removed this node, and passes the storage nodes to the
  // driver.
  void ReconcileGroups();

  const Options options_;
  StorageNodes keepers_;
  MemberTracker members_;
  GroupBootstrap formation_;
  mutable PlacementCache rules_;
  std::atomic<uint64_t> copy_rate_{0};
  // Replication factors of the pending settings change, valid until `prepared_until_`.
  std::set<uint64_t> prepared_ BELFRY_GUARDED_BY(mutex_);
  Instant prepared_until_ BELFRY_GUARDED_BY(mutex_);
  LeavingLogs leaving_;
  ArrivingLogs arriving_;
  LedTopics led_;
  const SharedLogs* shared_logs_ = nullptr;
  cluster::Mesh* mesh_ = nullptr;
  // The fields from here to `mutex_` are atomic or confined to reactor 0.
  // When WaitingFor began to wait for this node's initial replicas.
  std::optional<Instant> waiting_since_{};
  // When Prepare began to wait for missing shards.
  std::optional<Instant> lacking_since_{};
  Instant reconciled_{};
  LeaderBalancer balancer_;
  LeaderTransfers transfers_{*this};
  // Set when the consumer groups are saved for the pending settings change.
  std::shared_ptr<std::atomic<bool>> consumer_groups_saved_;
  std::atomic<bool> gives_logs_{false};
  std::atomic<bool> expects_arrivals_{false};
  // The last announced state: whether the disk is full, the number of shards with in-memory topics,
  // and the number of members with a stale disk.
  std::tuple<bool, ptrdiff_t, size_t> announced_{};
  // The storage nodes, agreed() and shards as of the last RaftHost::SetKeepers.
  std::tuple<std::shared_ptr<const ShardMap>, bool, std::vector<uint32_t>> keepers_given_{};

  mutable Mutex mutex_;
  struct Led {
    uint64_t term = 0;
    bool unheard = false;
  };
  std::map<uint32_t, Led> leads_ BELFRY_GUARDED_BY(mutex_);
  // The last reported view of each shard, including shards that this node no longer leads.
  std::map<uint32_t, RaftDriver::LeaderView> views_ BELFRY_GUARDED_BY(mutex_);
  RaftOutbox outbox_;
  // Runs LeavingLogs::Answer, which blocks on the disk.
  OnDemandWorker leaving_worker_{"leaving-logs"};
};

}  // namespace belfry::replicas
