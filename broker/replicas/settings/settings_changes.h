// SPDX-License-Identifier: Apache-2.0
//
// Changes of what is set for topics in a cluster, and of the nodes that keep copies. The
// coordinator (participants.h) makes a change when the other nodes have said that their logs allow
// it, and have copied the logs that it moves. A majority of the storage nodes confirms it, and the
// exchange spreads it. setting_change.h draws the states of a change.
//
//     belfry topic set ─▶ Change ─▶ coordinator ─ may I? do you promise? ─▶ Voter of each node
//                                    ├▶ SettingsExchange::Make
//                                    └─ do you confirm? ──────────────────▶ Voter of storage nodes
//
// Lifecycle: Join, Tick and Stop, which do the same for the settings; Change until then. Threads:
// Confined to reactor 0 but for Change and ChangeNodes. Ownership: what it is given outlives it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/replicas/settings/file_rules.h"
#include "broker/replicas/settings/founding.h"
#include "broker/replicas/settings/leases.h"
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
  void FillService(peer::v1::Service& service) const;
  // This node serves clients from now on.
  void OnReady();
  // It has no clients any more, and is about to say goodbye.
  void Leave() { leases_.Leave(); }
  void SetSeeds(std::vector<cluster::SeedAddresses> seeds) { founding_.SetSeeds(std::move(seeds)); }
  // What another node asks.
  void Answer(const peer::v1::LookSettings& question,
              const std::function<void(peer::v1::LookAnswer)>& reply);

  // As store::TopicCatalog::Change, for the whole cluster; it is done when all nodes that are there
  // have it. Thread-safe.
  void Change(v1::SetTopicRequest request, Done done);

  // The same for the nodes that keep copies. `done` gets them. Thread-safe.
  using NodesDone = std::function<void(StatusOr<std::vector<std::string>>)>;
  void ChangeNodes(const v1::ChangeNodesRequest& request, const NodesDone& done);

  // [[topics]] of the file, after a reload.
  void SetFile(std::vector<store::FilterSettings> file);
  // What is under way ends with an error. Before the catalog goes.
  void Stop();
  // What this node lacks before it serves clients, for people; empty: nothing.
  std::string waiting_for() const;
  // Why [[topics]] in this node's file are not in force; empty: they are.
  std::string file_problem() const;
  std::string lease_problem() const { return leases_.problem(); }

 private:
  using Kind = SettingChange::Kind;
  using State = SettingChange::State;
  using Pointer = std::shared_ptr<SettingChange>;

  // `command`: of a forwarded change; otherwise this node opens one.
  void AddTopicChange(const v1::SetTopicRequest& request, Done done,
                      const std::optional<OpenCommands::Id>& command);
  void AddNodesChange(const v1::ChangeNodesRequest& request, const NodesDone& done,
                      const std::optional<OpenCommands::Id>& command);
  void AddCommand(SettingChange change, const std::optional<OpenCommands::Id>& command);
  // As Voter::Check. The answer also says whether this node has withdrawn the command.
  void Check(const peer::v1::LookSettings& what, const Voter::Reply& reply);
  // The topics of groups and dead letters get the cluster's new number of copies, from the `next`
  // of their filters on.
  void ReplicateOwnTopics(uint32_t copies, size_t next, const NodesDone& done);
  // The coordinator records the zones of the nodes that keep copies, when they have changed.
  void AdoptZones();
  void Add(SettingChange change);
  // Each change goes as far as it can.
  void Run();
  void Step(const Pointer& change);
  void Finish(const Pointer& change, StatusOr<SettingChange::Answer> result);
  // It goes on with the next tick if `why` is UNAVAILABLE and it still has patience.
  void Wait(const Pointer& change, const Status& why);
  bool AnyOther(const Pointer& change, const std::function<bool(const SettingChange&)>& is) const;

  // kWaiting
  void Begin(const Pointer& change);
  // Whether this node knows the settings that the change is about. UNAVAILABLE: not yet.
  Status IsUpToDate() const;
  // In a new cluster, decides first which nodes keep topics. UNAVAILABLE: that is under way.
  Status Found(const SettingChange& change);
  void Forward(const Pointer& change);
  // Works out `what`. False: it is so already.
  StatusOr<bool> Plan(SettingChange& change) const;
  // Whether all nodes that it needs can take part.
  Status MayAsk(SettingChange& change) const;
  Status CheckReleases(const SettingChange& change, bool moves) const;
  // Chooses the way of the change.
  Status FindMajority(SettingChange& change) const;
  // The storage nodes after the change.
  std::vector<std::string> NodesAfter(const SettingChange& change) const;
  // If the change gives topics a log: with as many copies as is usual under these rules.
  v1::SetTopicRequest WithCopies(v1::SetTopicRequest request, const store::TopicRules& rules) const;
  // The change would fix its topics at the single copy that they have until the cluster is formed.
  bool ComesBeforeCopies(const v1::SetTopicRequest& request) const;
  // Topics wait for nodes that are away and may have their only messages. `so_far`: what has come
  // of the change.
  Status AwaitsNodes(std::string_view so_far) const;

  // The rest is in change_rounds.cc. Asks all nodes what the state of the change is about.
  void Ask(const Pointer& change, State state);
  std::vector<std::string> NodesToAsk(const SettingChange& change) const;
  // `answer`: null if there is none.
  void OnAnswer(const Pointer& change, const std::string& node_id,
                const peer::v1::LookAnswer* answer);
  // Returns whether the node's verdict is about the settings that the change builds on.
  bool TakeVote(SettingChange& change, const std::string& node_id,
                const peer::v1::LookAnswer* answer);
  void OnPrepared(const Pointer& change);
  void OnVerdict(const Pointer& change);
  // What the answers lack, for people; empty: nothing.
  std::string Lacking(const SettingChange& change) const;
  // It begins again soon, or ends for this reason.
  void Retry(const Pointer& change, const std::string& why);
  // Ends earlier changes that say how many copies the same topics have. False: there are none.
  bool Overtake(const SettingChange& change);
  // Between questions: it can still be made here.
  bool MayCopy(const Pointer& change);
  // Nodes that hold logs for it go on at once.
  void Release(const SettingChange& change);

  void Make(const Pointer& change);
  void Write(const Pointer& change);
  void Replicate(const Pointer& change);
  peer::v1::LookSettings RecordFor(const SettingChange& change) const;
  void OnConfirmation(const Pointer& change, const std::string& node_id, uint64_t version,
                      const peer::v1::LookAnswer* answer);
  void BeginSpread(const Pointer& change);
  void FinishSpread(const Pointer& change);
  // The nodes that have yet to take the change over.
  std::vector<std::string> Unreached(const SettingChange& change) const;
  // It has reached all nodes.
  void Succeed(const Pointer& change);
  SettingChange::Answer ResultOf(const SettingChange& change) const;

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
  MovableLogs& logs_;
  Participants nodes_;
  Founding founding_;
  FileRules file_;
  Voter voter_;
  Leases leases_;
  OpenCommands commands_;
  cluster::Mesh* mesh_ = nullptr;
  bool stopped_ = false;
  Instant zones_due_{};
  // In the order in which they were asked for.
  std::vector<Pointer> changes_;
};

}  // namespace belfry::replicas
