// SPDX-License-Identifier: Apache-2.0
//
// Connections for fetches, which carry one call at a time. An idle connection is kept for a few
// seconds, so that an application that reads often does not connect for each read.
//
// Threads: a FetchConnection is confined to its loop, and is destroyed there. IdleConnections is
// Thread-safe, except Keep. Lifecycle: Close an IdleConnections before releasing it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client-lib/src/network_loop.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "net/reactor/timer.h"
#include "net/rpc/client_connection.h"

namespace belfry::client {

class IdleConnections;

class FetchConnection final : private rpc::ClientConnection::Owner {
 public:
  using User = rpc::ClientConnection::Owner;

  // Connects, and reports to `user`.
  FetchConnection(NetworkLoop& loop, const rpc::ClientOptions& options, User& user);

  // Gives an idle connection to its next user, who gets OnOpen at once. The broker may have closed
  // the connection meanwhile; then no call can be opened.
  void Reuse(User& user);
  rpc::ClientConnection& rpc() { return connection_; }

 private:
  friend class IdleConnections;

  void OnOpen() override { user_->OnOpen(); }
  void OnClosed(const Status& how) override;

  const std::string endpoint_;
  const Instant created_ = SystemClock().Now();
  // Null while idle.
  User* user_;
  IdleConnections* pool_ = nullptr;
  reactor::Timer idle_timer_;
  rpc::ClientConnection connection_;
};

class IdleConnections : public std::enable_shared_from_this<IdleConnections> {
 public:
  explicit IdleConnections(std::shared_ptr<NetworkLoop> loop) : loop_(std::move(loop)) {}

  // Returns the most recently used connection, so that spare ones time out. Null if there is none.
  std::unique_ptr<FetchConnection> Take(const std::string& endpoint);
  // Adds a connection to the pool, or closes it if it is too old. Call on the loop, after the
  // connection's call has ended.
  void Keep(std::unique_ptr<FetchConnection> connection);
  // Closes the idle connections in the loop's next turn, and keeps no more.
  void Close();

 private:
  friend class FetchConnection;

  // Does nothing if the connection was taken meanwhile.
  void Drop(const FetchConnection& connection);

  const std::shared_ptr<NetworkLoop> loop_;
  Mutex mutex_;
  std::vector<std::unique_ptr<FetchConnection>> idle_ BELFRY_GUARDED_BY(mutex_);
  bool closed_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
