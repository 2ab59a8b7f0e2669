// SPDX-License-Identifier: Apache-2.0
#include "net/stream/server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/unix_address.h"
#include "net/reactor/placement.h"
#include "net/rpc/socket_transport.h"
#include "net/stream/silent_peer.h"

namespace belfry::stream {
namespace {

// Matches the read buffer of gRPC connections (rpc/connection_host.h).
constexpr size_t kReadBufferBytes = 256 << 10;
// Detects a dead client within a minute if no data is in flight to it. connection.cc handles
// clients with data in flight.
constexpr KeepAlive kClientKeepAlive = {.after_seconds = 30, .every_seconds = 10, .probes = 3};
constexpr size_t kReserveShare = 10;
constexpr Duration kReserveGracePeriod = std::chrono::seconds(1);

}  // namespace

// The connections of one reactor.
class Server::ReactorConnections final : public Connection::Host {
 public:
  ReactorConnections(Server& server, reactor::Reactor& reactor, size_t number)
      : server_(server),
        reactor_(reactor),
        number_(number),
        buffer_(std::make_unique<char[]>(kReadBufferBytes)) {}

  reactor::Reactor& reactor() override { return reactor_; }
  std::span<char> read_buffer() override { return {buffer_.get(), kReadBufferBytes}; }
  std::unique_ptr<Talk> Open(Connection& connection) override {
    return server_.service_.Open(connection, number_);
  }
  void OnTlsFailure(const Connection& connection, const std::string& why) override {
    server_.service_.OnTlsFailure(connection, number_, why);
  }
  void OnClosed(Connection& connection) override {
    const std::string peer_address = connection.peer().address;
    connections.erase(&connection);
    server_.Leave(*this, peer_address);
  }

  // Closes the oldest connection that waits for its client, if there are more than `most`
  // connections. That may be `newest` itself.
  void MakeRoom(const std::shared_ptr<Connection>& newest, size_t most) {
    std::erase_if(by_age_, [](const auto& connection) { return connection.expired(); });
    by_age_.push_back(newest);
    if (connections.size() <= most) return;
    const auto oldest = std::ranges::find_if(
        by_age_, [](const auto& connection) { return connection.lock()->waits_for_client(); });
    if (oldest != by_age_.end()) oldest->lock()->Close();
  }

  void WatchInReserve(const std::shared_ptr<Connection>& connection) {
    in_reserve_.emplace_back(connection, reactor_.now());
    if (!sweep_) sweep_.emplace(reactor_, [this] { SweepReserve(); });
    if (!sweep_->active()) sweep_->StartOnce(kReserveGracePeriod / 4);
  }
  void Stop() {
    while (!connections.empty()) connections.begin()->second->Close();
    sweep_.reset();
  }

  // The number of connections, including those that are posted to this reactor but not adopted yet.
  std::atomic<size_t> load{0};
  std::unordered_map<Connection*, std::shared_ptr<Connection>> connections{};

 private:
  void SweepReserve() {
    std::erase_if(in_reserve_, [this](const auto& entry) {
      const std::shared_ptr<Connection> connection = entry.first.lock();
      if (connection == nullptr) return true;
      const std::string& address = connection->peer().address;
      if (!server_.NearlyFull(address, kReserveShare)) return true;
      const bool goes = reactor_.now() - entry.second >= kReserveGracePeriod &&
                        connection->waits_for_client() &&
                        server_.NearlyFull(address, 2 * kReserveShare);
      if (goes) connection->Close();
      return goes;
    });
    if (!in_reserve_.empty()) sweep_->StartOnce(kReserveGracePeriod / 4);
  }

  Server& server_;
  reactor::Reactor& reactor_;
  const size_t number_;
  const std::unique_ptr<char[]> buffer_;
  std::vector<std::weak_ptr<Connection>> by_age_;
  // The connections that occupy the reserve, each with the time at which it was accepted.
  std::vector<std::pair<std::weak_ptr<Connection>, Instant>> in_reserve_;
  std::optional<reactor::Timer> sweep_;
};

Server::Server(Options options, const std::vector<reactor::Reactor*>& reactors, Service& service)
    : options_(std::move(options)), service_(service) {
  for (reactor::Reactor* const reactor : reactors) {
    per_reactor_.push_back(
        std::make_unique<ReactorConnections>(*this, *reactor, per_reactor_.size()));
  }
}

Server::~Server() { Stop(); }

Status Server::Listen() {
  Status status;
  reactor::Acceptor::Options accept = options_.accept;
  if (!options_.full.empty()) {
    accept.on_full = [this, tell = accept.on_full](const reactor::Acceptor::Full& full) {
      if (!UsesTls(full.peer_address)) {
        send(full.fd, options_.full.data(), options_.full.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        // Unread input would make the kernel reset the connection, and the reset can overtake the
        // response.
        recv(full.fd, nullptr, kReadBufferBytes, MSG_DONTWAIT | MSG_TRUNC);
      }
      if (tell) tell(full);
    };
  }
  per_reactor_.front()->reactor().Call([this, &accept, &status] {
    acceptor_ = std::make_unique<reactor::Acceptor>(
        per_reactor_.front()->reactor(), accept, accept_counters_,
        [this](int fd, std::string peer_address) { OnAccept(fd, std::move(peer_address)); });
    status = acceptor_->Listen(options_.address);
    local_address_ = acceptor_->local_address();
  });
  return status;
}

std::optional<reactor::Acceptor::Full> Server::NearlyFull(std::string_view peer_address,
                                                          size_t share) const {
  using Limit = reactor::Acceptor::Limit;
  const auto less_reserve = [share](size_t most) { return most - (most + share / 2) / share; };
  const reactor::Acceptor::Options& accept = options_.accept;
  if (const size_t most = less_reserve(accept.connections_max); *accept.connections > most) {
    return {{.limit = Limit::kConnections, .most = most, .peer_address = peer_address}};
  }
  const size_t most = less_reserve(accept.connections_per_address_max);
  if (most == 0 || accept_counters_.OpenFrom(peer_address) <= most) return std::nullopt;
  return {{.limit = Limit::kPerAddress, .most = most, .peer_address = peer_address}};
}

bool Server::RefusesLongLived(const std::string& peer_address) {
  const auto full = NearlyFull(peer_address, kReserveShare);
  if (!full) return false;
  ++accept_counters_.refused;
  if (options_.accept.on_full) options_.accept.on_full(*full);
  return true;
}

bool Server::UsesTls(std::string_view peer_address) const {
  return options_.tls_context && !IsUnixAddress(peer_address);
}

void Server::OnAccept(int fd, std::string peer_address) {
  ReactorConnections& host =
      *per_reactor_[reactor::PlaceOfNext(per_reactor_.size(), [this](size_t place) {
        return per_reactor_[place]->load.load(std::memory_order_relaxed);
      })];
  host.load.fetch_add(1, std::memory_order_relaxed);
  host.reactor().Post([this, &host, fd, peer_address = std::move(peer_address)]() mutable {
    Adopt(host, fd, std::move(peer_address));
  });
}

void Server::Adopt(ReactorConnections& host, int fd, std::string peer_address) {
  std::unique_ptr<rpc::Transport> transport;
  if (service_.open() && !stopped_) {
    if (UsesTls(peer_address)) {
      transport =
          rpc::TlsTransport::Make(options_.tls_context(), fd, rpc::TlsTransport::Inside::kOther);
    } else {
      transport = std::make_unique<rpc::SocketTransport>(fd);
    }
  }
  if (transport == nullptr) {
    close(fd);
    return Leave(host, peer_address);
  }
  const int on = 1;  // writes are already batched per turn
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  SetKeepAlive(fd, kClientKeepAlive);
  const auto connection =
      std::make_shared<Connection>(host, fd, std::move(transport), std::move(peer_address));
  host.connections.emplace(connection.get(), connection);
  connection->Start();
  if (options_.evicts_beyond != 0) host.MakeRoom(connection, options_.evicts_beyond);
  if (options_.has_reserve && NearlyFull(connection->peer().address, kReserveShare)) {
    host.WatchInReserve(connection);
  }
}

void Server::Leave(ReactorConnections& host, const std::string& peer_address) {
  host.load.fetch_sub(1, std::memory_order_relaxed);
  per_reactor_.front()->reactor().Post([this, peer_address] {
    if (acceptor_ != nullptr) acceptor_->ConnectionClosed(peer_address);
  });
}

void Server::Drain(Duration window) {
  per_reactor_.front()->reactor().Post([this] {
    if (acceptor_ != nullptr) acceptor_->Close();
  });
  GoAway(window);
}

void Server::GoAway(Duration window) {
  for (const auto& host : per_reactor_) {
    host->reactor().Post([&host = *host, window] {
      const auto slots = static_cast<int64_t>(host.connections.size());
      int64_t slot = 0;
      for (const auto& [key, connection] : host.connections) {
        connection->GoAwayAt(host.reactor().now() + window * slot++ / slots);
      }
    });
  }
}

void Server::ForEach(size_t reactor, const std::function<void(Talk&)>& visit) {
  for (const auto& [key, connection] : per_reactor_[reactor]->connections) {
    if (Talk* const talk = connection->talk()) visit(*talk);
  }
}

void Server::Stop() {
  if (stopped_.exchange(true)) return;
  // Each step leaves nothing queued for the next: posts are run in order.
  per_reactor_.front()->reactor().Call([this] { acceptor_ = nullptr; });
  for (const auto& host : per_reactor_) {
    host->reactor().Call([&host] { host->Stop(); });
  }
  per_reactor_.front()->reactor().Call([] {});
}

}  // namespace belfry::stream
