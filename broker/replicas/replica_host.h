// SPDX-License-Identifier: Apache-2.0
//
// Connects this node's copies of replicated topics to its cluster: starts the groups
// (group_formation.h), reconciles them with the settings, and announces what this node leads.
//
//     copies ─ RaftDriver ─▶ messages ─▶ RaftOutbox ══▶ other nodes
//                          └▶ what this node leads ─▶ peer::v1::Service ══▶ where logs are asked
//                          for
//
// Until a topic asks for copies, it does nothing and writes nothing. Logs move when settings ask
// for another number of copies (arriving_logs.h).
//
// Lifecycle: Open, Join the mesh, then Tick with it; StepDown before a planned stop; Stop while the
// reactors still run. Threads: Tick, StepDown and FillService on reactor 0; the rest is
// Thread-safe. Ownership: what Options refers to outlives it. Errors: Open, as Status.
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
#include "broker/replicas/group_formation.h"
#include "broker/replicas/keepers.h"
#include "broker/replicas/known_groups.h"
#include "broker/replicas/leader_balancer.h"
#include "broker/replicas/led_topics.h"
#include "broker/replicas/member_tracker.h"
#include "broker/replicas/moves/arriving_logs.h"
#include "broker/replicas/moves/leaving_logs.h"
#include "broker/replicas/raft_outbox.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/remote/shared_logs.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/store/on_demand_worker.h"
#include "broker/store/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

class ReplicaHost final : private Places,
                          public LocalCopies,
                          private RaftHost::Owner,
                          private GroupFormation::Listener {
 public:
  struct Options {
    std::string node_id;
    // Where topics with a single copy are. None: the cluster has not decided yet (SetHomes).
    std::vector<std::string> homes;
    // Those that keep copies (SetKeepers). None: as these.
    std::vector<std::string> keepers;
    ShardMap::Zones zones{};
    // Numbers of copies of the groups that this node has, be it one of them or not.
    std::set<uint64_t> here;
    // Those of [[topics]] in its file, which may hold soon.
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
  // cluster.copy_rate. Thread-safe.
  void SetCopyRate(uint64_t rate) { copy_rate_ = rate; }
  // What can be asked of this node's logs.
  core::ReplayCatalog& topics() { return led_; }
  // Publishes that arrive here by outdated settings go on through `logs`. Before Join.
  void ForwardThrough(const SharedLogs& logs) { shared_logs_ = &logs; }
  // Another node leads a group that is to have them now; `reply` on reactor 0.
  void AnswerLeaving(const peer::v1::LookLeaving& question, cluster::Mesh::Reply reply);

  Status Join(cluster::Mesh& mesh);
  // It leads nothing any more, and its logs refuse what they are asked.
  void Stop();
  void FillService(peer::v1::Service& service) const;
  void Tick();
  // Sends what connections take.
  void EndTurn() {
    if (mesh_ != nullptr) outbox_.Flush(*mesh_);
  }
  // Null until it has any. It lives until Stop. Thread-safe.
  RaftDriver* groups() const { return formation_.started_driver(); }
  bool ReadCopy(uint32_t group, const core::ReadRequest& request, Done done) override;
  // These keep topics with a single copy, and at first those with several. Once; thread-safe.
  void SetHomes(const std::vector<std::string>& nodes) { keepers_.SetHomes(nodes); }
  // Numbers of copies for which this node is to have groups. Thread-safe.
  std::set<uint64_t> Wanted() const;
  // These nodes are to keep copies from now on: they get what they lack, and the others give up
  // what they have when that is done. Thread-safe.
  void SetKeepers(const std::vector<std::string>& nodes, const ShardMap::Zones& zones = {}) {
    keepers_.Set(nodes, zones);
  }
  // Whether these may keep copies from now on. UNAVAILABLE: not yet. On reactor 0.
  Status MayMove(const std::vector<std::string>& next) const;
  // These settings may hold soon: makes the groups that they need, and copies what is large.
  // UNAVAILABLE: it is still at it. `hold`: see ArrivingLogs::Hold. On reactor 0.
  Status Prepare(const store::TopicRules& next, bool hold);
  // No log is on its way to another place, as far as this node knows. On reactor 0.
  bool settled() const;
  // These four are Thread-safe. Let go of a LedLog before Stop.
  using Places::LedLog;
  // See MovableLogs.
  void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const;
  uint64_t Served() const;
  // Gives those logs the settings that hold now.
  void Conform(const store::TopicScope& scope);
  // See MovableLogs. On reactor 0.
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t shards)> done);
  // Others shall lead what this node does.
  void StepDown();
  bool leads_any() const;
  // Groups still get logs that this node has had alone. Thread-safe.
  bool gives_logs() const { return gives_logs_; }
  // What this node lacks before it takes clients, for people; empty: nothing. On reactor 0.
  std::string WaitingFor();
  // What is wrong with the copies here or elsewhere; empty: nothing.
  std::string problem() const;
  // What to do about a node whose copies another one has, because its node.id was changed; empty:
  // none has. Thread-safe.
  std::string RenamedText(const std::string& node_id) const;
  // By node, as of the last tick. On reactor 0.
  const std::map<std::string, cluster::CopiesStatus>& copies() const { return copies_; }

 private:
  explicit ReplicaHost(Options options);
  // Only after the store of copies has opened.
  RaftDriver& driver() const { return *formation_.opened_driver(); }
  // From any thread.
  void PostAnnouncement();
  void OnFirstGroups() override { ExpectArrivals(); }
  // From now on, other places may have logs of topics that this node is to keep alone.
  void ExpectArrivals();
  // The node whose own store is this place, or has the same shard as this group.
  std::string HomeOf(uint32_t place) const;
  void BalanceLeaders();
  void Send(GroupId group, MemberId to, std::string_view message) override;
  void Receive(std::string_view message);
  void OnLeading(GroupId group, Term term, bool unheard) override;
  void OnSure(GroupId group, bool sure) override;
  std::vector<uint32_t> Groups() const override { return formation_.group_ids(); }
  ReplicaStore* CopyOf(uint32_t group) const override;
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
  // Of a group that this node leads.
  RaftDriver::LeaderView ViewOf(uint32_t group) const BELFRY_REQUIRES(mutex_);
  bool GivesLogs(const KnownGroups& known) const;
  KnownGroups Known() const;
  // Who has which copies; and this node gives up those that others keep by now.
  void ReconcileGroups();
  // The same on a node that has none.
  void CountCopiesOfOthers();

  const Options options_;
  Keepers keepers_;
  MemberTracker members_;
  GroupFormation formation_;
  mutable CopyRules rules_;
  std::atomic<uint64_t> copy_rate_{0};
  // Of settings that may hold soon, if that is not over.
  std::set<uint64_t> prepared_ BELFRY_GUARDED_BY(mutex_);
  Instant prepared_until_ BELFRY_GUARDED_BY(mutex_);
  LeavingLogs leaving_;
  ArrivingLogs arriving_;
  LedTopics led_;
  const SharedLogs* shared_logs_ = nullptr;
  cluster::Mesh* mesh_ = nullptr;
  // Of reactor 0. A node that starts without groups waits a while for them before it takes clients.
  std::optional<Instant> waiting_since_{};
  // Since when a change of settings waits for groups.
  std::optional<Instant> lacking_since_{};
  Instant reconciled_{};
  LeaderBalancer balancer_;
  std::atomic<bool> gives_logs_{false};
  std::atomic<bool> expects_arrivals_{false};
  // Whether its disk is full, how many groups have topics in memory, and how many members have
  // forgotten something, as others know it.
  std::tuple<bool, ptrdiff_t, size_t> announced_{};
  // As the driver knows them.
  std::tuple<std::shared_ptr<const ShardMap>, bool, std::vector<uint32_t>> keepers_given_{};
  std::map<std::string, cluster::CopiesStatus> copies_;

  mutable Mutex mutex_;
  struct Led {
    uint64_t term = 0;
    bool unheard = false;
  };
  std::map<uint32_t, Led> leads_ BELFRY_GUARDED_BY(mutex_);
  // Of groups that it led once, too.
  std::map<uint32_t, RaftDriver::LeaderView> views_ BELFRY_GUARDED_BY(mutex_);
  RaftOutbox outbox_;
  // For the answers of `leaving_`, which wait for the disk.
  store::OnDemandWorker leaving_worker_{"leaving-logs"};
};

}  // namespace belfry::replicas
