// SPDX-License-Identifier: Apache-2.0
//
// Changes a cluster's topic settings and storage nodes. The coordinator (participants.h) makes a
// change once the other nodes have reported that their logs allow it, and have copied any logs that
// it moves. A majority of the storage nodes confirms the change, and SettingsExchange spreads it.
// setting_change.h draws the states of a change.
//
//     belfry topic set ─▶ Change ─▶ coordinator ─ may I? do you promise? ─▶ Voter of each node
//                                    ├▶ SettingsExchange::Make
//                                    └─ do you confirm? ──────────────────▶ Voter of storage nodes
//
// Lifecycle: Join, then Tick and changes until Stop. Join, Tick and Stop also drive the
// SettingsExchange. Threads: Confined to reactor 0, except for Change and ChangeNodes. Ownership:
// what it is given outlives it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/replicas/settings/bootstrap.h"
#include "broker/replicas/settings/config_file_topics.h"
#include "broker/replicas/settings/node_leases.h"
#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/setting_change.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/replicas/settings/voter.h"

namespace belfry::replicas {

class SettingsChanges {
 public:
  using Done = SettingChange::Done;

  explicit SettingsChanges(SettingsExchange& settings);

  void Join(cluster::Mesh& mesh);
  void Tick();
  void EndTurn() { leases_.EndTurn(); }
  void FillService(peer::v1::Service& service) const;
  // Call when the node starts to serve clients.
  void OnReady();
  // Gives up this node's lease. Call it when the node has no clients left and is about to leave.
  void Leave() { leases_.Leave(); }
  void SetSeeds(std::vector<cluster::SeedAddresses> seeds) {
    leases_.SetSeeds(seeds);
    bootstrap_.SetSeeds(std::move(seeds));
  }
  // Handles a peer's request: a forwarded change, a step of a change, a lease or a settings fetch.
  void Answer(const peer::v1::LookSettings& question,
              const std::function<void(peer::v1::LookAnswer)>& reply);

  // Like store::TopicCatalog::Change, but for the whole cluster. Calls `done` when all nodes that
  // the change needs have applied it. Thread-safe.
  void Change(v1::SetTopicRequest request, Done done);

  // Changes the storage nodes or the default replication factor. `done` gets the resulting storage
  // nodes. Thread-safe.
  using NodesDone = std::function<void(StatusOr<std::vector<std::string>>)>;
  void ChangeNodes(const v1::ChangeNodesRequest& request, const NodesDone& done);

  // Replaces the [[topics]] of the configuration file after a reload.
  void SetFile(std::vector<store::FilterSettings> file);
  // Makes pending changes fail at their next step. Call it before the catalog is destroyed.
  void Stop();
  // Describes what this node waits for before it serves clients. Empty if it is ready.
  std::string waiting_for() const;
  // Explains why the [[topics]] in this node's file are not in effect. Empty if they are.
  std::string file_problem() const;
  // Whether a change that applies those tables is under way, or may be about to begin.
  bool expects_file_change() const { return file_.pending(); }
  std::string lease_problem() const { return leases_.problem(); }

 private:
  using Kind = SettingChange::Kind;
  using State = SettingChange::State;
  using Pointer = std::shared_ptr<SettingChange>;

  // `command` identifies a forwarded change. Without it, this node opens a new command.
  void AddTopicChange(const v1::SetTopicRequest& request, Done done,
                      const std::optional<OpenCommands::Id>& command);
  void AddNodesChange(const v1::ChangeNodesRequest& request, const NodesDone& done,
                      const std::optional<OpenCommands::Id>& command);
  void AddCommand(SettingChange change, const std::optional<OpenCommands::Id>& command);
  // Calls Voter::Check, and adds to the answer whether this node has withdrawn the command.
  void Check(const peer::v1::LookSettings& what, const Voter::Reply& reply);
  // Gives the consumer-group and dead-letter topics the cluster's new replication factor, one
  // filter at a time. `next` is the index of the first filter left to change.
  void ReplicateOwnTopics(uint32_t copies, size_t next, const NodesDone& done);
  // On the coordinator, records the zones of the storage nodes if they have changed.
  void AdoptZones();
  void Add(SettingChange change);
  // Advances each change as far as it can go.
  void Run();
  void Step(const Pointer& change);
  void Finish(const Pointer& change, StatusOr<SettingChange::Answer> result);
  // Leaves the change for the next tick if `why` is UNAVAILABLE and wait_deadline has not passed.
  // Otherwise fails the change.
  void Wait(const Pointer& change, const Status& why);
  bool AnyOther(const Pointer& change, const std::function<bool(const SettingChange&)>& is) const;

  // Handles the state kWaiting: forwards the change, or plans it and asks the nodes.
  void Begin(const Pointer& change);
  // Returns UNAVAILABLE until this node has joined and has the cluster's latest settings.
  Status IsUpToDate() const;
  // Bootstraps a new cluster before its first change. Returns UNAVAILABLE while the bootstrap is
  // under way.
  Status Found(const SettingChange& change);
  void Forward(const Pointer& change);
  // Derives `what` from the request. Returns false if there is nothing to change.
  StatusOr<bool> Plan(SettingChange& change) const;
  // Checks that all nodes that the change needs can take part, and records its effects in `change`.
  Status MayAsk(SettingChange& change) const;
  // Fails if a connected node cannot take part in a change, which may move logs.
  Status CheckNodes(bool moves) const;
  // Sets `change.way`. Fails if the change needs a majority and none is reachable.
  Status FindMajority(SettingChange& change) const;
  // The storage nodes after the change.
  std::vector<std::string> NodesAfter(const SettingChange& change) const;
  // Adds the default replication factor under `rules` to a request that enables replay without
  // naming a factor.
  v1::SetTopicRequest WithCopies(v1::SetTopicRequest request, const store::TopicRules& rules) const;
  // Whether the change would pin its topics to the single replica that they have only until the
  // cluster has formed.
  bool WouldPinSingleReplica(const v1::SetTopicRequest& request) const;
  // Fails if a storage node is unavailable, because moving topics may have their only replica
  // there. `so_far` opens the message, and says whether the setting was changed.
  Status AwaitsNodes(std::string_view so_far) const;

  // The remaining methods, except ResultOf, are in change_rounds.cc.
  //
  // Enters `state`, and sends that state's request to this node and to NodesToAsk.
  void Ask(const Pointer& change, State state);
  std::vector<std::string> NodesToAsk(const SettingChange& change) const;
  // `answer` is null if the node did not respond.
  void OnAnswer(const Pointer& change, const std::string& node_id,
                const peer::v1::LookAnswer* answer);
  // Tallies a node's vote. Returns whether its status must be heeded: the node has the settings
  // that the change builds on, or is an edge node in a change of replay.
  bool TakeVote(SettingChange& change, const std::string& node_id,
                const peer::v1::LookAnswer* answer);
  void OnPrepared(const Pointer& change);
  void OnVerdict(const Pointer& change);
  // Explains why the answers do not suffice. Empty if they do.
  std::string Lacking(const SettingChange& change) const;
  // Retries the change shortly, or fails it with `why` once its time is up.
  void Retry(const Pointer& change, const std::string& why);
  // Fails the pending earlier changes of the same topics that this change supersedes (see
  // AffectsReplication). Returns whether there were any.
  bool Overtake(const SettingChange& change);
  // Checks, between requests, that this node can still make the change. If not, forwards or fails
  // the change and returns false.
  bool MayCopy(const Pointer& change);
  // Resumes publishes on the logs that were paused for the change.
  void Release(const SettingChange& change);

  void Make(const Pointer& change);
  void Write(const Pointer& change);
  void Replicate(const Pointer& change);
  peer::v1::LookSettings RecordFor(const SettingChange& change) const;
  void OnConfirmation(const Pointer& change, const std::string& node_id, uint64_t version,
                      const peer::v1::LookAnswer* answer);
  void BeginSpread(const Pointer& change);
  void FinishSpread(const Pointer& change);
  // Returns the nodes that have yet to apply the change.
  std::vector<std::string> Unreached(const SettingChange& change) const;
  // Completes a change that has reached all nodes, or restarts it if it has more nodes to add.
  void Succeed(const Pointer& change);
  SettingChange::Answer ResultOf(const SettingChange& change) const;

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
  MovableLogs& logs_;
  Participants nodes_;
  Bootstrap bootstrap_;
  ConfigFileTopics file_;
  Voter voter_;
  NodeLeases leases_;
  OpenCommands commands_;
  cluster::Mesh* mesh_ = nullptr;
  bool stopped_ = false;
  Instant zones_due_{};
  // Pending changes, oldest first.
  std::vector<Pointer> changes_;
};

}  // namespace belfry::replicas
