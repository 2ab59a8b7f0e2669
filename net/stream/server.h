// SPDX-License-Identifier: Apache-2.0
//
// A listener for a protocol over a plain stream of bytes: accepts on the first reactor, and gives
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
    // As rpc::ServerOptions.
    std::function<std::shared_ptr<SSL_CTX>()> tls_context{};
    // Sent to a client that is refused because a limit is reached. Not with TLS: the client could
    // not read it.
    std::string full{};
    // With more connections on a reactor, the oldest one that waits for its client is closed. 0: no
    // limit.
    size_t evicts_beyond = 0;
    // The last tenth of each limit on connections is a reserve; see RefusesToStay. While half of it
    // is taken, a connection in it that waits for its client is soon closed.
    bool has_reserve = false;
  };

  // The protocol.
  class Service {
   public:
    // A connection of that reactor begins. On its thread.
    virtual std::unique_ptr<Talk> Open(Connection& connection, size_t reactor) = 0;
    // False: clients are disconnected at once. They reconnect, here or to another node.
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

  // Asked before a connection becomes one that stays open for a subscriber. True: that would take a
  // place of the reserve, and the refusal is counted and reported. Thread-safe.
  bool RefusesToStay(const std::string& peer_address);

  // On the thread of that reactor: what is said over its connections.
  void ForEach(size_t reactor, const std::function<void(Talk&)>& visit);

  const reactor::Acceptor::Counters& accept_counters() const { return accept_counters_; }

 private:
  class Hall;

  // The limit of which less than 1 / `share` is free, if any.
  std::optional<reactor::Acceptor::Full> NearlyFull(std::string_view peer_address,
                                                    size_t share) const;
  bool UsesTls(std::string_view peer_address) const;
  void OnAccept(int fd, std::string peer_address);
  void Adopt(Hall& hall, int fd, std::string peer_address);
  void Leave(Hall& hall, const std::string& peer_address);

  const Options options_;
  Service& service_;
  reactor::Acceptor::Counters accept_counters_;
  reactor::HostPort local_address_;
  std::vector<std::unique_ptr<Hall>> halls_;
  std::unique_ptr<reactor::Acceptor> acceptor_;  // touched on the first reactor only
  std::atomic<bool> stopped_{false};
};

}  // namespace belfry::stream
