// SPDX-License-Identifier: Apache-2.0
//
// This node in its cluster: the mesh with all that it lives on.
//
//     listen.peer ─▶ PeerService ─┐                    ┌─▶ GrpcPeerDialer ─▶ other nodes
//     cluster.seeds ─▶ SeedResolver ─▶ Mesh on reactor 0
//     brokers of all reactors ─▶ PeerDestination ─┘    └─▶ what clients and operators are told
//
// A node without seeds has one, too, because others may come; it costs a look a second until then.
//
// Lifecycle: construct with reactors that outlive it, Listen, Join (both before the reactors
// start), Leave, Stop before the reactors stop, destroy after. Threads: those on the main thread;
// PrepareReload, too; view(), AddProblems and left() are Thread-safe. Fails: Listen and
// PrepareReload say which key is wrong.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/client_endpoints.h"
#include "broker/auth/tls_reloader.h"
#include "broker/cluster/mesh.h"
#include "broker/config/config.h"
#include "broker/core/commit_dispatcher.h"
#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "broker/peers/peer_destination.h"
#include "broker/peers/peer_dialer.h"
#include "broker/peers/peer_service.h"
#include "broker/peers/seed_resolver.h"
#include "broker/reactors/broker_reactor.h"
#include "broker/replicas/shared_topics.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/error_code.h"
#include "common/mutex.h"
#include "net/reactor/timer.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/server.h"

namespace belfry::peers {

// The [[topics]] that hold for this node when it starts: those of its cluster, if it has been in
// one and is to be again, whatever its file says by now.
std::vector<config::TopicRule> TopicsInForce(const config::Config& config);

// The log line of a node for which config::WhyPeersAreRefused has a reason.
inline constexpr std::string_view kAcceptsNoPeers = "this node accepts no peers";

class ClusterHost final : private reactor::TurnEnd, private replicas::ServiceAnnouncer {
 public:
  // What others see of it, as of the last tick.
  struct View {
    // It serves clients: it knows all that it could reach, or has waited long enough. Once true it
    // stays so.
    bool ready = false;
    // Why not yet.
    std::string waiting_for;
    // Why the others keep it out; empty: they do not. One that serves already goes on, as an
    // island.
    std::string refusal;
    std::vector<cluster::PeerStatus> peers;
    // Why [[topics]] of this node's file do not hold; empty: they do.
    std::string file_problem;
    // See SharedTopics::AwaitsFileTopics.
    bool forming = false;
    // Nodes whose clock is wrong, and this node's own problem if it is one of them.
    std::vector<std::string> clock_problems;
    std::string own_clock_problem;
    // The nodes that store topics are in several regions.
    std::string region_problem;
    // What keeps topics with replay away from here.
    std::vector<std::string> log_problems;
    // See v1::NodeStatus::replicas_problem.
    std::string replicas_problem;
    // By node. Empty: no topic has copies.
    std::map<std::string, cluster::CopiesStatus> copies;
    // Since its start, this node has had all copies that others can give it. Once true it stays so.
    bool caught_up = false;
  };

  // `config` with the [[topics]] that hold (TopicsInForce), `file_topics` those of the file.
  ClusterHost(const config::Config& config, const std::vector<config::TopicRule>& file_topics,
              const std::vector<std::unique_ptr<reactors::BrokerReactor>>& reactors,
              const Clock& clock, observability::Log& log);
  ~ClusterHost();

  Status Listen();
  // Topics with replay are of the whole cluster, if cluster.nodes says who keeps them: this node's
  // brokers ask `replay` of `node` for them. Before Join. `own` has this node's logs, whose commits
  // `dispatcher` hands on; all outlive it. Fails if logs here are another node's by now.
  Status ShareLogs(core::Node& node, store::TopicCatalog& own, store::HolderWatch& holders,
                   core::CommitDispatcher& dispatcher);
  const std::string& region() const { return config_.node.region; }
  // Where peers connect.
  const reactor::HostPort& address() const { return server_->local_address(); }
  // `own_endpoint`: where clients connect. `redis_address`: the same for those of Redis; empty:
  // nowhere. `topics` tells whether this node keeps any with replay,
  // which it does for itself alone if it shares no logs.
  // `endpoints` is kept up to date with the others', and `closed` is kNodeJoining until
  // View::ready; while it is anything but kNone, the others send no clients here. All outlive it.
  Status Join(const reactor::HostPort& own_endpoint, const std::string& redis_address,
              const store::TopicCatalog& topics, api::ClientEndpoints& endpoints,
              std::atomic<ErrorCode>& closed);

  // Whether a cluster can have this configuration, and new files of security.peer_tls. What it
  // returns puts them in force. A node without peers that gets its first login accepts none from
  // then on.
  StatusOr<std::function<void()>> PrepareReload(const config::Config& config);
  std::vector<auth::TlsReloader*> tls() { return {&server_tls_, &client_tls_}; }

  // See cluster::Mesh::AskCounts; on any thread, `done` on that of the first reactor. False: there
  // is nobody to ask.
  bool AskCounts(std::function<void()> done);
  // The same for cluster::Mesh::AskArrival.
  bool AskArrival(std::function<void()> done);

  // Before Join. `state` is called on the first reactor.
  void AnnounceRelayBy(std::function<cluster::RelayState()> state) {
    relay_state_ = std::move(state);
  }

  // For operators who look at the whole cluster: what this node answers others, before Join; and
  // what it asks them, on any thread. See cluster::Mesh.
  void AnswerLooksBy(cluster::Mesh::AnswerLook answer) { answer_look_ = std::move(answer); }
  void Look(const std::string& node_id, const peer::v1::LookQuestion& question,
            cluster::Looks::Done done);

  // Only if topics with replay are of the whole cluster: the [[topics]] that hold in it; and see
  // SettingsChanges::Change.
  bool shares_settings() const { return topics_ != nullptr; }
  std::vector<config::TopicRule> topics() const;
  // See frontend::admin::NodeSources. Thread-safe.
  size_t UnreplicatedNodes() const {
    if (topics_ == nullptr || !topics_->settings().has_one_copy_by_default()) return 0;
    return topics_->settings().nodes().size();
  }
  // See replicas::DescribePinnedReplicas. Thread-safe.
  std::string PinnedReplicas(bool only_fewer) const {
    return topics_ == nullptr ? "" : topics_->settings().PinnedReplicas(only_fewer);
  }
  // Returns the storage nodes without a link, and other nodes that have not shut down cleanly.
  // Thread-safe.
  std::vector<std::string> MembersDown() const;
  void SetTopic(const v1::SetTopicRequest& request, replicas::SettingsChanges::Done done) {
    topics_->changes().Change(request, std::move(done));
  }
  bool ReplayIsSpreading(FilterView topics) const {
    return topics_->settings().ReplayIsSpreading(topics);
  }

  // For backups: see SettingsExchange and ReplicaHost. settled() on reactor 0, the others
  // Thread-safe.
  std::vector<std::string> homes() const { return topics_->settings().homes(); }
  bool settled() const { return topics_ == nullptr || topics_->settled(); }
  std::shared_ptr<store::TopicStore> LedLog(uint32_t group) const {
    return copies() == nullptr ? nullptr : copies()->LedLog(group);
  }

  // This node's logs, with those of groups that it leads; none: there are no such groups.
  core::ReplayCatalog* logs_here() const {
    return copies() == nullptr ? nullptr : &copies()->topics();
  }
  // It does not have all messages of the groups that it is to keep.
  bool lacks_copies() const {
    const auto now = view();
    const auto own = now->copies.find(node_id());
    return own != now->copies.end() && own->second.whole < own->second.groups;
  }
  // See RaftHost::stats. None: this node has no copies.
  std::optional<store::StoreStats> copies_stats() const {
    const replicas::RaftHost* const groups = topics_ == nullptr ? nullptr : topics_->groups();
    return groups == nullptr ? std::nullopt : std::optional(groups->stats());
  }

  void ChangeNodes(const v1::ChangeNodesRequest& request,
                   const std::function<void(StatusOr<std::vector<std::string>>)>& done) {
    topics_->changes().ChangeNodes(request, done);
  }

  // See GroupRecovery.
  void RecoverTopics(const v1::RecoverTopicsRequest& request, replicas::GroupRecovery::Done done) {
    topics_->recovery().Recover(request, std::move(done));
  }

  const core::SessionMoves& moves() const { return reactors_.front()->broker().node().moves; }
  const std::string& node_id() const { return config_.node.id; }
  std::shared_ptr<const View> view() const;
  // What is wrong with its links, for /readyz: none of it keeps clients away.
  void AddProblems(std::vector<std::string>& reasons) const;

  // Tells the peers at once that an operator has drained or undrained this node.
  void AnnounceDrain();
  // A planned stop begins: the node takes no clients, and hands over the shards that it leads.
  void TurnClientsAway();
  bool leads_any() const { return copies() != nullptr && copies()->leads_any(); }
  bool gives_logs() const { return copies() != nullptr && copies()->gives_logs(); }
  // The logs get nothing more from peers. Before a planned stop looks whether they are idle.
  void HoldLogs();
  // A planned stop, when no session is left: peers get what waits for them, then a Goodbye.
  void Leave();
  bool left() const { return left_.load(); }
  void Stop();

 private:
  // In this order. kStopped: the stores are about to go, and must not be used.
  enum class Phase : uint8_t { kServing, kDraining, kLeaving, kStopped };

  // Null: this node can keep no copies.
  replicas::ReplicaHost* copies() const { return topics_ ? topics_->replicas() : nullptr; }

  void OnTurnEnd() override;
  void Tick();
  void UpdateView();
  void AnnounceEndpoints();
  // core::Node::end_quiet. Thread-safe.
  void EndQuiet();
  void DescribeTopics(View& now) const;
  void AnnounceService() override;
  void LogRefusals();
  void CompareClocks(View& now) const;
  void LogChanges(const View& before, const View& now);

  const config::Config config_;                       // as at the start
  const std::vector<config::TopicRule> file_topics_;  // the same
  const std::vector<std::unique_ptr<reactors::BrokerReactor>>& reactors_;
  const Clock& clock_;
  observability::Log& log_;
  // Others, by this node: by the reason, for each is news.
  std::map<std::string, observability::RepeatedWarning> refused_;
  observability::RepeatedWarning unknown_names_;
  observability::RepeatedWarning tls_failures_;
  observability::RepeatedWarning missing_links_;

  auth::TlsReloader server_tls_;
  auth::TlsReloader client_tls_{&rpc::LoadClientTls};
  PeerService service_;
  rpc::ServiceTable methods_;
  std::unique_ptr<rpc::Server> server_;
  bool refuses_peers_ = false;  // since a reload; Confined to the main thread

  SeedResolver seeds_;
  GrpcPeerDialer dialer_;
  std::unique_ptr<replicas::SharedTopics> topics_;  // none: the file has no [cluster]
  core::CommitDispatcher* dispatcher_ = nullptr;
  cluster::Mesh::AnswerLook answer_look_;
  std::function<cluster::RelayState()> relay_state_;
  std::unique_ptr<cluster::Mesh> mesh_;
  PeerInbox inbox_;
  std::vector<std::unique_ptr<core::Destination>> destinations_;
  reactor::Timer tick_;
  // There is nobody to look for, and the next tick is far.
  bool alone_ = false;
  // When somebody refused this node last.
  std::optional<Instant> refused_at_;
  std::string own_endpoint_;
  api::ClientEndpoints* endpoints_ = nullptr;
  std::atomic<ErrorCode>* closed_ = nullptr;
  // Of reactor 0.
  Phase phase_ = Phase::kServing;
  std::atomic<bool> left_{false};

  mutable Mutex view_mutex_;
  std::shared_ptr<const View> view_ BELFRY_GUARDED_BY(view_mutex_);
};

}  // namespace belfry::peers
