// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/metrics_listener.h"

#include <utility>

#include "broker/auth/secret_file.h"
#include "broker/config/address.h"
#include "broker/config/origin.h"
#include "broker/daemon/listener.h"

namespace belfry::daemon {
namespace {

// Prometheus shows its token, and probes have nothing to show.
rpc::TlsFiles WithoutClientCa(rpc::TlsFiles files) {
  files.client_ca.clear();
  return files;
}

}  // namespace

StatusOr<auth::PasswordFile> MetricsListener::ReadToken() const {
  const auto token =
      auth::ReadSecret("security.metrics_token_file", config_.security.metrics_token_file);
  if (!token.ok()) return token.status();
  return auth::PasswordFile::Of(*token);
}

Status MetricsListener::Listen(const rpc::TlsFiles& files, frontend::http::HttpServer::Pages pages,
                               OnTlsFailure on_tls_failure) {
  frontend::http::HttpServerSettings settings;
  settings.metrics_only = true;
  const auto address = config::ParseAddress(config_.listen.metrics);
  settings.loopback = address.ok() && config::IsLoopback(*address);
  settings.origins = config::ValidOrigins(config_.console.origins);
  if (!config_.security.metrics_token_file.empty()) {
    const auto token = ReadToken();
    if (!token.ok()) return token.status();
    token_.emplace(*token);
    settings.is_token = [this](std::string_view word) { return token_->Is(word); };
  }
  if (!files.cert.empty()) {
    if (Status status = tls_.Open(WithoutClientCa(files)); !status.ok()) return status;
  }
  settings.tls_context = tls_.Source();
  settings.on_tls_failure = std::move(on_tls_failure);
  server_ = std::make_unique<frontend::http::HttpServer>(std::move(pages), std::move(settings));
  return config::OfListener("metrics", server_->Start(config_.listen.metrics));
}

StatusOr<std::function<void()>> MetricsListener::PrepareReload(const rpc::TlsFiles& files) {
  auto take_tls = tls_.Prepare(WithoutClientCa(files));
  if (!take_tls.ok() || !token_) return take_tls;
  const auto token = ReadToken();
  if (!token.ok()) return token.status();
  return [this, token = *token, take_tls = *std::move(take_tls)] {
    take_tls();
    token_->Set(token);
  };
}

}  // namespace belfry::daemon
