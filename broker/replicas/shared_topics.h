// SPDX-License-Identifier: Apache-2.0
//
// This node's part in topics with replay that belong to a whole cluster. Owns the components of
// this folder and connects them to each other and to the mesh. The daemon (peers/cluster_host.h)
// and the simulation (tests/sim/hosts) both run this class.
//
//     publishers, readers ─▶ SharedLogs ─▶ ReplicaHost, or the logs of other nodes
//     operators ─▶ SettingsChanges ─▶ SettingsExchange ─▶ MovableLogs ─▶ ReplicaHost
//              └─▶ GroupRecovery
//
// A node whose copies cannot be opened goes on without them, and reports that in Problems.
//
// Lifecycle: Open, Join, then Tick and EndTurn with the mesh; StopCopies while reactor 0 still
// runs, then Stop. Threads: Confined to reactor 0, except where noted. Ownership: what Options
// refers to outlives the object. Errors: Open and Join, as Status.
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
    // Of each copy.
    store::DiskLogOptions disk{};
    core::Node& node;
    core::CommitListener& listener;
  };
  // Before the node's brokers run. They find all topics with replay here from then on.
  static StatusOr<std::unique_ptr<SharedTopics>> Open(const Options& options);

  // FAILED_PRECONDITION: the copies here belong to other nodes.
  Status Join(cluster::Mesh& mesh);
  void Tick();
  void EndTurn();
  // Fills this node's next announcement, and updates what its next Hello says.
  void FillService(peer::v1::Service& service);
  // False: the question is not about topics with replay.
  bool Answer(const peer::v1::LookQuestion& question, const cluster::Mesh::Reply& reply);
  // On any thread but reactor 0. The logs refuse requests afterwards.
  void StopCopies();
  void Stop();

  // What this node lacks before it serves clients; empty: nothing. The wait for the first copies
  // begins when the node has `joined` the other nodes.
  std::string WaitingFor(bool joined);
  // This node has all copies that other nodes can give it.
  bool HasCaughtUp();
  // What keeps topics with replay from this node, for operators.
  std::vector<std::string> Problems() const;
  // By node. Empty: no topic has copies.
  std::map<std::string, cluster::CopiesStatus> copies() const;
  bool settled() const override { return replicas_ == nullptr || replicas_->settled(); }

  // Thread-safe from here on. Each component says which of its methods are.
  SettingsExchange& settings() const { return *settings_; }
  SettingsChanges& changes() const { return *changes_; }
  GroupRecovery& recovery() { return recovery_; }
  // Null: the store of copies cannot be opened.
  ReplicaHost* replicas() const { return replicas_.get(); }
  RaftHost* groups() const override { return replicas_ ? replicas_->groups() : nullptr; }
  // See cluster::MembershipOptions::logs_digest.
  uint64_t logs_digest() const;

 private:
  explicit SharedTopics(const Options& options);
  Status OpenSettings();
  void OpenReplicas(const Options& options);
  void GoWithoutCopies(const Status& why);
  bool keeps_copies() const { return no_copies_.empty(); }
  // Passes the homes and keepers of the settings on to the other components.
  void UseKeepers();

  void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const override;
  uint64_t Served() const override { return replicas_ == nullptr ? 1 : replicas_->Served(); }
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) override;
  void Conform(const store::TopicScope& scope) override;
  Status MayMove(const std::vector<std::string>& keepers) const override;
  Status Prepare(const store::TopicRules& next, bool hold) override;

  const std::string& self() const override { return options_.node_id; }
  std::vector<std::string> WithCopies() const override;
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
  // As of the last UseKeepers.
  std::vector<std::string> keepers_;
  // Why this node has none of the copies that it should have; empty: it can keep them.
  std::string no_copies_;
  // Since when no other node can give this one a copy. None: one can.
  std::optional<Instant> none_to_come_since_;
};

}  // namespace belfry::replicas
