// SPDX-License-Identifier: Apache-2.0
//
// The listener of listen.metrics. Serves /metrics, /healthz and /readyz to Prometheus and probes on
// other machines, with this node's certificate and an optional token for Prometheus.
//
// Lifecycle: Listen once; the sources of the pages outlive it. Threads: Confined to the main
// thread. Errors: Listen and PrepareReload name the configuration key that is wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "broker/auth/password_in_force.h"
#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/frontend/http/http_server.h"
#include "common/status.h"

namespace belfry::daemon {

class MetricsListener {
 public:
  using OnTlsFailure = decltype(frontend::http::HttpListener::Options::on_tls_failure);

  // `config` must outlive the listener.
  explicit MetricsListener(const config::Config& config) : config_(config) {}

  // `files` are the files of security.tls. Client certificates are not required.
  Status Listen(const rpc::TlsFiles& files, frontend::http::HttpServer::Pages pages,
                OnTlsFailure on_tls_failure);
  uint16_t port() const { return server_->port(); }
  // See Listener::PrepareReload.
  StatusOr<std::function<void()>> PrepareReload(const rpc::TlsFiles& files);
  auth::TlsReloader& tls() { return tls_; }

 private:
  StatusOr<auth::PasswordFile> ReadToken() const;

  const config::Config& config_;
  auth::TlsReloader tls_{&rpc::LoadPlainServerTls};
  std::optional<auth::PasswordInForce> token_;  // unset if no token is required
  std::unique_ptr<frontend::http::HttpServer> server_;
};

}  // namespace belfry::daemon
