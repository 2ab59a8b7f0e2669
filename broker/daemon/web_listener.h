// SPDX-License-Identifier: Apache-2.0
//
// The HTTP listener for applications (listen.web), with its certificates, its allowed origins and
// the apps of [[pusher]].
//
// Threads: see Listener.
#pragma once

#include <functional>
#include <memory>

#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/daemon/listener.h"
#include "broker/frontend/pusher/service.h"
#include "broker/frontend/web/web_server.h"

namespace belfry::daemon {

class WebListener final : public Listener {
 public:
  // `config` and `shared` must outlive the listener. `is_dev`: the node runs with --dev.
  WebListener(const config::Config& config, bool is_dev, const api::Context& shared,
              frontend::pusher::Service::Sources sources);

  Status Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) override;
  const reactor::HostPort& address() const override { return server_->local_address(); }
  StatusOr<std::function<void()>> PrepareReload(const config::Config& next) override;
  std::vector<auth::TlsReloader*> tls() override { return {&tls_}; }
  void LookAround() override { pusher_.LookAround(); }
  void GoAway(Duration window) override { server_->GoAway(window); }
  void Drain(Duration window) override { server_->Drain(window); }
  void Stop() override {
    if (server_ != nullptr) server_->Stop();
    pusher_.Stop();
  }
  uint64_t connections() const override { return server_->accept_counters().open; }
  uint64_t websockets() const { return pusher_.sockets(); }
  void AddProblems(std::vector<std::string>& problems) const override {
    pusher_.AddProblems(problems);
  }
  void AddMetrics(observability::MetricsPage& page) const override;

 private:
  using OtherRoutes = frontend::web::WebContext::OtherRoutes;

  OtherRoutes OtherRoutesOf(const config::Config& config) const;

  const config::Config& config_;
  const bool is_dev_;
  auth::TlsReloader tls_{&rpc::LoadWebServerTls};
  frontend::pusher::Service pusher_;
  frontend::web::WebContext context_;
  std::unique_ptr<frontend::web::WebServer> server_;
};

}  // namespace belfry::daemon
