// SPDX-License-Identifier: Apache-2.0
//
// The server of net/http on threads of its own, because probes must be answered while the broker's
// reactors hang. A connection carries one request. A client that says nothing, trickles its request
// or does not read costs a descriptor and some memory, and delays nobody:
//
//     http     accept, read ──whole request──▶ http-pages: answer ──▶ http: write, close
//
// Lifecycle: Listen once; destruction closes all connections and joins. Threads: Confined to the
// owner. Fails: Listen names the address and the reason.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/clock.h"
#include "common/status.h"
#include "common/workers.h"
#include "net/http/handler.h"
#include "net/stream/server.h"

namespace belfry::frontend::http {

class HttpListener final : private stream::Server::Service {
 public:
  struct Options {
    // That answer: a scrape, a probe and two people. No client holds one.
    size_t threads = 4;
    // One more takes the place of the oldest one that waits for its client.
    size_t connections_max = 256;
    // For a client to send its request, and again to take the response.
    Duration patience = std::chrono::seconds(10);
    size_t body_bytes_max = size_t{16} << 10;
    // The settings in force, which a reload may change. None: plain HTTP.
    std::function<std::shared_ptr<SSL_CTX>()> tls_context{};
    std::function<void(const std::string& address, const std::string& why)> on_tls_failure{};
  };
  struct Reply {
    belfry::http::Response response{};
    // If set, its handler responds instead, on the listener's reactor, with the headers of `head`.
    std::function<std::unique_ptr<belfry::http::Handler>(
        stream::Connection&, belfry::http::Responder&, belfry::http::Response head)>
        make_handler{};
  };
  // Thread-safe.
  class Site {
   public:
    virtual Reply Answer(const belfry::http::Request& request) const = 0;
    // It is answered at once, so that it does not queue behind pages that take a while.
    virtual bool IsProbe(const belfry::http::Request& request) const = 0;

   protected:
    ~Site() = default;
  };

  HttpListener(const std::string& address, const Options& options, const Site& site);
  ~HttpListener();

  Status Listen() { return server_.Listen(); }
  // Closes all connections. The reactor runs until destruction.
  void Stop() { server_.Stop(); }
  uint16_t port() const { return server_.local_address().port; }

 private:
  class Exchange;
  class Exchanges;

  std::unique_ptr<stream::Talk> Open(stream::Connection& connection, size_t reactor) override;
  bool open() const override { return true; }
  void OnTlsFailure(const stream::Connection& connection, size_t reactor,
                    const std::string& why) override;

  const Options options_;
  const Site& site_;
  const SystemClock clock_{};
  reactor::Reactor reactor_{0, clock_};
  stream::Server server_;
  store::Workers workers_;
};

}  // namespace belfry::frontend::http
