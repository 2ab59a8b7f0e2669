// SPDX-License-Identifier: Apache-2.0
//
// The connections of one server on one reactor, and what they share: the read buffer, nghttp2's
// callbacks, the method table, limits and counters. Hosts of one server are siblings: a connection
// that moves is handed from one to another by a post. One that arrives after StopAll is stopped
// then; one whose post is never run dies with it.
//
// Lifecycle: made by the server; StopAll on its reactor before it is destroyed.
// Threads: Confined to its reactor, except load, AssignOne and traffic, which are Thread-safe.
// Fails: a descriptor that cannot become a connection (no TLS context, or the kernel's limit of
// epoll watches) is closed and reported as closed.
#pragma once

#include <openssl/types.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "net/rpc/http2_callbacks.h"
#include "net/rpc/http2_connection.h"
#include "common/status.h"

namespace belfry::rpc {

class ConnectionHost final : public Http2Connection::Host {
 public:
  // Empty function: plaintext. See ServerOptions::tls_context.
  using TlsContextSource = std::function<std::shared_ptr<SSL_CTX>()>;
  using OnClosed = std::function<void(const std::string& peer_address)>;
  // See ServerOptions::on_tls_failure.
  using TlsFailureObserver =
      std::function<void(const std::string& peer_address, const std::string& why)>;

  ConnectionHost(reactor::Reactor& reactor, const ServiceTable& table,
                 const ConnectionLimits& limits, ConnectionCounters& counters,
                 TlsContextSource tls_context, OnClosed on_closed,
                 TlsFailureObserver on_tls_failure = {});
  ~ConnectionHost();
  ConnectionHost(const ConnectionHost&) = delete;
  ConnectionHost& operator=(const ConnectionHost&) = delete;

  // Among them is this one. They must not change any more once connections come.
  void set_siblings(std::span<const std::unique_ptr<ConnectionHost>> hosts) { siblings_ = hosts; }

  // Each connection is asked to leave as soon as it has made a call, which still gets its answer.
  void set_brief() { brief_ = true; }

  // Connections given to this host, also those on their way to its reactor.
  size_t load() const { return load_.load(std::memory_order_relaxed); }
  void AssignOne() { load_.fetch_add(1, std::memory_order_relaxed); }

  const TrafficCounters& traffic() const { return traffic_; }

  // Takes a connected descriptor for which AssignOne was called.
  void Adopt(int fd, std::string peer_address);
  void DrainAll();
  // Drains the open connections, but no later ones.
  void RetireAll();
  void StopAll(const Status& how);

  const Http2Environment& environment() const override { return environment_; }
  void OnInput(Http2Connection& connection) override;
  void OnTlsFailure(const Http2Connection& connection, const std::string& why) override;
  void OnConnectionClosed(Http2Connection& connection, const Status& how) override;
  bool HasSiblingOn(const reactor::Reactor& reactor) const override;
  void HandOver(Http2Connection& connection, const reactor::Reactor& target) override;

 private:
  // Large enough that a busy connection is drained with one read, small enough to stay in the
  // second-level cache.
  static constexpr size_t kReadBufferBytes = 256 * 1024;

  // Null if there is none.
  ConnectionHost* SiblingOn(const reactor::Reactor& reactor) const;
  std::unique_ptr<Transport> MakeTransport(int fd, std::string_view peer_address);
  void Drop(const std::string& peer_address);
  Http2Connection& Keep(std::shared_ptr<Http2Connection> connection);
  std::shared_ptr<Http2Connection> Forget(Http2Connection& connection);
  void TakeOver(std::shared_ptr<Http2Connection> arriving);

  const Http2Callbacks callbacks_;
  const std::unique_ptr<char[]> read_buffer_;
  TrafficCounters traffic_;
  const Http2Environment environment_;
  const TlsContextSource tls_context_;
  const OnClosed on_closed_;
  const TlsFailureObserver on_tls_failure_;
  std::span<const std::unique_ptr<ConnectionHost>> siblings_;
  std::vector<std::shared_ptr<Http2Connection>> connections_;
  std::atomic<size_t> load_{0};
  bool draining_ = false;
  bool brief_ = false;
  std::optional<Status> stopped_;
  // Gone: what was posted to us must not touch us.
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace belfry::rpc
