// SPDX-License-Identifier: Apache-2.0
//
// The process: every object in construction order, which is the order of dependence. Read this list
// from the top and you know what runs.
//
// Lifecycle: construct, Start() (fails with one clear line), Run() until a signal asks to stop,
// destroy. Threads: Confined to the main thread, which waits for signals, feeds the watchdog and
// reloads.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/core/commit_dispatcher.h"
#include "broker/core/node/node.h"
#include "broker/daemon/certificate_renewal.h"
#include "broker/daemon/command_line.h"
#include "broker/daemon/config_warnings.h"
#include "broker/daemon/connection_limit_watch.h"
#include "broker/daemon/data_dir_guard.h"
#include "broker/daemon/logins.h"
#include "broker/daemon/memory_report.h"
#include "broker/daemon/memory_watch.h"
#include "broker/daemon/metrics_listener.h"
#include "broker/daemon/node_meter.h"
#include "broker/daemon/redis_listener.h"
#include "broker/daemon/reload_socket.h"
#include "broker/daemon/settings_in_force.h"
#include "broker/daemon/store_host.h"
#include "broker/daemon/watchdog.h"
#include "broker/daemon/web_listener.h"
#include "broker/frontend/admin/overview_board.h"
#include "broker/frontend/admin/unserved_logs.h"
#include "broker/frontend/console/console_api.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/frontend/http/http_server.h"
#include "broker/groups/group_host.h"
#include "broker/observability/logging.h"
#include "broker/observability/metrics.h"
#include "broker/observability/readiness.h"
#include "broker/observability/repeated_warning.h"
#include "broker/peers/cluster_host.h"
#include "broker/reactors/broker_reactor.h"
#include "broker/reactors/dispatch_destination.h"
#include "common/clock.h"
#include "net/rpc/server.h"
#include "net/rpc/service_table.h"

namespace belfry::daemon {

class Application {
 public:
  Application(CommandLine command_line, config::Config config);
  ~Application();

  Status Start();
  // Fails if a store that was offline turns out to be unusable.
  Status Run();

 private:
  enum class Phase { kStarting, kReady, kDraining };

  reactor::Acceptor::Options AcceptOptions();
  Status StartGrpc(const reactor::Acceptor::Options& accept);
  groups::GroupTopicRules::Sources SourcesOfOwnTopics();
  frontend::pusher::Service::Sources SourcesOfPusher();
  Status StartListeners(const reactor::Acceptor::Options& accept);
  void StartReactors();
  Status StartCluster();
  Status StartHttp();
  void WatchMemory();
  void WatchCertificates();
  void FillMetrics();
  frontend::http::HttpServer::Pages Pages();
  void TellJoining();
  void TellSystemdReady();
  void TellStatus();
  // It serves, and gets copies of topics from other nodes, for the first time since its start.
  bool CatchesUp() const;
  // Clients are served from now on.
  void TellReady();
  void FillServices();
  // Of clients, on all listeners.
  uint64_t Connections() const;
  // By an operator, on any thread: the node stays in its cluster, and its clients go to others.
  // False: it is still joining.
  bool SetDrained(bool drained);
  void Reload();
  void Drain();
  void EndSessions();
  void LeaveCluster();
  // Waits a few seconds at most, and not at all once another stop signal has ended such a wait.
  void AwaitWhileLeaving(const std::function<bool()>& done);
  // Nothing that was posted to a reactor before is still to run.
  void AwaitReactors();
  // Rates, and whether every reactor turns.
  void LookAround();
  observability::Readiness Readiness() const;

  const CommandLine command_line_;
  const std::vector<config::TopicRule> file_topics_;  // as at the start
  std::vector<config::TopicRule> loaded_topics_;      // as at the last reload
  // With the [[topics]] that hold; replaced by a reload, on the main thread.
  config::Config config_;
  SettingsInForce settings_;
  SystemClock clock_;
  observability::Log log_;
  DataDirGuard data_dir_{config_.node.data_dir, log_};
  ConfigWarnings warnings_{clock_};
  observability::RepeatedWarning tls_failures_;
  observability::RepeatedWarning narrow_paths_;
  // Apart, because a probe that speaks plain HTTP fails all the time.
  observability::RepeatedWarning metrics_tls_failures_;
  ConnectionLimitWatch connection_limits_;
  std::atomic<Phase> phase_{Phase::kStarting};
  std::atomic<uint64_t> reloads_refused_{0};
  ReloadSocket reload_socket_;
  bool reactors_started_ = false;
  bool systemd_knows_ready_ = false;
  // What TellStatus has last sent.
  std::string systemd_status_;
  std::atomic<bool> reactors_turn_{true};  // as of the last watchdog check

  auth::TlsReloader tls_;
  CertificateRenewal certificates_{log_};
  core::Node node_;
  std::vector<std::unique_ptr<reactors::BrokerReactor>> reactors_;
  core::CommitDispatcher dispatcher_;
  std::vector<std::unique_ptr<reactors::DispatchDestination>> dispatch_destinations_;
  Logins logins_;
  StoreHost stores_;
  NodeMeter meter_;
  MemoryReport memory_report_;
  MemoryWatch memory_watch_;
  Watchdog watchdog_;
  api::Context shared_{logins_.authenticator(), log_, clock_};
  frontend::grpc::ServiceContext services_{shared_};
  std::optional<frontend::admin::UnservedLogs> unserved_;
  frontend::admin::OverviewBoard overview_;
  frontend::admin::OverviewBoard cluster_overview_;
  std::unique_ptr<groups::GroupHost> groups_;
  bool is_hurried_ = false;
  rpc::ServiceTable methods_;
  rpc::ServiceTable full_methods_;  // where the node is full
  std::unique_ptr<rpc::Server> grpc_server_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  // Among them. Null: listen.redis, or listen.web, is empty.
  RedisListener* redis_ = nullptr;
  const WebListener* web_ = nullptr;
  std::unique_ptr<peers::ClusterHost> cluster_;  // none: listen.peer is empty, or refused
  observability::MetricsPage metrics_;
  std::unique_ptr<frontend::console::ConsoleApi> console_;   // none: listen.http is empty
  std::unique_ptr<frontend::http::HttpServer> http_server_;  // none: listen.http is empty
  std::unique_ptr<MetricsListener> metrics_listener_;        // none: listen.metrics is empty
};

}  // namespace belfry::daemon
