// SPDX-License-Identifier: Apache-2.0
//
// A gRPC server on one listening address: accepts on the first reactor, and gives each connection
// to a reactor (placement.h).
//
// Lifecycle: construct with reactors that outlive it, Listen() (before the reactors start, or on
// the first one), Drain() when the node leaves, Stop() before the reactors stop, destroy. Threads:
// Drain, Stop, PauseAccepting and the counters are Thread-safe. Fails: Listen
// names the address and the cause.
#pragma once

#include <openssl/types.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "net/reactor/acceptor.h"
#include "net/reactor/host_port.h"
#include "net/reactor/reactor.h"
#include "net/rpc/connection_counters.h"
#include "net/rpc/connection_limits.h"
#include "net/rpc/service_table.h"
#include "common/status.h"

namespace belfry::rpc {

class ConnectionHost;

struct ServerOptions {
  std::string address = "127.0.0.1:7450";
  reactor::Acceptor::Options accept = {};
  // What connections with a spare place (accept.spare_places) are served. Each is asked to leave as
  // soon as it has made a call. Needed if there are such places; outlives the server.
  const ServiceTable* spare_table = nullptr;
  ConnectionLimits limits = {};
  // The TLS context for the next connection: a new one per generation of certificates. Empty:
  // plaintext, as a Unix socket always is. Called on any reactor's thread.
  std::function<std::shared_ptr<SSL_CTX>()> tls_context = {};
  // Why the server refuses a client in the TLS handshake, or that one the server. Called on any
  // reactor's thread.
  std::function<void(const std::string& peer_address, const std::string& why)> on_tls_failure = {};
};

class Server {
 public:
  // `table` must not change any more once Listen was called; it and the reactors outlive the
  // server.
  Server(ServerOptions options, std::vector<reactor::Reactor*> reactors, const ServiceTable& table);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  Status Listen();
  const reactor::HostPort& local_address() const { return local_address_; }

  // Stops accepting and tells every client, in two steps, to open no more calls here. Open calls go
  // on; a connection closes when its last one has ended.
  void Drain();
  // Like Drain, but goes on accepting. Thread-safe.
  void RetireConnections();
  // Closes everything, and returns when it is closed. Calls end with UNAVAILABLE.
  void Stop();

  // What connects from here on waits in the kernel's queue, until Drain or Stop refuses it.
  void PauseAccepting();

  uint64_t connections() const { return counters_.connections.load(std::memory_order_relaxed); }
  const ConnectionCounters& counters() const { return counters_; }
  // Of all reactors.
  uint64_t traffic(TrafficCounter counter) const;
  const reactor::Acceptor::Counters& accept_counters() const { return accept_counters_; }

 private:
  void OnAccept(int fd, std::string peer_address);
  void OnConnectionClosed(const std::string& peer_address);
  template <class Visit>
  void ForEachHost(const Visit& visit) const {
    for (const auto& host : hosts_) visit(*host);
    if (spare_host_ != nullptr) visit(*spare_host_);
  }

  const ServerOptions options_;
  // Of connections with a spare place: who holds one without a call keeps others out.
  const ConnectionLimits spare_limits_;
  const std::vector<reactor::Reactor*> reactors_;
  ConnectionCounters counters_;
  reactor::Acceptor::Counters accept_counters_;
  reactor::HostPort local_address_;
  std::vector<std::unique_ptr<ConnectionHost>> hosts_;  // one per reactor
  // Of spare places, on the first reactor. None: there are none.
  std::unique_ptr<ConnectionHost> spare_host_;
  std::unique_ptr<reactor::Acceptor> acceptor_;  // touched on the first reactor only
  std::atomic<bool> stopped_{false};
};

}  // namespace belfry::rpc
