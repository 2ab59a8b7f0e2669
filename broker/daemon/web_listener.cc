// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/web_listener.h"

#include <atomic>
#include <utility>

#include "broker/auth/tls_files.h"
#include "broker/config/address.h"
#include "broker/config/origin.h"

namespace belfry::daemon {

WebListener::WebListener(const config::Config& config, bool is_dev, const api::Context& shared,
                         frontend::pusher::Service::Sources sources)
    : config_(config), is_dev_(is_dev), pusher_(shared, std::move(sources)), context_{shared} {
  context_.pusher = &pusher_;
}

WebListener::OtherRoutes WebListener::OtherRoutesOf(const config::Config& config) const {
  if (config.pusher.empty() || config.web_knows_clients()) return OtherRoutes::kOpen;
  if (!is_dev_) return OtherRoutes::kClosed;
  return config.security.insecure ? OtherRoutes::kOpen : OtherRoutes::kLocal;
}

Status WebListener::Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) {
  const auto take_apps = pusher_.Prepare(config_);
  if (!take_apps.ok()) return take_apps.status();
  (*take_apps)();
  if (!files.cert.empty() && !config_.web.behind_proxy) {
    if (Status status = tls_.Open(files); !status.ok()) return status;
  }
  context_.has_tls = tls_.on();
  context_.other_routes = OtherRoutesOf(config_);
  context_.origins = config::ValidOrigins(config_.web.origins);
  context_.behind_proxy = config_.web.behind_proxy;
  context_.refuses_browser = [this](const rpc::PeerInfo& peer) {
    return server_->RefusesLongLived(peer.address);
  };
  server_ = std::make_unique<frontend::web::WebServer>(
      stream::Server::Options{config_.listen.web, accept, tls_.Source()}, context_);
  return config::OfListener("web", server_->Listen());
}

StatusOr<std::function<void()>> WebListener::PrepareReload(const config::Config& next) {
  auto take_apps = pusher_.Prepare(next);
  if (!take_apps.ok()) return take_apps;
  auto take_tls = tls_.Prepare(auth::ClientTlsFiles(next));
  if (!take_tls.ok()) return take_tls;
  return [this, take_apps = *std::move(take_apps), take_tls = *std::move(take_tls),
          routes = OtherRoutesOf(next)] {
    // Streams that began while the routes were open would receive the events of the new app.
    if (routes != OtherRoutes::kOpen && context_.other_routes.exchange(routes) != routes) {
      server_->GoAway(Duration(0));
    }
    take_apps();
    take_tls();
    context_.other_routes = routes;
  };
}

void WebListener::AddMetrics(observability::MetricsPage& page) const {
  const auto read = [](const std::atomic<uint64_t>& value) {
    return [&value] { return static_cast<double>(value.load()); };
  };
  const reactor::Acceptor::Counters& accepts = server_->accept_counters();
  page.AddGauge("belfry_web_connections", "Open connections on listen.web.", read(accepts.open));
  page.AddCounter("belfry_web_connections_accepted_total", "Accepted connections on listen.web.",
                  read(accepts.accepted));
  page.AddCounter(
      "belfry_web_connections_refused_total",
      "Connections on listen.web closed on accept because a connection limit was reached.",
      read(accepts.refused));
  const rpc::ConnectionCounters& http2 = server_->http2_counters();
  page.AddCounter("belfry_web_floods_cut_total",
                  "Connections on listen.web closed by flood protection.", read(http2.floods_cut));
  page.AddCounter(
      "belfry_web_protocol_errors_total",
      "Connections on listen.web closed because of an HTTP/2 protocol error by the client.",
      read(http2.protocol_errors));
  pusher_.AddMetrics(page);
}

}  // namespace belfry::daemon
