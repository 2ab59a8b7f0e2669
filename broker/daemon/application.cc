// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/application.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <thread>

#include "broker/auth/tls_files.h"
#include "broker/config/address.h"
#include "broker/config/default_node_id.h"
#include "broker/config/load.h"
#include "broker/config/origin.h"
#include "broker/config/peer_access.h"
#include "broker/config/reload.h"
#include "broker/config/validate.h"
#include "broker/daemon/advertised_address.h"
#include "broker/daemon/dev_mode.h"
#include "broker/daemon/machine_share.h"
#include "broker/daemon/node_backup.h"
#include "broker/daemon/node_metrics.h"
#include "broker/daemon/ports_file.h"
#include "broker/daemon/signals.h"
#include "broker/daemon/store_metrics.h"
#include "broker/daemon/systemd_notify.h"
#include "broker/frontend/admin/cluster_overview.h"
#include "broker/frontend/admin/look_answer.h"
#include "broker/frontend/admin/look_up.h"
#include "broker/frontend/admin/message_json.h"
#include "broker/frontend/admin/overview.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/console/page.h"
#include "broker/frontend/grpc/services.h"
#include "broker/groups/group_metrics.h"
#include "broker/peers/cluster_metrics.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/check.h"
#include "common/random_id.h"
#include "common/topic/group_topics.h"
#include "common/unix_address.h"
#include "common/version.h"
#include "net/reactor/narrow_paths.h"
#include "net/rpc/growing_window.h"

namespace belfry::daemon {
namespace {

using core::BrokerCounters;

constexpr Duration kSecond = std::chrono::seconds(1);
// How often a drain looks whether the last session has gone.
constexpr Duration kDrainLook = std::chrono::milliseconds(20);
// So long systemd waits for a node that gets copies from others.
constexpr Duration kCatchUpPatience = std::chrono::minutes(5);
constexpr char kMoreTime[] = "EXTEND_TIMEOUT_USEC=30000000";
// How many such looks those have who are told to go at its end.
constexpr int kEndLooksMax = 25;
// How long a stop keeps accepting connections for clients that have a standby here.
constexpr Duration kArrivalTime = std::chrono::milliseconds(500);
// How long a stop may wait for the store, and then for peers to take what waits for them.
constexpr Duration kLeaveTime = std::chrono::seconds(3);
// For the growth of all publishers' windows: so much, and at most a sixteenth of limits.memory.
constexpr size_t kWindowAllowanceBytes = size_t{64} << 20;
constexpr size_t kWindowAllowanceShare = 16;
// Connections to listen.grpc beyond limits.connections and limits.connections_per_address, so that
// operators can look at a node that is full.
constexpr size_t kOperatorPlaces = 32;

core::LaneBounds LaneBoundsOf(const config::SlowConfig& slow) {
  return {.bytes_max = slow.queue_bytes,
          .messages_max = slow.queue_messages,
          .age_max = slow.queue_age};
}

// So that a session's number from before a restart is not another session's now.
core::SessionId RandomSessionId() { return RandomId() >> 1; }

// People look for a node by the name of its machine.
void TellKeptId(const config::Config& config, observability::Log& log) {
  if (config.node.id_from != config::NodeIdFrom::kDataDirectory) return;
  const std::string machine = config::MachineName();
  if (config.node.id == config::DefaultNodeId(machine, config)) return;
  log.Info("node.id is not set, so the node uses the ID recorded in its node.data_dir",
           {{"node", config.node.id}, {"machine", machine}});
}

Status DeriveTopicSettings(const config::Config& config, store::TopicCatalog& topics,
                           observability::Log& log) {
  if (!config.cluster.any()) return {};
  // The original may have voted on later settings.
  if (StoreHost::IsCopy(config.node)) {
    Status reset = replicas::SharedSettingsFile::ForgetVotes(config.node.data_dir);
    if (!reset.ok()) return reset;
  }
  const auto warning =
      replicas::SharedSettingsFile::DeriveTopicSettings(config.node.data_dir, topics);
  if (warning.ok() && !warning->empty()) log.Warn(*warning);
  return warning.status();
}

template <class Message>
StatusOr<std::string> JsonOf(const StatusOr<Message>& message) {
  if (!message.ok()) return message.status();
  return frontend::admin::MessageJson(*message);
}

config::Config WithTopicsInForce(config::Config config) {
  config.topics = peers::TopicsInForce(config);
  return config;
}

std::string Joined(const std::vector<std::string>& names) {
  return fmt::format("{}", fmt::join(names, ", "));
}

std::optional<uint16_t> TcpPortOf(const reactor::HostPort& listening) {
  return listening.is_unix ? std::nullopt : std::optional(listening.port);
}

// The setting, with the port that the system has chosen.
std::string ListeningText(std::string_view setting, const reactor::HostPort& listening) {
  const auto path = ListenAddresses::Of(setting).path;
  if (!path || listening.is_unix) return listening.ToString();
  return fmt::format("{},{}{}", listening.ToString(), kUnixScheme, *path);
}

}  // namespace

Application::Application(CommandLine command_line, config::Config config)
    : command_line_(std::move(command_line)),
      file_topics_(config.topics),
      loaded_topics_(config.topics),
      config_(WithTopicsInForce(std::move(config))),
      settings_(config_),
      log_(clock_, config_.log.level, config_.log.format),
      tls_failures_(log_, clock_),
      narrow_paths_(log_, clock_),
      metrics_tls_failures_(log_, clock_),
      connection_limits_(log_, clock_),
      node_(static_cast<core::DestinationId>(ReactorCount(config_)), MemoryLimit(config_),
            RandomSessionId()),
      dispatcher_(node_),
      logins_(log_, clock_),
      stores_(config_, dispatcher_, clock_, log_, node_, &store::DiskLog::Open),
      meter_(clock_),
      memory_report_(node_.memory, reactors_, stores_, log_, clock_),
      memory_watch_(node_.memory, clock_),
      overview_(services_, &frontend::admin::GatherLists),
      cluster_overview_(
          services_,
          [this](const auto& sources, auto done) {
            frontend::admin::GatherClusterLists(sources, overview_, std::move(done));
          },
          std::chrono::seconds(1), /*share=*/1) {
  const core::BrokerLimits limits = {.payload_bytes_max = config_.limits.payload_bytes,
                                     .topic_bytes_max = config_.limits.topic_bytes,
                                     .subscriptions_max = config_.limits.subscriptions,
                                     .grace = config_.session.grace,
                                     .resume_window_bytes = config_.session.resume_window,
                                     .parked_max = WantedConnections(config_),
                                     .topics_max = config_.limits.topics};
  store::RocksStore::LimitMemory(core::MemoryPools(node_.memory.limit()));
  RaiseOpenFileLimit(config_);  // before the reactors take their descriptors
  for (size_t i = 0; i < ReactorCount(config_); ++i) {
    reactors_.push_back(std::make_unique<reactors::BrokerReactor>(
        static_cast<int>(i), node_, clock_, limits, LaneBoundsOf(config_.slow)));
    meter_.Watch(*reactors_.back());
    watchdog_.Watch(reactors_.back()->reactor());
  }
  node_.control = [this](core::DestinationId reactor, std::function<void(core::Broker&)> function) {
    reactors::BrokerReactor& target = *reactors_[reactor];
    target.reactor().Post(
        [&broker = target.broker(), function = std::move(function)] { function(broker); });
  };
  for (const auto& from : reactors_) {
    for (const auto& to : reactors_) {
      if (from != to) from->Connect(*to);
    }
    dispatch_destinations_.push_back(
        std::make_unique<reactors::DispatchDestination>(from->inbox()));
    dispatcher_.Connect(static_cast<core::DestinationId>(from->reactor().index()),
                        *dispatch_destinations_.back());
  }
}

Application::~Application() {
  memory_watch_.Stop();
  stores_.holders().Stop();
  if (reactors_started_) groups_->Stop();
  if (http_server_ != nullptr) http_server_->Stop();
  // The console's calls post to the listener until they have ended on their reactors.
  AwaitReactors();
  http_server_.reset();
  metrics_listener_.reset();
  if (grpc_server_ != nullptr) grpc_server_->Stop();
  // It asks the other one.
  cluster_overview_.Stop();
  overview_.Stop();
  for (const auto& listener : listeners_) listener->Stop();
  // Those who lost their connection by that and wait for another would go on asking the stores.
  if (reactors_started_) {
    for (const auto& reactor : reactors_) {
      reactor->reactor().Post(
          [&broker = reactor->broker()] { broker.EndAllSessions(ErrorCode::kShuttingDown); });
    }
  }
  // The last commits go to reactors that still run, and that have no session any more.
  AwaitReactors();
  // They use the logs of groups.
  stores_.StopBackups();
  if (unserved_) unserved_->Stop();
  if (cluster_ != nullptr) cluster_->Stop();
  // The mesh asks the stores no more.
  AwaitReactors();
  stores_.Stop();
  for (const auto& reactor : reactors_) reactor->Stop();
}

void Application::AwaitReactors() {
  if (!reactors_started_) return;
  for (const auto& reactor : reactors_) {
    std::promise<void> done;
    reactor->reactor().Post([&done] { done.set_value(); });
    done.get_future().wait();
  }
}

Status Application::Start() {
  const LongStart long_start;
  warnings_.Take(config_, command_line_);
  warnings_.LogNews(log_);
  TellKeptId(config_, log_);
  const auto take_users = logins_.authenticator().Prepare(config_);
  if (!take_users.ok()) return take_users.status();
  (*take_users)();
  NotifySystemdStatus("opening the store");
  if (Status status = DeriveTopicSettings(config_, stores_.catalog(), log_); !status.ok())
    return status;
  if (const Status status = stores_.Start(); !status.ok()) return status;
  node_.replay = &stores_.catalog();
  FillServices();
  const reactor::Acceptor::Options accept = AcceptOptions();
  if (const Status status = StartGrpc(accept); !status.ok()) return status;
  if (const Status status = StartListeners(accept); !status.ok()) return status;
  if (const Status status = StartCluster(); !status.ok()) return status;
  StartReactors();
  WatchMemory();
  if (const Status status = StartHttp(); !status.ok()) return status;
  WatchCertificates();
  Ports ports;
  ports.grpc = TcpPortOf(grpc_server_->local_address());
  if (cluster_ != nullptr) ports.peer = cluster_->address().port;
  if (http_server_ != nullptr) ports.http = http_server_->port();
  if (redis_ != nullptr) ports.redis = TcpPortOf(redis_->address());
  if (web_ != nullptr) ports.web = web_->address().port;
  if (metrics_listener_ != nullptr) ports.metrics = metrics_listener_->port();
  if (command_line_.ports_path) {
    const Status status = WritePortsFile(*command_line_.ports_path, ports);
    if (!status.ok()) return status;
  }
  if (command_line_.dev) {
    std::fputs(AddressesOf(config_, ports).c_str(), stdout);
    std::fflush(stdout);
  }
  if (const Status status = reload_socket_.Open(); !status.ok()) {
    log_.Warn("systemctl reload will fail", {{"why", MessageOf(status)}});
  }
  if (shared_.closed == ErrorCode::kNone) {
    TellReady();
  } else {
    log_.Info("joining the cluster", {{"node", config_.node.id},
                                      {"cluster", config_.cluster.id},
                                      {"waiting_for", cluster_->view()->waiting_for}});
    TellJoining();
  }
  return Status();
}

void Application::WatchMemory() {
  std::vector<reactors::BrokerReactor*> all;
  all.reserve(reactors_.size());
  for (const auto& reactor : reactors_) all.push_back(reactor.get());
  reactors::Evictor evictor(node_.memory, std::move(all),
                            std::bind_front(&MemoryReport::OnEviction, &memory_report_));
  memory_watch_.Start([evictor = std::move(evictor)]() mutable { return evictor.Run(); });
}

void Application::WatchCertificates() {
  certificates_.Watch({&tls_});
  for (const auto& listener : listeners_) certificates_.Watch(listener->tls());
  if (metrics_listener_ != nullptr) certificates_.Watch({&metrics_listener_->tls()});
  if (cluster_ != nullptr) certificates_.Watch(cluster_->tls());
}

// systemd waits with us, however long that takes; but not for other nodes to be restarted, which
// may have to wait for it.
void Application::TellJoining() {
  const auto view = cluster_->view();
  if (view->refusal.empty()) {
    NotifySystemd(kMoreTime);
  } else {
    TellSystemdReady();
  }
  NotifySystemdStatus(fmt::format("joining the cluster: {}", view->waiting_for));
}

void Application::TellSystemdReady() {
  systemd_knows_ready_ = true;
  NotifySystemd("READY=1");
  systemd_status_.clear();
  if (phase_ == Phase::kReady) TellStatus();
}

// A node whose store is offline or full still serves live topics, so it is ready for systemd.
void Application::TellStatus() {
  std::string status = fmt::format("ready at {}", grpc_server_->local_address().ToString());
  for (const std::string& reason : stores_.Reasons()) status += ", but " + reason;
  // The package's postinst reads these two phrases. Without storage nodes, the members are unknown.
  if (cluster_ != nullptr && cluster_->shares_settings() && !cluster_->homes().empty()) {
    const std::string down = Joined(cluster_->MembersDown());
    status +=
        down.empty() ? "; all cluster members are up" : ", but cluster members are down: " + down;
  }
  if (std::exchange(systemd_status_, status) != status) NotifySystemdStatus(status);
}

void Application::TellReady() {
  phase_ = Phase::kReady;
  stores_.holders().Start();
  for (const auto& listener : listeners_) listener->LookAround();
  TellStatus();
  log_.Info(
      "ready",
      {{"node", config_.node.id},
       {"version", kVersionText},
       {"grpc", ListeningText(config_.listen.grpc, grpc_server_->local_address())},
       {"tls", tls_.on()},
       {"peer", cluster_ == nullptr ? "" : cluster_->address().ToString()},
       {"redis", redis_ == nullptr ? "" : ListeningText(config_.listen.redis, redis_->address())},
       {"web", web_ == nullptr ? "" : web_->address().ToString()},
       {"http_port", http_server_ == nullptr ? 0 : http_server_->port()},
       {"metrics_port", metrics_listener_ == nullptr ? 0 : metrics_listener_->port()},
       {"reactors", reactors_.size()},
       {"memory_limit", node_.memory.limit()}});
}

reactor::Acceptor::Options Application::AcceptOptions() {
  reactor::Acceptor::Options accept;
  accept.connections_max = ConnectionsMax(config_);
  const uint64_t asked = config_.limits.connections;
  if (accept.connections_max < (asked != 0 ? asked : kLeastDefaultConnections)) {
    log_.Warn("too few file descriptors for limits.connections; raise LimitNOFILE",
              {{"connections", accept.connections_max}});
  }
  accept.connections_per_address_max = config_.limits.connections_per_address;
  accept.accepts_per_second = static_cast<double>(config_.limits.accept_rate);
  accept.accept_burst = 2 * accept.accepts_per_second;
  accept.socket_mode = static_cast<mode_t>(std::stoul(config_.listen.socket_mode, nullptr, 8));
  accept.lacks_memory = [this] { return memory_watch_.exhausted(); };
  accept.unsent_bytes_max = core::MemoryPools(node_.memory.limit()).unsent_in_socket;
  accept.on_full = [this](const reactor::Acceptor::Full& full) { connection_limits_.OnFull(full); };
  return accept;
}

Status Application::StartGrpc(const reactor::Acceptor::Options& accept) {
  if (!config_.security.tls.cert.empty()) {
    if (Status status = tls_.Open(auth::ClientTlsFiles(config_)); !status.ok()) return status;
  }
  frontend::grpc::AddServices(methods_, services_);
  frontend::grpc::AddServicesOfFullNode(full_methods_, services_);

  rpc::ServerOptions options;
  options.address = config_.listen.grpc;
  // A session is dead after three heartbeats, its connection not before.
  options.limits.AllowSilence(3 * config_.session.heartbeat);
  options.limits.idle_connections = true;
  options.limits.has_accounts = true;
  // Returned on receipt, so it holds no memory; it only must not limit a grown stream window.
  options.limits.connection_window_bytes = 2 * reactors::BrokerReactor::kBacklogBytesMax;
  options.limits.window_allowance = std::make_shared<rpc::GrowingWindow::Allowance>(
      std::min(kWindowAllowanceBytes, node_.memory.limit() / kWindowAllowanceShare));
  options.accept = accept;
  options.tls_context = tls_.Source();
  options.on_tls_failure = [this](const std::string& address, const std::string& why) {
    tls_failures_.Warn("TLS handshake with a client failed", {{"address", address}, {"why", why}});
  };
  options.accept.spare_places = kOperatorPlaces;
  options.spare_table = &full_methods_;
  grpc_server_ = std::make_unique<rpc::Server>(std::move(options), shared_.reactors, methods_);
  return config::OfListener("grpc", grpc_server_->Listen(),
                            "stop the program that uses this address");
}

groups::GroupTopicRules::Sources Application::SourcesOfOwnTopics() {
  return {services_.topics, services_.set_topic,
          [this] { return cluster_ != nullptr && !cluster_->view()->peers.empty(); }};
}

frontend::pusher::Service::Sources Application::SourcesOfPusher() {
  return {.ask_counts =
              [this](std::function<void()> done) {
                return cluster_ != nullptr && cluster_->AskCounts(std::move(done));
              },
          .own_topics = [this] { return SourcesOfOwnTopics(); }};
}

Status Application::StartListeners(const reactor::Acceptor::Options& accept) {
  if (!config_.listen.redis.empty()) {
    auto redis = std::make_unique<RedisListener>(config_, shared_, services_);
    redis_ = redis.get();
    listeners_.push_back(std::move(redis));
  }
  if (!config_.listen.web.empty()) {
    auto web =
        std::make_unique<WebListener>(config_, command_line_.dev, shared_, SourcesOfPusher());
    web_ = web.get();
    listeners_.push_back(std::move(web));
  }
  for (const auto& listener : listeners_) {
    if (Status status = listener->Listen(accept, auth::ClientTlsFiles(config_)); !status.ok()) {
      return status;
    }
  }
  return Status();
}

void Application::StartReactors() {
  // Reactor 0 has the links to other nodes.
  groups_ = std::make_unique<groups::GroupHost>(*reactors_.back(), config_.node.id,
                                                SourcesOfOwnTopics(), *services_.logs, log_);
  node_.groups = groups_.get();
  services_.groups = [this] { return groups_->Statuses(); };
  services_.groups_of = [this](std::string_view topic) { return groups_->StatusesOf(topic); };
  for (const auto& reactor : reactors_) reactor->Start();
  reactors_started_ = true;
  groups_->Start();
}

Status Application::StartCluster() {
  const reactor::HostPort endpoint = AdvertisedAddress(config_, grpc_server_->local_address());
  const std::string refusal = config::WhyPeersAreRefused(config_);
  if (!refusal.empty()) log_.Info(peers::kAcceptsNoPeers, {{"why", refusal}});
  if (config_.listen.peer.empty() || !refusal.empty()) {
    if (!endpoint.any_interface()) services_.endpoints.Set({endpoint.ToString(), {}});
    return Status();
  }
  node_.users = &logins_.authenticator().users();
  cluster_ = std::make_unique<peers::ClusterHost>(config_, file_topics_, reactors_, clock_, log_);
  if (const Status status = cluster_->Listen(); !status.ok()) return status;
  if (const Status status =
          cluster_->ShareLogs(node_, stores_.catalog(), stores_.holders(), dispatcher_);
      !status.ok()) {
    return status;
  }
  cluster_->AnswerLooksBy([this](const peer::v1::LookQuestion& question, auto reply) {
    if (question.about_case() == peer::v1::LookQuestion::ABOUT_NOT_SET && redis_ != nullptr) {
      return redis_->AwaitRelayed([reply = std::move(reply)] { reply({}); });
    }
    frontend::admin::AnswerLook(services_, overview_, question, std::move(reply));
  });
  if (redis_ != nullptr) cluster_->AnnounceRelayBy([this] { return redis_->relay_state(); });
  const bool has_redis_port = redis_ != nullptr && !redis_->address().is_unix;
  if (const Status status =
          cluster_->Join(endpoint, has_redis_port ? redis_->address().ToString() : "",
                         stores_.catalog(), services_.endpoints, shared_.closed);
      !status.ok()) {
    return status;
  }
  stores_.CountCopies([this] { return cluster_->copies_stats(); });
  if (cluster_->logs_here() != nullptr) services_.logs = cluster_->logs_here();
  services_.peers = [this] { return cluster_->view()->peers; };
  services_.copies = [this] { return cluster_->view()->copies; };
  services_.own_problem = [this] {
    const auto view = cluster_->view();
    if (!view->file_problem.empty()) return view->file_problem;
    return view->own_clock_problem.empty() ? view->region_problem : view->own_clock_problem;
  };
  services_.forming = [this] {
    const auto view = cluster_->view();
    return view->forming ? view->file_problem : "";
  };
  services_.ask_node = [this](const std::string& node_id, const peer::v1::LookQuestion& question,
                              auto done) { cluster_->Look(node_id, question, std::move(done)); };
  if (cluster_->shares_settings()) {
    services_.set_topic = [this](const v1::SetTopicRequest& request, auto done) {
      cluster_->SetTopic(request, std::move(done));
    };
    services_.replay_is_spreading = [this](FilterView topics) {
      return cluster_->ReplayIsSpreading(topics);
    };
    services_.change_nodes = [this](const v1::ChangeNodesRequest& request, auto done) {
      cluster_->ChangeNodes(request, std::move(done));
    };
    services_.unreplicated_nodes = [this] { return cluster_->UnreplicatedNodes(); };
    services_.pinned_replicas = [this] { return cluster_->PinnedReplicas(/*only_fewer=*/false); };
    services_.recover_topics = [this](const v1::RecoverTopicsRequest& request, auto done) {
      cluster_->RecoverTopics(request, std::move(done));
    };
  }
  services_.peer_address =
      config_.advertise.peer.empty() ? cluster_->address().ToString() : config_.advertise.peer;
  if (redis_ != nullptr) {
    redis_->AskClusterBy(
        [this](std::function<void()> done) { return cluster_->AskCounts(std::move(done)); },
        [this](std::function<void()> done) { return cluster_->AskArrival(std::move(done)); });
  }
  return Status();
}

void Application::FillServices() {
  for (const auto& reactor : reactors_) {
    shared_.brokers.push_back(&reactor->broker());
    shared_.reactors.push_back(&reactor->reactor());
  }
  shared_.log_traces = config_.log.traces;
  shared_.request_bytes_max = config_.limits.frame_bytes;
  services_.brokers = shared_.brokers;
  services_.node_id = config_.node.id;
  services_.cluster_id = config_.cluster.id;
  services_.region = config_.node.region;
  services_.zone = config_.node.zone;
  services_.heartbeat = config_.session.heartbeat;
  services_.hello_timeout = config_.session.hello_timeout;
  services_.frame_bytes_max = config_.limits.frame_bytes;
  services_.drain_window = config_.session.drain_window;
  services_.set_drained = [this](bool drained) { return SetDrained(drained); };
  services_.clock = &clock_;
  services_.started_at = clock_.Now();
  services_.readiness = [this] { return Readiness(); };
  services_.warnings = [this] {
    std::vector<std::string> warnings = warnings_.All();
    std::string pinned = cluster_ == nullptr ? "" : cluster_->PinnedReplicas(/*only_fewer=*/true);
    if (!pinned.empty()) warnings.push_back(std::move(pinned));
    return warnings;
  };
  services_.count = [this](v1::NodeStatus& status) {
    meter_.Count(node_, Connections(), status);
    memory_report_.Fill(status);
    if (web_ != nullptr) status.set_websockets(web_->websockets());
    if (cluster_ != nullptr) status.set_replicas_problem(cluster_->view()->replicas_problem);
  };
  services_.history = &meter_.history();
  services_.settings = [this] { return settings_.All(); };
  services_.store = [this] { return stores_.Totals(); };
  services_.measure_disk = [this](auto done) { stores_.MeasureDisk(std::move(done)); };
  services_.topics = &stores_.catalog();
  const auto led_stores = [this] {
    std::vector<frontend::admin::UnservedLogs::Store> stores;
    for (uint32_t shard = 1; cluster_ != nullptr && shard <= replicas::ShardMap::kGroups; ++shard) {
      const auto factor = static_cast<uint32_t>(replicas::ShardMap::ReplicasOf(shard));
      if (auto led = cluster_->LedLog(shard)) stores.push_back({std::move(led), factor});
    }
    return stores;
  };
  services_.unserved = &unserved_.emplace(config_.node.id, stores_.catalog(), led_stores, clock_);
  services_.logs = &stores_.catalog();
  services_.overview = &overview_;
  services_.cluster_overview = &cluster_overview_;
  services_.backups.run = stores_.backups();
  services_.backups.make = [this, node = config_.node](const v1::BackupRequest& request) {
    const auto post = [this](auto work) { reactors_.front()->reactor().Post(std::move(work)); };
    return MakeBackup({node, stores_, cluster_.get(), post}, request);
  };
}

void Application::FillMetrics() {
  AddNodeMetrics(metrics_, meter_, node_, *grpc_server_);
  memory_report_.AddMetrics(metrics_);
  AddStoreMetrics(metrics_, stores_);
  groups::AddGroupMetrics(metrics_, *groups_);
  metrics_.AddCounter("belfry_daemon_log_lines_dropped_total",
                      "Log lines dropped because stderr did not accept them: its reader stalled or "
                      "its disk is full.",
                      [this] { return static_cast<double>(log_.dropped()); });
  logins_.AddMetrics(metrics_);
  warnings_.AddMetrics(metrics_);
  if (cluster_ != nullptr) {
    peers::AddClusterMetrics(metrics_, *cluster_);
    metrics_.AddGauge(
        "belfry_cluster_settings_known",
        "1 if the node knows which topics have replay; 0: it reports UNKNOWN for live messages.",
        [this] { return node_.IsInformed(clock_) ? 1.0 : 0.0; });
  }
  for (const auto& listener : listeners_) listener->AddMetrics(metrics_);
  metrics_.AddCounter(
      "belfry_daemon_reloads_refused_total",
      "Configuration reloads that failed and left the previous configuration in effect.",
      [this] { return static_cast<double>(reloads_refused_.load()); });
  metrics_.AddGauge("belfry_daemon_ready", "1 if the node is ready for clients, otherwise 0.",
                    [this] { return Readiness().ready ? 1.0 : 0.0; });
}

frontend::http::HttpServer::Pages Application::Pages() {
  frontend::http::HttpServer::Pages pages;
  pages.healthy = [this] { return reactors_turn_.load(); };
  pages.readiness = [this] {
    observability::Readiness readiness = Readiness();
    std::ranges::move(warnings_.OfCertificates(), std::back_inserter(readiness.reasons));
    return readiness;
  };
  using frontend::admin::Permission;
  using frontend::http::Caller;
  pages.metrics = [this](const Caller& caller) {
    Permission permission(caller);
    return metrics_.Render([&permission](const observability::MetricLabels& labels) {
      return std::all_of(labels.begin(), labels.end(), [&permission](const auto& label) {
        return label.first != "group" || permission.SeesTopic(GroupStateTopic(label.second));
      });
    });
  };
  pages.status = [this](bool cluster, const Caller& caller) {
    v1::Overview overview = (cluster ? cluster_overview_ : overview_).Look();
    Permission(caller).LeaveOutHidden(overview);
    return frontend::admin::MessageJson(overview);
  };
  pages.topic = [this](const std::string& name, const Caller& caller) -> StatusOr<std::string> {
    const Status permitted = Permission(caller).Ask(Right::kOperate, {FilterKind::kLiteral, name});
    if (!permitted.ok()) return permitted;
    auto topic = frontend::admin::AwaitTopic(services_, name);
    if (topic.ok()) Permission(caller).LeaveOutHidden(*topic);
    return JsonOf(topic);
  };
  pages.session = [this](const std::string& id, const Caller& caller) -> StatusOr<std::string> {
    const auto session = frontend::admin::AwaitSession(services_, id);
    if (session.ok() && !Permission(caller).Sees(*session)) return frontend::admin::NoSession(id);
    return JsonOf(session);
  };
  return pages;
}

Status Application::StartHttp() {
  if (config_.listen.http.empty() && config_.listen.metrics.empty()) return Status();
  FillMetrics();
  if (!config_.listen.metrics.empty()) {
    metrics_listener_ = std::make_unique<MetricsListener>(config_);
    const Status status = metrics_listener_->Listen(
        auth::ClientTlsFiles(config_), Pages(),
        [this](const std::string& address, const std::string& why) {
          metrics_tls_failures_.Warn("TLS handshake with a client of listen.metrics failed",
                                     {{"address", address}, {"why", why}});
        });
    if (!status.ok()) return status;
  }
  if (config_.listen.http.empty()) return Status();
  const auto address = config::ParseAddress(config_.listen.http);
  if (!address.ok()) return address.status();
  frontend::http::HttpServerSettings settings;
  settings.loopback = config::IsLoopback(*address);
  settings.log_in = [this](const std::string& header) { return logins_.Await(header); };
  settings.origins = config::ValidOrigins(config_.console.origins);
  settings.body_bytes_max = frontend::console::ConsoleApi::kRequestBytesMax;
  // A table of its own, so that the console cannot use up the limits of the command's calls.
  rpc::ServiceTable methods;
  frontend::grpc::AddServices(methods, services_);
  console_ = std::make_unique<frontend::console::ConsoleApi>(
      std::move(methods), shared_.reactors, log_, config_.console.allow_anonymous);
  frontend::http::HttpServer::Pages pages = Pages();
  pages.files = frontend::console::kPageFiles;
  pages.api = std::bind_front(&frontend::console::ConsoleApi::Answer, console_.get());
  http_server_ = std::make_unique<frontend::http::HttpServer>(std::move(pages), settings);
  return config::OfListener("http", http_server_->Start(config_.listen.http));
}

uint64_t Application::Connections() const {
  uint64_t connections = grpc_server_->connections();
  for (const auto& listener : listeners_) connections += listener->connections();
  return connections;
}

observability::Readiness Application::Readiness() const {
  switch (phase_.load()) {
    case Phase::kStarting:
      if (shared_.closed == ErrorCode::kNone) return {false, {"starting"}};
      return {false, {fmt::format("joining the cluster: {}", cluster_->view()->waiting_for)}};
    case Phase::kReady:
      if (shared_.closed == ErrorCode::kNodeDrained) {
        return {
            false,
            {fmt::format(
                "an operator has drained the node; belfry node undrain {} returns it to service",
                services_.node_id)}};
      }
      if (node_.memory.level() < core::MemoryLevel::kRefuseSubscribers) {
        std::vector<std::string> reasons = stores_.Reasons();
        if (cluster_ != nullptr) cluster_->AddProblems(reasons);
        if (auto problem = connection_limits_.Problem()) reasons.push_back(*std::move(problem));
        for (const auto& listener : listeners_) listener->AddProblems(reasons);
        // A rolling update must stop at a node that cannot serve its single-replica topics.
        const bool lacks_store = cluster_ != nullptr && cluster_->shares_settings() &&
                                 stores_.lacks_disk() &&
                                 std::ranges::count(cluster_->homes(), config_.node.id) != 0;
        return {true, std::move(reasons),
                lacks_store || (cluster_ != nullptr && cluster_->lacks_copies()),
                lacks_store || CatchesUp()};
      }
      return {false,
              {fmt::format("memory: {} MiB of limits.memory = {} MiB are in use, so new sessions "
                           "are refused; raise the limit or add a node",
                           node_.memory.used() >> 20, node_.memory.limit() >> 20)}};
    case Phase::kDraining:
      return {false, {"draining: shutdown requested"}};
  }
  return {};
}

bool Application::CatchesUp() const {
  return cluster_ != nullptr && !cluster_->view()->caught_up;
}

Status Application::Run() {
  // Once a second, or as often as systemd wants to hear from us.
  const Duration period = std::min(kSecond, WatchdogInterval().value_or(kSecond));
  Instant next_look = clock_.Now() + period;
  const Instant systemd_until = clock_.Now() + kCatchUpPatience;
  for (;;) {
    if (phase_ == Phase::kReady && !systemd_knows_ready_) {
      // An upgrade of one node after the other goes on to the next one then.
      if (!CatchesUp() || clock_.Now() >= systemd_until) TellSystemdReady();
    }
    Duration wait = std::max(Duration(0), next_look - clock_.Now());
    if (!systemd_knows_ready_) wait = std::min(wait, kDrainLook);
    const std::optional<Signals::Event> event = Signals::Wait(wait);
    if (phase_ == Phase::kStarting && shared_.closed != ErrorCode::kNodeJoining) {
      TellReady();
    }
    if (event == Signals::Event::kStop || !stores_.fatal_error().ok()) break;
    if (event == Signals::Event::kReload) Reload();
    if (clock_.Now() >= next_look) {
      // From now, not from when it was due: after a pause there is nothing to catch up with.
      next_look = clock_.Now() + period;
      LookAround();
    }
  }
  NotifySystemd("STOPPING=1");
  Drain();
  log_.Info("stopped");
  return stores_.fatal_error();
}

void Application::LookAround() {
  node_.wall_history.Look(clock_);
  for (const std::string& table : certificates_.Check(clock_.Now())) {
    warnings_.TakeRenewed(config_, table);
  }
  warnings_.LogNews(log_);
  memory_watch_.OnTopics(stores_.MemoryStats().topics + stores_.DiskStats().topics +
                         stores_.CopiesStats().topics);
  meter_.Observe(node_.memory.used());
  stores_.LookAround([this](bool is_open) { data_dir_.CheckStore(is_open); });
  for (const std::string& host : reactor::NarrowPaths::OfProcess().TakeNews()) {
    narrow_paths_.Warn("sending small packets to a host",
                       {{"host", host}, {"why", reactor::kLargePacketsLost}});
  }
  reactors_turn_ = watchdog_.AllTurned();
  if (reactors_turn_) NotifySystemd("WATCHDOG=1");
  if (phase_ == Phase::kStarting) TellJoining();
  if (phase_ == Phase::kReady && !systemd_knows_ready_) {
    NotifySystemd(kMoreTime);
    NotifySystemdStatus("ready; catching up on missed messages from other nodes");
  } else if (phase_ == Phase::kReady) {
    TellStatus();
  }
  for (const auto& listener : listeners_) listener->LookAround();
  if (cluster_ == nullptr || !cluster_->shares_settings()) return;
  std::vector<config::TopicRule> topics = cluster_->topics();
  if (topics == config_.topics) return;
  config_.topics = std::move(topics);
  settings_.Set(config_);
}

void Application::Reload() {
  NotifySystemd("RELOADING=1");
  const auto askers = std::make_shared<ReloadAskers>();
  reload_socket_.TakeAskers(*askers);
  const auto loaded =
      config::Load(command_line_.config_path, command_line_.sets, command_line_.surroundings);
  config::Config running = config_;
  running.topics = loaded_topics_;
  const StatusOr<config::ReloadPlan> plan =
      loaded.ok() ? config::PlanReload(running, *loaded) : loaded.status();
  Status status = plan.status();
  if (status.ok()) {
    status = config::CheckGuardsInForce(running, *plan,
                                        logins_.authenticator().WouldAdmitAnonymous(plan->config));
  }
  // Nothing changes before all is read and judged. The topics come last: they are judged and taken
  // over in one.
  std::vector<std::function<void()>> take_over;
  const auto prepare = [&](StatusOr<std::function<void()>> part) {
    if (part.ok()) take_over.push_back(*std::move(part));
    status = part.status();
  };
  if (status.ok() && cluster_ != nullptr) prepare(cluster_->PrepareReload(plan->config));
  if (status.ok()) prepare(logins_.authenticator().Prepare(plan->config));
  if (status.ok()) prepare(tls_.Prepare(auth::ClientTlsFiles(plan->config)));
  for (const auto& listener : listeners_) {
    if (status.ok()) prepare(listener->PrepareReload(plan->config));
  }
  if (status.ok() && metrics_listener_ != nullptr) {
    prepare(metrics_listener_->PrepareReload(auth::ClientTlsFiles(plan->config)));
  }
  // In a cluster they hold when all nodes have them.
  const bool shares_topics = cluster_ != nullptr && cluster_->shares_settings();
  if (status.ok() && !shares_topics) status = stores_.Reload(plan->config.topics);
  if (!status.ok()) {
    reloads_refused_.fetch_add(1);
    constexpr std::string_view kRefused =
        "reload failed, the previous configuration stays in effect";
    log_.Error(kRefused, {{"why", MessageOf(status)}});
    askers->SetAnswer(false, fmt::format("{}: {}", kRefused, MessageOf(status)));
  } else {
    const std::string needs_restart = Joined(plan->kept);
    std::string answer = "reloaded";
    if (shares_topics && plan->config.topics != loaded_topics_) {
      constexpr std::string_view kWait =
          "[[topics]] changes take effect once every node in the cluster has them";
      answer += fmt::format("; {}", kWait);
      log_.Info(kWait);
    }
    if (!needs_restart.empty()) answer += fmt::format("; needs a restart: {}", needs_restart);
    warnings_.Take(plan->config, command_line_);
    for (const std::string& warning : warnings_.OfTls()) answer += "\nwarning: " + warning;
    askers->SetAnswer(true, answer);
    config_ = plan->config;
    loaded_topics_ = config_.topics;
    for (const auto& take : take_over) take();
    if (shares_topics) config_.topics = cluster_->topics();
    settings_.Set(config_);
    log_.SetLevel(config_.log.level);
    shared_.log_traces = config_.log.traces;
    for (const auto& reactor : reactors_) {
      reactor->reactor().Post(
          [this, &reactor = *reactor, askers, bounds = LaneBoundsOf(config_.slow)] {
            reactor.SetLaneBounds(bounds);
            for (const auto& listener : listeners_)
              listener->OnReloaded(reactor.reactor().index());
          });
    }
    warnings_.LogNews(log_);
    log_.Info("reloaded", {{"changed", Joined(plan->changed)},
                           {"needs_restart", needs_restart},
                           {"certificates", tls_.on() ? "read again" : "none"}});
  }
  if (systemd_knows_ready_) NotifySystemd("READY=1");
}

// Those who did not leave are told why they go, and have a moment to hear it.
void Application::EndSessions() {
  for (const auto& reactor : reactors_) {
    reactor->reactor().Post(
        [&broker = reactor->broker()] { broker.EndAllSessions(ErrorCode::kShuttingDown); });
  }
  for (int look = 0; look < kEndLooksMax && Connections() != 0; ++look) {
    Signals::Wait(kDrainLook);
  }
}

bool Application::SetDrained(bool drained) {
  if (phase_ == Phase::kDraining) return false;
  ErrorCode before = drained ? ErrorCode::kNone : ErrorCode::kNodeDrained;
  const ErrorCode after = drained ? ErrorCode::kNodeDrained : ErrorCode::kNone;
  // Asked for again, it is so already.
  if (!shared_.closed.compare_exchange_strong(before, after)) return before == after;
  log_.Info(drained ? "drained by an operator: asking clients to disconnect" : "back in service");
  if (cluster_ != nullptr) cluster_->AnnounceDrain();
  // Before the streams end, so that a client behind a load balancer dials again for its next call.
  if (drained) grpc_server_->RetireConnections();
  for (const auto& reactor : reactors_) {
    reactor->reactor().Post([this, &broker = reactor->broker()] {
      // As it is by now: it may have been drained and taken back in one moment.
      if (shared_.closed == ErrorCode::kNodeDrained) {
        broker.GoAway(ErrorCode::kNodeDrained, services_.drain_window / 2);
      } else if (phase_ != Phase::kDraining) {
        broker.Stay();
      }
    });
  }
  for (const auto& listener : listeners_) {
    if (drained) listener->GoAway(services_.drain_window / 2);
  }
  return true;
}

void Application::Drain() {
  phase_ = Phase::kDraining;
  // Clients that cannot return to a node which stops are not gone.
  stores_.holders().Stop();
  reload_socket_.Close();
  if (console_ != nullptr) console_->RefuseActions();
  NotifySystemdStatus("draining: asking sessions to disconnect");
  const Duration window = config_.session.drain_window;
  log_.Info("draining", {{"sessions", meter_.Sum(&BrokerCounters::sessions)}});
  if (cluster_ != nullptr) cluster_->TurnClientsAway();
  const Instant end = clock_.Now() + window;
  // If another node stops at the same time, its clients may be on their way here.
  const Instant arrivals_end = std::min(end, clock_.Now() + kArrivalTime);
  bool is_asked_twice = false;
  while (!is_asked_twice && node_.moves.standbys != 0 && clock_.Now() < arrivals_end) {
    is_asked_twice = Signals::Wait(kDrainLook) == Signals::Event::kStop;
  }
  grpc_server_->PauseAccepting();
  for (const auto& reactor : reactors_) {
    reactor->reactor().Post([&broker = reactor->broker(), window] {
      // Clients are asked to go within the first half, so that the rest is time to go in.
      broker.GoAway(ErrorCode::kShuttingDown, window / 2);
    });
  }
  grpc_server_->Drain();
  for (const auto& listener : listeners_) listener->Drain(window / 2);
  const auto hand_over = [this] {
    return std::ranges::all_of(listeners_, [](const auto& one) { return one->HandOver(); });
  };
  while (!is_asked_twice && clock_.Now() < end && (!hand_over() || Connections() != 0 || node_.moves.outgoing != 0)) {
    // Asked twice to stop: whoever asks has waited enough.
    is_asked_twice = Signals::Wait(kDrainLook) == Signals::Event::kStop;
  }
  groups_->Pause();
  // Consumer groups move with their shards.
  if (cluster_ != nullptr)
    AwaitWhileLeaving([this] { return !cluster_->leads_any() && !cluster_->gives_logs(); });
  groups_->Stop();
  EndSessions();
  for (const auto& listener : listeners_) listener->Stop();
  LeaveCluster();
  grpc_server_->Stop();
}

void Application::AwaitWhileLeaving(const std::function<bool()>& done) {
  const Instant end = clock_.Now() + kLeaveTime;
  while (!is_hurried_ && clock_.Now() < end && !done()) {
    is_hurried_ = Signals::Wait(kDrainLook) == Signals::Event::kStop;
  }
}

// Peers get what waits for them, and a Goodbye, so that nobody there misses anything.
void Application::LeaveCluster() {
  if (cluster_ == nullptr) return;
  cluster_->HoldLogs();
  AwaitReactors();
  AwaitWhileLeaving([&] { return stores_.idle(); });
  cluster_->Leave();
  AwaitWhileLeaving([&] { return cluster_->left(); });
}

}  // namespace belfry::daemon
