// SPDX-License-Identifier: Apache-2.0
//
// A listener for a protocol over a plain byte stream. It accepts on the first reactor, and assigns
// each connection to a reactor (placement.h).
//
// Lifecycle: construct with reactors that outlive it, Listen() (before the reactors start), Drain()
// when the node leaves, Stop() before they stop, destroy. Threads: Drain, GoAway and Stop are
// Thread-safe. Fails: Listen names the address and the cause.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "net/reactor/acceptor.h"
#include "net/rpc/tls_transport.h"
#include "net/stream/connection.h"

namespace belfry::stream {

class Server {
 public:
  struct Options {
    std::string address;
    reactor::Acceptor::Options accept{};
    // See rpc::ServerOptions.
    std::function<std::shared_ptr<SSL_CTX>()> tls_context{};
    // Sent to a client that is refused because a limit is reached. A TLS client gets nothing,
    // because it could not read plaintext.
    std::string full{};
    // Beyond this many connections on a reactor, the oldest one that waits for its client is
    // closed. Zero means no limit.
    size_t evicts_beyond = 0;
    // Reserves the last tenth of each connection limit for short requests; see RefusesLongLived.
    // While half of the reserve is used, its connections are soon closed if they wait for their
    // clients.
    bool has_reserve = false;
  };

  // The protocol that the listener serves.
  class Service {
   public:
    // Creates the Talk for a new connection. Runs on that connection's reactor.
    virtual std::unique_ptr<Talk> Open(Connection& connection, size_t reactor) = 0;
    // While this is false, new clients are disconnected at once. They retry here or on another
    // node.
    virtual bool open() const = 0;
    virtual void OnTlsFailure(const Connection& connection, size_t reactor,
                              const std::string& why) = 0;

   protected:
    ~Service() = default;
  };

  Server(Options options, const std::vector<reactor::Reactor*>& reactors, Service& service);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  Status Listen();
  const reactor::HostPort& local_address() const { return local_address_; }
  // Accepts no more connections, and asks clients to leave, spread over the window.
  void Drain(Duration window);
  // Asks clients to leave, spread over the window.
  void GoAway(Duration window);
  // Closes everything, and returns when it is closed.
  void Stop();

  // Called before a connection becomes a long-lived subscriber. Returns true, and counts and
  // reports the refusal, if the connection would occupy the reserve. Thread-safe.
  bool RefusesLongLived(const std::string& peer_address);

  // Visits the Talk of each connection of one reactor. Must be called on that reactor.
  void ForEach(size_t reactor, const std::function<void(Talk&)>& visit);

  const reactor::Acceptor::Counters& accept_counters() const { return accept_counters_; }

 private:
  class ReactorConnections;

  // Returns a limit that has less than 1 / `share` of its capacity free, if there is one.
  std::optional<reactor::Acceptor::Full> NearlyFull(std::string_view peer_address,
                                                    size_t share) const;
  bool UsesTls(std::string_view peer_address) const;
  void OnAccept(int fd, std::string peer_address);
  void Adopt(ReactorConnections& host, int fd, std::string peer_address);
  void Leave(ReactorConnections& host, const std::string& peer_address);

  const Options options_;
  Service& service_;
  reactor::Acceptor::Counters accept_counters_;
  reactor::HostPort local_address_;
  std::vector<std::unique_ptr<ReactorConnections>> per_reactor_;
  std::unique_ptr<reactor::Acceptor> acceptor_;  // touched on the first reactor only
  std::atomic<bool> stopped_{false};
};

}  // namespace belfry::stream
