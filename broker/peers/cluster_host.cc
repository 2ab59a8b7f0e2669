// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/cluster_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "broker/auth/tls_files.h"
#include "broker/config/address.h"
#include "broker/config/peer_access.h"
#include "broker/config/topic_tables.h"
#include "broker/core/node_news.h"
#include "broker/peers/clock_problems.h"
#include "broker/peers/peer_limits.h"
#include "broker/peers/regions.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "common/random_id.h"

namespace belfry::peers {
namespace {

using cluster::PeerStatus;

constexpr Duration kTick = std::chrono::milliseconds(50);
// While there is nobody to look for.
constexpr Duration kTickAlone = std::chrono::seconds(1);
// As that of a reactor (broker_reactor.cc).
constexpr size_t kPeerInboxCapacity = 16 << 10;

std::vector<store::FilterSettings> FileRulesOf(const std::vector<config::TopicRule>& topics) {
  std::vector<store::FilterSettings> rules;
  for (const config::TopicRule& rule : topics) {
    rules.push_back({config::FilterOf(rule), rule.settings});
    TopicSettings& settings = rules.back().settings;
    const bool may_have_copies =
        settings.replay != ReplayKind::kNone && settings.durability == Durability::kSync;
    if (rule.replicas == 0 && may_have_copies) settings.replicas = 0;
  }
  return rules;
}

// Nodes that keep logs, and that nobody has told of.
void AddNeverSeen(const std::string& self, const std::vector<std::string>& keepers,
                  std::vector<PeerStatus>& peers) {
  for (const std::string& node_id : keepers) {
    const bool known = node_id == self ||
                       std::any_of(peers.begin(), peers.end(),
                                   [&](const PeerStatus& peer) { return peer.node_id == node_id; });
    if (known) continue;
    PeerStatus& peer = peers.emplace_back();
    peer.node_id = node_id;
    peer.problem = "it has not been seen since this node started";
  }
}

std::vector<config::TopicRule> TopicsOf(const std::vector<store::FilterSettings>& rules) {
  std::vector<config::TopicRule> topics;
  for (const store::FilterSettings& rule : rules)
    topics.push_back(config::TableOf(rule.match, rule.settings));
  return topics;
}

}  // namespace

ClusterHost::ClusterHost(const config::Config& config,
                         const std::vector<config::TopicRule>& file_topics,
                         const std::vector<std::unique_ptr<reactors::BrokerReactor>>& reactors,
                         const Clock& clock, observability::Log& log)
    : config_(config),
      file_topics_(file_topics),
      reactors_(reactors),
      clock_(clock),
      log_(log),
      unknown_names_(log, clock),
      tls_failures_(log, clock),
      missing_links_(log, clock),
      service_([this](std::unique_ptr<cluster::PeerConnection> connection) {
        mesh_->Accept(std::move(connection));
        if (std::exchange(alone_, false)) tick_.StartOnce(kTick);
      }),
      seeds_(reactors.front()->reactor(), config.cluster.seeds),
      dialer_(reactors.front()->reactor(), [this] { return client_tls_.Current(); }),
      inbox_(reactors.front()->reactor(), kPeerInboxCapacity,
             [this](RecordToPeer&& record) {
               mesh_->Send(record.peer, {&record.routed, 1});
             }),
      tick_(reactors.front()->reactor(), [this] { Tick(); }),
      view_(std::make_shared<const View>()) {
  service_.AddTo(methods_);
  methods_.SetHint("this port is for other nodes (listen.peer); clients connect to listen.grpc");
}

std::vector<config::TopicRule> TopicsInForce(const config::Config& config) {
  if (!config.cluster.any()) return config.topics;
  // If it is damaged, the start ends with that later.
  const auto settings = replicas::SharedSettingsFile::Read(
      replicas::SharedSettingsFile::PathIn(config.node.data_dir));
  if (!settings.ok() || !settings->rules()) return config.topics;
  return TopicsOf(*settings->rules());
}

std::vector<config::TopicRule> ClusterHost::topics() const {
  return TopicsOf(topics_->settings().rules());
}

ClusterHost::~ClusterHost() {
  if (mesh_ != nullptr) reactors_.front()->reactor().RemoveProducer(this);
}

Status ClusterHost::Listen() {
  if (!config_.security.peer_tls.cert.empty()) {
    const rpc::TlsFiles files = auth::PeerTlsFiles(config_.security.peer_tls);
    if (Status status = server_tls_.Open(files); !status.ok()) return status;
    if (Status status = client_tls_.Open(files); !status.ok()) return status;
  }
  rpc::ServerOptions options;
  options.address = config_.listen.peer;
  options.accept.connections_per_address_max = 0;
  options.limits = PeerConnectionLimits();
  options.tls_context = server_tls_.Source();
  options.on_tls_failure = [this](const std::string& address, const std::string& why) {
    tls_failures_.Warn("TLS handshake with a connecting node failed",
                       {{"address", address}, {"why", why}});
  };
  const auto listen = [&] {
    server_ = std::make_unique<rpc::Server>(options, std::vector{&reactors_.front()->reactor()},
                                            methods_);
    return server_->Listen();
  };
  Status status = listen();
  // Nobody has asked for this very port, and peers are told which one it is.
  if (status.code() == StatusCode::kAlreadyExists &&
      config_.listen.peer == config::ListenConfig().peer) {
    options.address = "127.0.0.1:0";
    status = listen();
    if (status.ok()) {
      log_.Info(
          "the default peer port is in use, so this node uses another port; set listen.peer to "
          "choose it",
          {{"peer", address().ToString()}});
    }
  }
  return config::OfListener("peer", status);
}

Status ClusterHost::ShareLogs(core::Node& node, store::TopicCatalog& own,
                              store::HolderWatch& holders, core::CommitDispatcher& dispatcher) {
  if (!config_.cluster.any()) return {};
  const auto post = [&reactor = reactors_.front()->reactor()](auto work) {
    reactor.Post(std::move(work));
  };
  auto opened = replicas::SharedTopics::Open(
      {.settings = {.node_id = config_.node.id,
                    .keep_id = config_.node.id_from != config::NodeIdFrom::kProcess,
                    .nodes = config_.cluster.nodes,
                    .seeds = replicas::DigestOfSeeds(config_.cluster.seeds),
                    .file = FileRulesOf(file_topics_),
                    .data_dir = config_.node.data_dir,
                    .topics = own,
                    .announcer = *this,
                    .clock = clock_,
                    .log = log_,
                    .post = post},
       .disk = {.free_min = config_.store.free_min,
                .ballast = 0,
                .queue_bytes = config_.store.queue_bytes,
                .readers = 1,
                .budget = &node.memory,
                .holders = &holders,
                .empty_logs = {config_.store.empty_topics, &node.interest}},
       .node = node,
       .listener = dispatcher});
  if (!opened.ok()) return opened.status();
  topics_ = *std::move(opened);
  if (copies() != nullptr) copies()->SetCopyRate(config_.cluster.copy_rate);
  dispatcher_ = &dispatcher;
  return {};
}

Status ClusterHost::Join(const reactor::HostPort& own_endpoint, const std::string& redis_address,
                         const store::TopicCatalog& topics, api::ClientEndpoints& endpoints,
                         std::atomic<ErrorCode>& closed) {
  // Bound to every interface, it does not know by which address clients reach it.
  own_endpoint_ = own_endpoint.any_interface() ? "" : own_endpoint.ToString();
  endpoints_ = &endpoints;
  closed_ = &closed;
  closed = ErrorCode::kNodeJoining;
  endpoints.Set({own_endpoint_, {}});

  const auto reactors = static_cast<core::DestinationId>(reactors_.size());
  cluster::MembershipOptions membership;
  membership.cluster_id = config_.cluster.id;
  membership.node_id = config_.node.id;
  membership.incarnation = static_cast<uint64_t>(clock_.WallUnixMicros());
  membership.peer_address =
      config_.advertise.peer.empty() ? address().ToString() : config_.advertise.peer;
  membership.client_address = own_endpoint.ToString();
  membership.redis_address = redis_address;
  membership.peers_max =
      std::min(membership.peers_max, core::DestinationSet::kMax - size_t{reactors});
  membership.has_replay = [&topics] { return topics.any_replay(); };
  membership.random_seed = RandomId();
  if (topics_ != nullptr) {
    membership.has_replay = nullptr;
    membership.shares_logs = true;
    membership.stores_topics = [this](const std::string& node_id) {
      const replicas::SettingsExchange& settings = topics_->settings();
      return std::ranges::count(settings.nodes(), node_id) != 0 ||
             std::ranges::count(settings.homes(), node_id) != 0;
    };
    membership.logs_digest = topics_->logs_digest();
    membership.rules_version = topics_->settings().rules_version() + 1;
  }
  const size_t peers_max = membership.peers_max;
  cluster::MeshOptions options;
  options.join_timeout = config_.cluster.join_timeout;
  options.region = config_.node.region;
  options.zone = config_.node.zone;
  options.trunks = config_.cluster.trunks;
  core::Node& own = reactors_.front()->broker().node();
  own.end_quiet = [this] { EndQuiet(); };
  own.is_quiet = true;
  mesh_ = std::make_unique<cluster::Mesh>(reactors_.front()->broker(), dialer_, clock_,
                                          std::move(membership), options);
  mesh_->AnswerLooksBy([this, answer = std::move(answer_look_)](
                           const peer::v1::LookQuestion& question, cluster::Mesh::Reply reply) {
    if (topics_ == nullptr || !topics_->Answer(question, reply)) answer(question, std::move(reply));
  });

  for (size_t peer = reactors; peer < reactors + peers_max; ++peer) {
    const auto id = static_cast<core::DestinationId>(peer);
    for (const auto& from : reactors_) {
      if (from == reactors_.front()) {
        destinations_.push_back(std::make_unique<NearPeerDestination>(id, *mesh_));
      } else {
        destinations_.push_back(std::make_unique<PeerDestination>(id, from->reactor(), inbox_));
      }
      from->broker().Connect(id, *destinations_.back());
    }
    if (dispatcher_ == nullptr) continue;
    destinations_.push_back(std::make_unique<PeerDispatchDestination>(id, inbox_));
    dispatcher_->Connect(id, *destinations_.back());
  }
  reactors_.front()->reactor().AddProducer(this);
  if (topics_ != nullptr) {
    if (Status joined = topics_->Join(*mesh_); !joined.ok()) return joined;
  }
  // Before the first Hello.
  AnnounceService();
  // A node that has nobody to look for is ready before it starts.
  Tick();
  return {};
}

void ClusterHost::OnTurnEnd() {
  if (phase_ == Phase::kStopped) return;
  // In this order: what is written last is sent first, and publishers wait for outcomes.
  if (topics_ != nullptr) topics_->EndTurn();
  mesh_->EndTurn();
  if (!mesh_->membership().TakeMoved()) return;
  // Clients that have lost a node ask this one at once who is there.
  UpdateView();
  reactors_.front()->reactor().Post([] {});
}

void ClusterHost::Tick() {
  if (const auto found = seeds_.Poll(clock_.Now())) {
    for (const std::string& problem : found->problems) {
      unknown_names_.Warn("a name in cluster.seeds cannot be resolved", {{"why", problem}});
    }
    if (!found->addresses.empty() || found->problems.empty()) {
      mesh_->membership().SetSeeds(found->addresses, clock_.Now());
    }
    if (topics_ != nullptr) topics_->changes().SetSeeds(seeds_.all());
  }
  mesh_->Tick();
  if (topics_ != nullptr) topics_->Tick();
  LogRefusals();
  UpdateView();
  alone_ = mesh_->ready() && config_.cluster.seeds.empty() && mesh_->membership().members().empty();
  tick_.StartOnce(alone_ ? kTickAlone : kTick);
}

void ClusterHost::LogRefusals() {
  constexpr size_t kReasonsMax = 64;
  for (const std::string& why : mesh_->membership().TakeRefusals()) {
    if (refused_.size() >= kReasonsMax && !refused_.contains(why)) refused_.clear();
    refused_.try_emplace(why, log_, clock_).first->second.Warn("refused a node", {{"why", why}});
  }
}

bool ClusterHost::AskArrival(std::function<void()> done) {
  if (view()->peers.empty()) return false;
  reactors_.front()->reactor().Post(
      [this, done = std::move(done)]() mutable { mesh_->AskArrival(std::move(done)); });
  return true;
}

void ClusterHost::UpdateView() {
  auto now = std::make_shared<View>();
  const std::shared_ptr<const View> before = view();
  const std::string& refusal = mesh_->membership().refusal();
  // However long a node has waited that the others refuse: it would be an island by mistake. Who
  // refused it may only be restarting.
  if (!refusal.empty()) refused_at_ = clock_.Now();
  const bool may_open =
      refusal.empty() && (mesh_->membership().let_in() || !refused_at_ ||
                          clock_.Now() - *refused_at_ >= config_.cluster.join_timeout);
  const bool has_joined = mesh_->ready() && may_open;
  const std::string lacks =
      topics_ == nullptr || before->ready ? "" : topics_->WaitingFor(has_joined);
  now->ready = before->ready || (has_joined && lacks.empty());
  if (topics_ != nullptr && now->ready && !before->ready) topics_->changes().OnReady();
  if (!now->ready) {
    now->waiting_for = !refusal.empty()  ? refusal
                       : !mesh_->ready() ? mesh_->waiting_for()
                       : !lacks.empty()  ? lacks
                                         : "a response from the node that refused this node";
  }
  const cluster::Membership& membership = mesh_->membership();
  if (now->ready && !before->ready && !membership.let_in() && membership.searching()) {
    log_.Warn("no other node found, serving standalone", {{"missing", membership.searching_for()}});
  }
  now->refusal = refusal;
  if (!refusal.empty() && refusal != before->refusal) {
    log_.Warn(now->ready ? "the cluster refuses this node, which continues standalone"
                         : "the cluster refuses this node",
              {{"why", refusal}});
  }
  now->peers = mesh_->Peers();
  if (topics_ != nullptr) DescribeTopics(*now);
  CompareClocks(*now);
  if (topics_ != nullptr) {
    now->region_problem =
        SpanProblem(config_.node.id, config_.node.region, topics_->settings().nodes(), now->peers);
  }
  now->caught_up =
      before->caught_up || (now->ready && (topics_ == nullptr || topics_->HasCaughtUp()));
  {
    MutexLock lock(view_mutex_);
    view_ = now;
  }
  LogChanges(*before, *now);
  AnnounceEndpoints();
  ErrorCode joining = ErrorCode::kNodeJoining;
  if (now->ready) closed_->compare_exchange_strong(joining, ErrorCode::kNone);
  AnnounceService();
  left_ = mesh_->stopped();
}

void ClusterHost::DescribeTopics(View& now) const {
  const replicas::SettingsExchange& settings = topics_->settings();
  AddNeverSeen(config_.node.id, settings.nodes(), now.peers);
  now.log_problems = topics_->Problems();
  now.replicas_problem = topics_->replicas_problem();
  now.file_problem = topics_->changes().file_problem();
  now.forming = topics_->AwaitsFileTopics();
  const auto& members = mesh_->membership().members();
  for (PeerStatus& peer : now.peers) {
    const auto member = members.find(peer.node_id);
    if (peer.up() && member != members.end() && settings.DiffersInFile(member->second.service)) {
      peer.problem = "the [[topics]] in its file are not in effect; see its /readyz";
    }
  }
  now.copies = topics_->copies();
  // Without a leader, the numbers of copies are unknown.
  const bool known = now.log_problems.empty();
  for (const auto& [node_id, kept] : now.copies) {
    const std::string renamed = kept.groups == 0 ? "" : copies()->RenamedText(node_id);
    if (!renamed.empty()) {
      for (PeerStatus& peer : now.peers) {
        if (peer.node_id != node_id) continue;
        peer.problem = renamed;
        // Nobody misses its link.
        if (peer.left()) now.log_problems.push_back(fmt::format("node {}: {}", node_id, renamed));
      }
      continue;
    }
    if (!known || kept.whole == kept.groups) continue;
    now.log_problems.push_back(fmt::format(
        "node {} is in sync for only {} of its {} shards: the rest are under-replicated", node_id,
        kept.whole, kept.groups));
  }
}

void ClusterHost::CompareClocks(View& now) const {
  const ClockProblems found = FindClockProblems(now.peers);
  now.own_clock_problem = found.own;
  if (!found.own.empty()) now.clock_problems.push_back(found.own);
  for (size_t i = 0; i < found.peers.size(); ++i) {
    if (found.peers[i].empty()) continue;
    PeerStatus& peer = now.peers[i];
    now.clock_problems.push_back(fmt::format("node {}: {}", peer.node_id, found.peers[i]));
    if (peer.problem.empty()) peer.problem = found.peers[i];
  }
}

void ClusterHost::AnnounceService() {
  if (phase_ == Phase::kStopped) return;
  peer::v1::Service service;
  service.set_clients(*closed_ == ErrorCode::kNone && phase_ == Phase::kServing);
  service.set_drained(*closed_ == ErrorCode::kNodeDrained);
  service.set_relays(config_.relays_redis());
  if (service.relays() && relay_state_) {
    const cluster::RelayState relay = relay_state_();
    service.mutable_relay_state()->set_chosen(relay.chosen);
    service.mutable_relay_state()->set_working(relay.working);
    service.mutable_relay_state()->set_upstream_away(relay.upstream_away);
  }
  if (topics_ != nullptr) topics_->FillService(service);
  mesh_->SetService(std::move(service));
}

void ClusterHost::AnnounceEndpoints() {
  api::ClientEndpoints::List list{
      .own = own_endpoint_, .others = {}, .region = config_.node.region};
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const bool serves = member.connected() && !member.left && member.service.clients();
    if (serves && !member.client_address.empty()) {
      const bool is_far = cluster::IsFar(config_.node.region, member.service.region());
      (is_far ? list.fallbacks : list.others).push_back(member.client_address);
      if (is_far) list.by_region[member.service.region()].push_back(member.client_address);
    }
  }
  // Clients stay in their region while it has another node.
  if (list.others.empty()) list.others.swap(list.fallbacks);
  if (endpoints_->Set(std::move(list))) core::TellEndpointsChanged(mesh_->node());
}

void ClusterHost::LogChanges(const View& before, const View& now) {
  if (before.region_problem.empty() && !now.region_problem.empty()) {
    log_.Warn("replicas span regions", {{"why", now.region_problem}});
  }
  if (before.clock_problems.empty() && !now.clock_problems.empty()) {
    log_.Warn("node clocks differ", {{"why", now.clock_problems.front()}});
  } else if (!before.clock_problems.empty() && now.clock_problems.empty()) {
    log_.Info("node clocks agree again");
  }
  for (const PeerStatus& peer : now.peers) {
    const auto last =
        std::find_if(before.peers.begin(), before.peers.end(),
                     [&](const PeerStatus& each) { return each.node_id == peer.node_id; });
    const bool was_up = last != before.peers.end() && last->up();
    const bool had_left = last != before.peers.end() && last->left();
    const bool new_problem = last == before.peers.end() || last->problem != peer.problem;
    if (peer.up() && !was_up) {
      log_.Info("peer up", {{"peer", peer.node_id}, {"address", peer.peer_address}});
    } else if (peer.left() && !had_left) {
      log_.Info("peer has stopped, as planned", {{"peer", peer.node_id}});
    } else if (was_up && !peer.up() && !peer.left() && phase_ < Phase::kLeaving) {
      log_.Warn("peer lost",
                {{"peer", peer.node_id}, {"address", peer.peer_address}, {"why", peer.problem}});
    } else if (!peer.up() && !peer.left() && phase_ < Phase::kLeaving &&
               !peer.peer_address.empty() && !peer.problem.empty() && new_problem) {
      missing_links_.Warn(
          "no link to a peer",
          {{"peer", peer.node_id}, {"address", peer.peer_address}, {"why", peer.problem}});
    }
  }
}

StatusOr<std::function<void()>> ClusterHost::PrepareReload(const config::Config& config) {
  const auto replays = [](const config::TopicRule& rule) {
    return rule.settings.replay != ReplayKind::kNone;
  };
  if (topics_ == nullptr && !view()->peers.empty() &&
      std::any_of(config.topics.begin(), config.topics.end(), replays)) {
    return FailedPrecondition(
        "[[topics]] cannot enable replay, because this node is in a cluster but has no "
        "cluster.seeds; set it as on the other nodes, and restart the node");
  }
  if (std::string refusal = config::WhyPeersAreRefused(config); !refusal.empty()) {
    if (!refuses_peers_ && !std::ranges::all_of(view()->peers, &PeerStatus::left)) {
      return FailedPrecondition("this node has peers, and cannot keep them, because " + refusal);
    }
    return [this, refusal = std::move(refusal)] {
      if (std::exchange(refuses_peers_, true)) return;
      log_.Info(kAcceptsNoPeers, {{"why", refusal}});
      server_->Stop();
      // It must not dial a node that it knows, or that has just come, either.
      reactors_.front()->reactor().Call([this] {
        mesh_->membership().Leave();
        mesh_->Stop();
      });
    };
  }
  if (topics_ != nullptr) {
    Status kept = topics_->settings().CheckFile(FileRulesOf(config.topics));
    if (!kept.ok()) return kept;
  }
  const auto take_settings = [this, rules = FileRulesOf(config.topics),
                              copy_rate = config.cluster.copy_rate] {
    if (topics_ == nullptr) return;
    if (copies() != nullptr) copies()->SetCopyRate(copy_rate);
    reactors_.front()->reactor().Post([this, rules] {
      topics_->changes().SetFile(rules);
      // A script may ask for the node's status right after the reload.
      if (phase_ != Phase::kStopped) UpdateView();
    });
  };
  if (!server_tls_.on()) return take_settings;
  const rpc::TlsFiles files = auth::PeerTlsFiles(config.security.peer_tls);
  auto server = server_tls_.Prepare(files);
  if (!server.ok()) return server.status();
  auto client = client_tls_.Prepare(files);
  if (!client.ok()) return client.status();
  return [take_settings, server = *std::move(server), client = *std::move(client)] {
    take_settings();
    server();
    client();
  };
}

bool ClusterHost::AskCounts(std::function<void()> done) {
  if (view()->peers.empty()) return false;
  reactors_.front()->reactor().Post(
      [this, done = std::move(done)]() mutable { mesh_->AskCounts(std::move(done)); });
  return true;
}

void ClusterHost::Look(const std::string& node_id, const peer::v1::LookQuestion& question,
                       cluster::Looks::Done done) {
  reactors_.front()->reactor().Post([this, node_id, question, done = std::move(done)]() mutable {
    mesh_->Look(node_id, question, std::move(done));
  });
}

std::shared_ptr<const ClusterHost::View> ClusterHost::view() const {
  MutexLock lock(view_mutex_);
  return view_;
}

std::vector<std::string> ClusterHost::MembersDown() const {
  std::vector<std::string> down;
  if (topics_ != nullptr) down = topics_->settings().nodes();
  std::erase(down, config_.node.id);
  const std::shared_ptr<const View> now = view();
  for (const PeerStatus& peer : now->peers) {
    if (peer.left()) continue;
    std::erase(down, peer.node_id);
    if (!peer.up()) down.push_back(peer.node_id);
  }
  return down;
}

void ClusterHost::AddProblems(std::vector<std::string>& reasons) const {
  const std::shared_ptr<const View> now = view();
  if (!now->refusal.empty()) {
    reasons.push_back(fmt::format("the cluster refuses this node: {}", now->refusal));
  }
  for (const PeerStatus& peer : now->peers) {
    if (peer.up() && peer.packet_bytes != 0) {
      reasons.push_back(fmt::format("node {}: {}", peer.node_id, peer.problem));
    }
    if (peer.up() || peer.left()) continue;
    std::string_view problem = peer.problem;
    if (problem.starts_with(peer.peer_address + ": "))
      problem.remove_prefix(peer.peer_address.size() + 2);
    reasons.push_back(fmt::format("no link to node {}{}{}{}{}", peer.node_id,
                                  peer.peer_address.empty() ? "" : " at ", peer.peer_address,
                                  problem.empty() ? "" : ": ", problem));
  }
  reasons.insert(reasons.end(), now->log_problems.begin(), now->log_problems.end());
  reasons.insert(reasons.end(), now->clock_problems.begin(), now->clock_problems.end());
  if (!now->region_problem.empty()) reasons.push_back(now->region_problem);
}

void ClusterHost::AnnounceDrain() {
  reactors_.front()->reactor().Post([this] { AnnounceService(); });
}

void ClusterHost::TurnClientsAway() {
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kDraining;
    AnnounceService();
    if (copies() != nullptr) copies()->StepDown();
  });
}

void ClusterHost::HoldLogs() {
  reactors_.front()->reactor().Post([this] { mesh_->HoldLogs(); });
}

void ClusterHost::Leave() {
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kLeaving;
    if (topics_ != nullptr) topics_->changes().Leave();
    mesh_->Stop();
    Tick();
  });
}

void ClusterHost::EndQuiet() {
  // Reactor 0 may have stopped, or may wait for the calling thread.
  constexpr Duration kPatience = std::chrono::seconds(1);
  reactor::Reactor& home = reactors_.front()->reactor();
  if (home.InThread()) return mesh_->EndQuiet();
  const auto ended = std::make_shared<std::promise<void>>();
  home.Post([this, ended] {
    mesh_->EndQuiet();
    ended->set_value();
  });
  ended->get_future().wait_for(kPatience);
  mesh_->node().is_quiet = false;
}

void ClusterHost::Stop() {
  if (server_ != nullptr) server_->Stop();
  if (topics_ != nullptr) topics_->StopCopies();
  if (mesh_ == nullptr) return;
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kStopped;
    tick_.Cancel();
    if (topics_ != nullptr) topics_->Stop();
    mesh_->membership().Leave();
    // For the last time, because the mesh uses the stores at the end of each turn.
    mesh_->EndTurn();
  });
}

}  // namespace belfry::peers
