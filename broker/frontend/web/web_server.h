// SPDX-License-Identifier: Apache-2.0
//
// The HTTP listener for applications (listen.web). The pages for operators are in frontend/http.
//
// Lifecycle: construct with a context that outlives it, Listen() (before the reactors
// start), Drain() when the node leaves, Stop() before they stop, destroy. Threads: Drain, GoAway,
// Stop and the counters are Thread-safe. Fails: Listen names the address and the cause.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "broker/frontend/web/event_format.h"
#include "broker/frontend/web/web_context.h"
#include "net/http/connection_context.h"
#include "net/stream/server.h"

namespace belfry::frontend::web {

class WebServer final : private stream::Server::Service {
 public:
  // Overwrites `options.full` and `options.has_reserve`.
  WebServer(stream::Server::Options options, const WebContext& context);
  ~WebServer() { Stop(); }

  Status Listen() { return server_.Listen(); }
  const reactor::HostPort& local_address() const { return server_.local_address(); }
  void Drain(Duration window) { server_.Drain(window); }
  void GoAway(Duration window) { server_.GoAway(window); }
  void Stop() { server_.Stop(); }
  bool RefusesLongLived(const std::string& address) { return server_.RefusesLongLived(address); }
  const reactor::Acceptor::Counters& accept_counters() const { return server_.accept_counters(); }
  const rpc::ConnectionCounters& http2_counters() const { return http2_counters_; }

 private:
  std::unique_ptr<stream::Talk> Open(stream::Connection& connection, size_t reactor) override;
  // Always true, so that a closed node can answer each request with the reason.
  bool open() const override { return true; }
  void OnTlsFailure(const stream::Connection& connection, size_t reactor,
                    const std::string& why) override;

  observability::RepeatedWarning tls_failures_;
  const rpc::ConnectionLimits http2_limits_;
  rpc::ConnectionCounters http2_counters_;
  const rpc::Http2Callbacks http2_callbacks_{http2_limits_};
  // Stays empty, because these requests are not gRPC calls.
  const rpc::ServiceTable no_methods_;
  // One of each per reactor.
  std::deque<SharedEventLines> shared_lines_;
  std::vector<belfry::http::ConnectionContext> connection_contexts_;
  stream::Server server_;
};

}  // namespace belfry::frontend::web
