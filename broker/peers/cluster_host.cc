// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/cluster_host.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <utility>

#include "broker/auth/tls_files.h"
#include "broker/peers/clock_problems.h"
#include "broker/peers/peer_limits.h"
#include "broker/replicas/known_groups.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "common/fnv1a.h"
#include "common/random_id.h"

namespace belfry::peers {
namespace {

using cluster::PeerStatus;

constexpr Duration kTick = std::chrono::milliseconds(50);
// While there is nobody to look for.
constexpr Duration kTickAlone = std::chrono::seconds(1);
// Before groups without a leader count as lost.
constexpr Duration kLeaderPatience = std::chrono::seconds(5);
// As that of a reactor (broker_reactor.cc).
constexpr size_t kPeerInboxCapacity = 16 << 10;

// See MembershipOptions::logs_digest. Never 0, unless nobody keeps logs yet.
// `homes`: by name.
uint64_t LogsDigest(const std::vector<std::string>& homes, uint64_t rules) {
  if (homes.empty()) return 0;
  const uint64_t of_nodes = Fnv1a(fmt::format("{}", fmt::join(homes, "\n"))) | 1;
  return of_nodes << 32 | static_cast<uint32_t>(rules);
}

std::vector<store::FilterSettings> FileRulesOf(const std::vector<config::TopicRule>& topics) {
  std::vector<store::FilterSettings> rules;
  for (const config::TopicRule& rule : topics) {
    rules.push_back({rule.match, rule.settings});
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
  for (const store::FilterSettings& rule : rules) topics.push_back({rule.match, rule.settings});
  return topics;
}

// How many nodes have a copy, of topics that ask for more than one.
std::set<uint64_t> ReplicasOf(const std::vector<config::TopicRule>& topics) {
  std::set<uint64_t> replicas;
  for (const config::TopicRule& rule : topics) {
    if (rule.settings.replicas != 1) replicas.insert(rule.settings.replicas);
  }
  return replicas;
}

// Numbers of copies of the groups that this node has been a member of.
std::set<uint64_t> CopiesIn(const std::string& directory) {
  constexpr std::string_view kGroup = "group-";
  std::set<uint64_t> copies;
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(directory, none)) {
    const std::string name = entry.path().filename().string();
    if (!name.starts_with(kGroup)) continue;
    const int group = std::atoi(name.c_str() + kGroup.size());
    copies.insert(replicas::ShardMap::ReplicasOf(static_cast<uint32_t>(group)));
  }
  return copies;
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
      dialer_(reactors.front()->reactor(),
              [this]() -> std::shared_ptr<SSL_CTX> {
                return client_tls_ == nullptr ? nullptr : client_tls_->Current();
              }),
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
  const auto settings =
      replicas::SharedSettings::Read(replicas::SharedSettings::PathIn(config.node.data_dir));
  if (!settings.ok() || !settings->rules()) return config.topics;
  return TopicsOf(*settings->rules());
}

std::vector<config::TopicRule> ClusterHost::topics() const { return TopicsOf(settings_->rules()); }

ClusterHost::~ClusterHost() {
  if (mesh_ != nullptr) reactors_.front()->reactor().RemoveProducer(this);
}

Status ClusterHost::Listen() {
  if (!config_.security.peer_tls.cert.empty()) {
    const rpc::TlsFiles files = auth::PeerTlsFiles(config_.security.peer_tls);
    auto server = auth::TlsReloader::Open(files);
    if (!server.ok()) return server.status();
    server_tls_ = *std::move(server);
    auto client = auth::TlsReloader::Open(files, &rpc::LoadClientTls);
    if (!client.ok()) return client.status();
    client_tls_ = *std::move(client);
    WarnOfCertificate();
  }
  rpc::ServerOptions options;
  options.address = config_.listen.peer;
  options.accept.connections_per_address_max = 0;
  options.limits = PeerConnectionLimits();
  if (server_tls_ != nullptr) options.tls_context = [this] { return server_tls_->Current(); };
  options.on_tls_failure = [this](const std::string& address, const std::string& why) {
    tls_failures_.Warn("no TLS with a node that connects", {{"address", address}, {"why", why}});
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
          "the default port for peers is in use, so this node uses another one; listen.peer sets "
          "it",
          {{"peer", address().ToString()}});
    }
  }
  if (status.ok()) return status;
  return MakeStatus(status.code(), fmt::format("listen.peer: {}", MessageOf(status)));
}

Status ClusterHost::ShareLogs(core::Node& node, store::TopicCatalog& own,
                              store::HolderWatch& holders, core::CommitDispatcher& dispatcher) {
  if (!config_.cluster.any()) return {};
  if (Status shared = ShareSettings(own); !shared.ok()) return shared;
  OpenReplicas(node, own, holders, dispatcher);
  core::ReplayCatalog* const here = replicas_ == nullptr ? &own : &replicas_->topics();
  logs_ = std::make_unique<replicas::SharedLogs>(
      node, *here, clock_,
      replicas::SharedLogsOptions{
          .node_id = config_.node.id, .nodes = settings_->homes(), .copies = replicas_.get()});
  if (replicas_ != nullptr) replicas_->ForwardThrough(*logs_);
  node.replay = logs_.get();
  dispatcher_ = &dispatcher;
  return {};
}

Status ClusterHost::ShareSettings(store::TopicCatalog& own) {
  bool has_logs = false;
  if (own.disk() != nullptr) own.disk()->ForEach([&](const auto&...) { has_logs = true; });
  // What has messages keeps as many copies as it had until somebody changes that.
  const bool is_new = config_.cluster.nodes.size() >= 3 && !has_logs;
  auto settings = replicas::SettingsExchange::Open(
      {.node_id = config_.node.id,
       .keep_id = config_.node.id_from != config::NodeIdFrom::kProcess,
       .nodes = config_.cluster.nodes,
       .seeds = replicas::DigestOfSeeds(config_.cluster.seeds),
       .has_logs = has_logs,
       .file = FileRulesOf(file_topics_),
       .copies = is_new ? uint64_t{3} : 1,
       .data_dir = config_.node.data_dir,
       .topics = own,
       .logs = *this,
       .announcer = *this,
       .clock = clock_,
       .log = log_,
       .post = [&reactor = reactors_.front()->reactor()](auto work) {
         reactor.Post(std::move(work));
       }});
  if (!settings.ok()) return settings.status();
  settings_ = *std::move(settings);
  changes_ = std::make_unique<replicas::SettingsChanges>(*settings_);
  UseKeepers();
  return {};
}

void ClusterHost::ForEachLed(const store::TopicStore::Visit& visit) const {
  if (replicas_ != nullptr) replicas_->ForEachLed(visit);
}

void ClusterHost::Conform() {
  UseKeepers();
  if (replicas_ != nullptr) replicas_->Conform();
}

Status ClusterHost::MayMove(const std::vector<std::string>& keepers) const {
  return replicas_ == nullptr ? Status() : replicas_->MayMove(keepers);
}

Status ClusterHost::Prepare(const store::TopicRules& next, bool hold) {
  if (!no_copies_.empty()) return FailedPrecondition(no_copies_);
  return replicas_ == nullptr ? Status() : replicas_->Prepare(next, hold);
}

uint64_t ClusterHost::OwnLogsDigest() const {
  // Earlier releases keep topics only with cluster.nodes, and let in nodes that keep none.
  const bool keeps_any = !config_.cluster.nodes.empty() || settings_->options().topics.any_replay();
  return keeps_any ? LogsDigest(settings_->homes(), settings_->rules_digest()) : 0;
}

void ClusterHost::UseKeepers() {
  // They are just being opened.
  if (settings_ == nullptr) return;
  const std::vector<std::string> homes = settings_->homes();
  const std::vector<std::string> keepers = settings_->nodes();
  if (homes.empty()) return;
  if (replicas_ != nullptr) {
    replicas_->SetHomes(homes);
    replicas_->SetKeepers(keepers);
  }
  reactors_.front()->reactor().Post([this, homes, keepers] {
    if (logs_ != nullptr) {
      logs_->SetHomes(homes);
      logs_->SetKeepers(keepers);
    }
    for (const std::string& node_id : std::exchange(keepers_, keepers)) {
      const bool stays = std::find(keepers.begin(), keepers.end(), node_id) != keepers.end();
      if (!stays && mesh_ != nullptr) mesh_->GiveUp(node_id);
    }
  });
}

void ClusterHost::OpenReplicas(core::Node& node, store::TopicCatalog& own,
                               store::HolderWatch& holders, core::CommitDispatcher& dispatcher) {
  const std::string directory = config_.node.data_dir + "/replicas";
  auto opened = replicas::ReplicaHost::Open({.node_id = config_.node.id,
                                             .homes = settings_->homes(),
                                             .keepers = settings_->changed_nodes(),
                                             .here = CopiesIn(directory),
                                             .copies = ReplicasOf(file_topics_),
                                             .directory = directory,
                                             .disk = {.free_min = config_.store.free_min,
                                                      .ballast = 0,
                                                      .queue_bytes = config_.store.queue_bytes,
                                                      .readers = 1,
                                                      .budget = &node.memory,
                                                      .holders = &holders},
                                             .topics = own,
                                             .listener = dispatcher,
                                             .clock = clock_,
                                             .log = log_,
                                             .settings = *settings_,
                                             .announcer = *this,
                                             .reactor = reactors_.front()->reactor()});
  if (opened.ok()) {
    replicas_ = *std::move(opened);
    replicas_->SetCopyRate(config_.cluster.copy_rate);
  } else {
    GoWithoutCopies(opened.status());
  }
}

// Others have them, and live topics need none.
void ClusterHost::GoWithoutCopies(const Status& why) {
  no_copies_ = fmt::format("this node has no copies of topics: {}", MessageOf(why));
  if (why.code() == StatusCode::kDataLoss) {
    no_copies_ +=
        "; stop it, move its directory with copies away, and start it again: it gets new copies "
        "from the other nodes";
  }
  log_.Error("this node continues without copies of topics", {{"why", MessageOf(why)}});
}

Status ClusterHost::Join(const reactor::HostPort& own_endpoint, const std::string& redis_address,
                         const store::TopicCatalog& topics,
                         frontend::admin::ClientEndpoints& endpoints,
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
  membership.peer_address = address().ToString();
  membership.client_address = own_endpoint.ToString();
  membership.redis_address = redis_address;
  membership.peers_max =
      std::min(membership.peers_max, core::DestinationSet::kMax - size_t{reactors});
  membership.has_replay = [&topics] { return topics.any_replay(); };
  membership.random_seed = RandomId();
  if (logs_ != nullptr) {
    membership.has_replay = nullptr;
    membership.shares_logs = true;
    membership.logs_digest = OwnLogsDigest();
    membership.rules_version = settings_->rules_version() + 1;
  }
  const size_t peers_max = membership.peers_max;
  cluster::MeshOptions options;
  options.join_timeout = config_.cluster.join_timeout;
  mesh_ = std::make_unique<cluster::Mesh>(reactors_.front()->broker(), dialer_, clock_,
                                          std::move(membership), options);
  if (logs_ != nullptr) mesh_->Share(*logs_);
  if (changes_ != nullptr) changes_->Join(*mesh_);
  replicas::GroupRecovery::Nodes& nodes = *this;
  recovery_ = std::make_unique<replicas::GroupRecovery>(nodes, clock_, log_);
  mesh_->AnswerLooksBy([this, answer = std::move(answer_look_)](
                           const peer::v1::LookQuestion& question, cluster::Mesh::Reply reply) {
    if (question.has_settings() && changes_ != nullptr) {
      return changes_->Answer(question.settings(), reply);
    }
    if (question.has_remains()) return recovery_->Answer(question.remains(), reply);
    if (question.has_leaving() && replicas_ != nullptr) {
      return replicas_->AnswerLeaving(question.leaving(), std::move(reply));
    }
    answer(question, std::move(reply));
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
  if (replicas_ != nullptr) {
    const Status joined = replicas_->Join(*mesh_);
    if (joined.code() == StatusCode::kFailedPrecondition) return joined;
    if (!joined.ok()) GoWithoutCopies(joined);
  }
  // Before the first Hello.
  AnnounceService();
  // A node that has nobody to look for is ready before it starts.
  Tick();
  return {};
}

const std::string& ClusterHost::self() const { return config_.node.id; }

std::vector<std::string> ClusterHost::WithCopies() const {
  std::vector<std::string> nodes;
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const bool has_copies = member.service.replica_id() != 0;
    if (member.connected() && !member.left && has_copies) nodes.push_back(node_id);
  }
  return nodes;
}

void ClusterHost::Ask(const std::string& node_id, peer::v1::LookQuestion question,
                      cluster::Looks::Done done) {
  mesh_->Look(node_id, std::move(question), std::move(done));
}

replicas::GroupHost* ClusterHost::groups() const {
  return replicas_ == nullptr ? nullptr : replicas_->groups();
}

void ClusterHost::Post(std::function<void()> work) {
  reactors_.front()->reactor().Post(std::move(work));
}

void ClusterHost::OnTurnEnd() {
  if (phase_ == Phase::kStopped) return;
  // In this order: what is written last is sent first, and publishers wait for outcomes.
  if (replicas_ != nullptr) replicas_->EndTurn();
  mesh_->EndTurn();
  if (!mesh_->membership().TakeMoved()) return;
  // Clients that have lost a node ask this one at once who is there.
  UpdateView();
  reactors_.front()->reactor().Post([] {});
}

void ClusterHost::Tick() {
  if (const auto found = seeds_.Poll(clock_.Now())) {
    for (const std::string& problem : found->problems) {
      unknown_names_.Warn("a name in cluster.seeds cannot be looked up", {{"why", problem}});
    }
    if (!found->addresses.empty() || found->problems.empty()) {
      mesh_->membership().SetSeeds(found->addresses, clock_.Now());
    }
    if (changes_ != nullptr) changes_->SetSeeds(seeds_.all());
  }
  mesh_->Tick();
  // First: copies are made of what all agree on.
  if (changes_ != nullptr) changes_->Tick();
  if (replicas_ != nullptr && no_copies_.empty()) replicas_->Tick();
  recovery_->Tick();
  LogRefusals();
  UpdateView();
  alone_ = mesh_->ready() && config_.cluster.seeds.empty() && mesh_->membership().members().empty();
  tick_.StartOnce(alone_ ? kTickAlone : kTick);
}

void ClusterHost::LogRefusals() {
  constexpr size_t kReasonsMax = 64;
  for (const std::string& why : mesh_->membership().TakeRefusals()) {
    if (refused_.size() >= kReasonsMax && !refused_.contains(why)) refused_.clear();
    refused_.try_emplace(why, log_, clock_).first->second.Warn("a node is refused", {{"why", why}});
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
  std::string lacks = changes_ == nullptr || before->ready ? "" : changes_->waiting_for();
  const bool has_joined = mesh_->ready() && may_open && lacks.empty();
  const bool has_copies = replicas_ != nullptr && no_copies_.empty();
  if (has_joined && has_copies && !before->ready) lacks = replicas_->WaitingFor();
  now->ready = before->ready || (has_joined && lacks.empty());
  if (settings_ != nullptr && now->ready && !before->ready) settings_->OnReady();
  if (!now->ready) {
    now->waiting_for = !refusal.empty()  ? refusal
                       : !mesh_->ready() ? mesh_->waiting_for()
                       : !lacks.empty()  ? lacks
                                         : "the node that refused this one, which does not answer";
  }
  const cluster::Membership& membership = mesh_->membership();
  if (now->ready && !before->ready && !membership.let_in() && membership.searching()) {
    log_.Warn("no other node found, serving alone", {{"missing", membership.searching_for()}});
  }
  now->refusal = refusal;
  if (!refusal.empty() && refusal != before->refusal) {
    log_.Warn(now->ready ? "the cluster refuses this node, which continues alone"
                         : "the cluster refuses this node",
              {{"why", refusal}});
  }
  now->peers = mesh_->Peers();
  if (settings_ != nullptr) AddNeverSeen(config_.node.id, settings_->nodes(), now->peers);
  if (logs_ != nullptr) now->log_problems = LogProblems();
  const std::string why =
      replicas_ == nullptr || !no_copies_.empty() ? no_copies_ : replicas_->problem();
  if (!why.empty()) now->log_problems.push_back(why);
  if (settings_ != nullptr) {
    now->file_problem = changes_->file_problem();
    for (std::string& problem : std::vector{settings_->problem(), now->file_problem}) {
      if (!problem.empty()) now->log_problems.push_back(std::move(problem));
    }
    for (PeerStatus& peer : now->peers) {
      const auto member = membership.members().find(peer.node_id);
      if (!peer.up() || member == membership.members().end()) continue;
      if (settings_->DiffersInFile(member->second.service)) {
        peer.problem = "the [[topics]] in its file are not in force; see its /readyz";
      }
    }
  }
  CompareClocks(*now);
  if (replicas_ != nullptr) now->copies = replicas_->copies();
  now->caught_up = before->caught_up || HasCaughtUp(*now);
  // Without a leader nobody knows.
  const bool known = now->log_problems.empty();
  for (const auto& [node_id, copies] : now->copies) {
    const std::string renamed = copies.groups == 0 ? "" : replicas_->RenamedText(node_id);
    if (!renamed.empty()) {
      for (PeerStatus& peer : now->peers) {
        if (peer.node_id != node_id) continue;
        peer.problem = renamed;
        // Nobody misses its link.
        if (peer.left()) now->log_problems.push_back(fmt::format("node {}: {}", node_id, renamed));
      }
      continue;
    }
    if (!known || copies.whole == copies.groups) continue;
    now->log_problems.push_back(
        fmt::format("node {} has all messages of only {} of its {} groups of topics with copies",
                    node_id, copies.whole, copies.groups));
  }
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

bool ClusterHost::HasCaughtUp(const View& now) {
  if (!now.ready) return false;
  bool some_to_come = false;
  if (!no_copies_.empty()) {
    // An operator has to help, while the others do without this node.
    some_to_come = !replicas::GroupsOf(mesh_->membership(), peer::v1::Service()).empty();
  } else if (replicas_ == nullptr || replicas_->Wanted().empty()) {
    return true;
  } else if (const auto own = now.copies.find(config_.node.id); own != now.copies.end()) {
    if (own->second.groups != 0 && own->second.whole == own->second.groups) return true;
    some_to_come = own->second.to_come != 0;
  } else if (!now.copies.empty()) {
    // Other nodes keep them.
    return true;
  }
  if (some_to_come) {
    none_to_come_since_.reset();
    return false;
  }
  // Their leaders may just be about to be chosen, or to be heard of.
  if (!none_to_come_since_) none_to_come_since_ = clock_.Now();
  return clock_.Now() - *none_to_come_since_ >= kLeaderPatience;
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

std::vector<std::string> ClusterHost::LogProblems() const {
  std::vector<std::string> problems =
      logs_->GroupProblems(replicas_ == nullptr ? std::set<uint64_t>() : replicas_->Wanted());
  const std::vector<std::string> absent = logs_->AbsentHomes();
  if (absent.empty() || !replicas::OneAlone(*settings_->options().topics.rules())) return problems;
  for (const std::string& node_id : absent) {
    problems.push_back(
        fmt::format("the topics with replay that node {} keeps wait for it", node_id));
  }
  return problems;
}

void ClusterHost::AnnounceService() {
  if (phase_ == Phase::kStopped) return;
  peer::v1::Service service;
  service.set_clients(*closed_ == ErrorCode::kNone && phase_ == Phase::kServing);
  service.set_drained(*closed_ == ErrorCode::kNodeDrained);
  service.set_relays(config_.relays_redis());
  if (replicas_ != nullptr && no_copies_.empty()) replicas_->FillService(service);
  if (settings_ != nullptr) {
    settings_->FillService(service);
    mesh_->membership().SetLogs(OwnLogsDigest(), settings_->rules_version() + 1);
  }
  mesh_->SetService(std::move(service));
}

void ClusterHost::AnnounceEndpoints() {
  frontend::admin::ClientEndpoints::List list{own_endpoint_, {}};
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    const bool serves = member.connected() && !member.left && member.service.clients();
    if (serves && !member.client_address.empty()) {
      list.others.push_back(member.client_address);
    }
  }
  endpoints_->Set(std::move(list));
}

void ClusterHost::LogChanges(const View& before, const View& now) {
  if (before.clock_problems.empty() && !now.clock_problems.empty()) {
    log_.Warn("clocks of nodes differ", {{"why", now.clock_problems.front()}});
  } else if (!before.clock_problems.empty() && now.clock_problems.empty()) {
    log_.Info("clocks of nodes agree again");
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

StatusOr<std::function<void()>> ClusterHost::PrepareReload(const config::Config& config) const {
  const auto replays = [](const config::TopicRule& rule) {
    return rule.settings.replay != ReplayKind::kNone;
  };
  if (logs_ == nullptr && !view()->peers.empty() &&
      std::any_of(config.topics.begin(), config.topics.end(), replays)) {
    return FailedPrecondition(
        "[[topics]] cannot have replay, because this node is in a cluster and has no "
        "cluster.seeds; set them as on the other nodes, and restart it");
  }
  const auto take_settings = [this, rules = FileRulesOf(config.topics),
                              copy_rate = config.cluster.copy_rate] {
    if (replicas_ != nullptr) replicas_->SetCopyRate(copy_rate);
    if (changes_ == nullptr) return;
    reactors_.front()->reactor().Post([this, rules] { changes_->SetFile(rules); });
  };
  if (server_tls_ == nullptr) return take_settings;
  const rpc::TlsFiles files = auth::PeerTlsFiles(config.security.peer_tls);
  auto server = server_tls_->Prepare(files);
  if (!server.ok()) return server.status();
  auto client = client_tls_->Prepare(files);
  if (!client.ok()) return client.status();
  return [this, take_settings, server = *std::move(server), client = *std::move(client)] {
    take_settings();
    server();
    client();
    WarnOfCertificate();
  };
}

void ClusterHost::WarnOfCertificate() const {
  const std::shared_ptr<SSL_CTX> tls = server_tls_->Current();
  if (rpc::MayServe(*tls) && rpc::MayConnect(*tls)) return;
  log_.Warn("other nodes will refuse this node's certificate",
            {{"why",
              "security.peer_tls.cert is not for both directions; issue it with extendedKeyUsage = "
              "serverAuth, clientAuth and keyUsage = digitalSignature"}});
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
    reasons.push_back(fmt::format("no link to node {}{}{}{}{}", peer.node_id,
                                  peer.peer_address.empty() ? "" : " at ", peer.peer_address,
                                  peer.problem.empty() ? "" : ": ", peer.problem));
  }
  reasons.insert(reasons.end(), now->log_problems.begin(), now->log_problems.end());
  reasons.insert(reasons.end(), now->clock_problems.begin(), now->clock_problems.end());
}

void ClusterHost::TurnClientsAway() {
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kDraining;
    AnnounceService();
    if (replicas_ != nullptr) replicas_->StepDown();
  });
}

void ClusterHost::HoldLogs() {
  reactors_.front()->reactor().Post([this] { mesh_->HoldLogs(); });
}

void ClusterHost::Leave() {
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kLeaving;
    mesh_->Stop();
    Tick();
  });
}

void ClusterHost::Stop() {
  if (server_ != nullptr) server_->Stop();
  if (replicas_ != nullptr) replicas_->Stop();
  if (mesh_ == nullptr) return;
  reactors_.front()->reactor().Post([this] {
    phase_ = Phase::kStopped;
    tick_.Cancel();
    if (changes_ != nullptr) changes_->Stop();
    recovery_->Stop();
    mesh_->membership().Leave();
    // For the last time, because the mesh uses the stores at the end of each turn.
    mesh_->EndTurn();
  });
}

}  // namespace belfry::peers
