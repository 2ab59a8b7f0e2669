// SPDX-License-Identifier: Apache-2.0
//
// The root of a node's cluster-wide replay topics. Owns the components of this directory, and
// connects them to each other and to the mesh. The daemon (peers/cluster_host.h) and the simulation
// (tests/sim/hosts) both run this class.
//
//     publishers, readers ─▶ SharedLogs ─▶ ReplicaHost, or the logs of other nodes
//     operators ─▶ SettingsChanges ─▶ SettingsExchange ─▶ MovableLogs ─▶ ReplicaHost
//              └─▶ GroupRecovery
//
// If the replicas cannot be opened, the node continues without them and reports that in Problems.
//
// Lifecycle: Open, Join, then Tick and EndTurn with the mesh; StopCopies while reactor 0 still
// runs, then Stop. Threads: Confined to reactor 0, except where noted. Ownership: everything that
// Options refers to outlives the object. Errors: Open and Join return a Status.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/mesh.h"
#include "broker/replicas/group_recovery.h"
#include "broker/replicas/remote/shared_logs.h"
#include "broker/replicas/replica_host.h"
#include "broker/replicas/settings/settings_changes.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

class SharedTopics final : private MovableLogs, private GroupRecovery::Nodes {
 public:
  struct Options {
    SettingsExchange::Options settings;
    // Options for the log of each replica.
    store::DiskLogOptions disk{};
    core::Node& node;
    core::CommitListener& listener;
  };
  // Installs the catalog of all replay topics in `options.node`. Call before its brokers run.
  static StatusOr<std::unique_ptr<SharedTopics>> Open(const Options& options);

  // Returns FAILED_PRECONDITION if the replicas on disk belong to other nodes than the homes.
  Status Join(cluster::Mesh& mesh);
  void Tick();
  void EndTurn();
  // Fills in this node's next announcement, and updates its next Hello.
  void FillService(peer::v1::Service& service);
  // Answers a peer's request. Returns false if the request is not about replay topics.
  bool Answer(const peer::v1::LookQuestion& question, const cluster::Mesh::Reply& reply);
  // Stops the replicas, whose logs then refuse requests. Must not be called on reactor 0.
  void StopCopies();
  void Stop();

  // Describes what this node waits for before it serves clients, or returns an empty string. The
  // wait for the initial replicas begins once the node has `joined` the cluster.
  std::string WaitingFor(bool joined);
  // Returns true once this node has every replica that other nodes can supply.
  bool HasCaughtUp();
  // Tells operators why replay topics are unavailable or impaired on this node.
  std::vector<std::string> Problems() const;
  // See v1::NodeStatus::replicas_problem.
  std::string replicas_problem() const {
    return stores_replicas() ? replicas_->disk_problem() : no_replicas_reason_;
  }
  // Whether [[topics]] that are not in effect yet are worth waiting for. Tables that other nodes
  // lack are not, because a rolling restart brings them to one node at a time.
  bool AwaitsFileTopics() const;
  // Returns each node's replica counts. Empty if no topic is replicated.
  std::map<std::string, cluster::CopiesStatus> copies() const;
  bool settled() const override { return replicas_ == nullptr || replicas_->settled(); }

  // The remaining accessors are Thread-safe. Each component documents its own threading.
  SettingsExchange& settings() const { return *settings_; }
  SettingsChanges& changes() const { return *changes_; }
  GroupRecovery& recovery() { return recovery_; }
  // Returns null if the replica store could not be opened.
  ReplicaHost* replicas() const { return replicas_.get(); }
  RaftHost* groups() const override { return replicas_ ? replicas_->groups() : nullptr; }
  // See cluster::MembershipOptions::logs_digest.
  uint64_t logs_digest() const;

 private:
  explicit SharedTopics(const Options& options);
  Status OpenSettings();
  void OpenReplicas(const Options& options);
  void ContinueWithoutReplicas(const Status& why);
  bool stores_replicas() const { return no_replicas_reason_.empty(); }
  // Passes the homes and storage nodes from the settings to the other components.
  void ApplyStorageNodes();

  void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const override;
  uint64_t Served() const override { return replicas_ == nullptr ? 1 : replicas_->Served(); }
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) override;
  void Conform(const store::TopicScope& scope) override;
  Status CheckStorageNodeChange(const std::vector<std::string>& keepers) const override;
  Status Prepare(const store::TopicRules& next, bool hold) override;

  const std::string& self() const override { return options_.node_id; }
  std::vector<std::string> PeersWithReplicas() const override;
  void Ask(const std::string& node_id, peer::v1::LookQuestion question,
           cluster::Looks::Done done) override;
  void Post(std::function<void()> work) override { options_.post(std::move(work)); }

  const SettingsExchange::Options options_;
  core::Node& node_;
  std::unique_ptr<ReplicaHost> replicas_;
  std::unique_ptr<SharedLogs> logs_;
  std::unique_ptr<SettingsExchange> settings_;
  std::unique_ptr<SettingsChanges> changes_;
  GroupRecovery recovery_;
  cluster::Mesh* mesh_ = nullptr;
  // SettingsExchange::decided at the last tick.
  bool was_decided_ = false;
  // The storage nodes as of the last ApplyStorageNodes.
  std::vector<std::string> keepers_;
  // Why this node runs without its replicas. Empty if it can store them.
  std::string no_replicas_reason_;
  // Since when no peer has been able to supply a missing replica. Unset while a peer can.
  std::optional<Instant> none_to_come_since_;
};

}  // namespace belfry::replicas
