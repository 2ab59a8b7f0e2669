// SPDX-License-Identifier: Apache-2.0
//
// listen.metrics: /metrics, /healthz and /readyz for Prometheus and probes on other machines, with
// the certificate of this node and a token of Prometheus.
//
// Lifecycle: Listen once; what the pages show outlives it. Threads: Confined to the main thread.
// Fails: Listen and PrepareReload name the key that is wrong.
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

  // `config` outlives it.
  explicit MetricsListener(const config::Config& config) : config_(config) {}

  // `files` of security.tls.
  Status Listen(const rpc::TlsFiles& files, frontend::http::HttpServer::Pages pages,
                OnTlsFailure on_tls_failure);
  uint16_t port() const { return server_->port(); }
  // As Listener's.
  StatusOr<std::function<void()>> PrepareReload(const rpc::TlsFiles& files);

 private:
  StatusOr<auth::PasswordFile> ReadToken() const;

  const config::Config& config_;
  auth::TlsReloader tls_{&rpc::LoadPlainServerTls};
  std::optional<auth::PasswordInForce> token_;  // none: everybody may look
  std::unique_ptr<frontend::http::HttpServer> server_;
};

}  // namespace belfry::daemon
