// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/server.h"

#include <utility>

#include "net/reactor/placement.h"
#include "net/rpc/connection_host.h"
#include "common/check.h"

namespace belfry::rpc {
namespace {

ConnectionLimits WithoutIdleConnections(ConnectionLimits limits) {
  limits.idle_connections = false;
  return limits;
}

}  // namespace

Server::Server(ServerOptions options, std::vector<reactor::Reactor*> reactors,
               const ServiceTable& table)
    : options_(std::move(options)),
      spare_limits_(WithoutIdleConnections(options_.limits)),
      reactors_(std::move(reactors)) {
  BELFRY_CHECK(!reactors_.empty());
  const auto make_host = [this](reactor::Reactor& reactor, const ServiceTable& served,
                                const ConnectionLimits& limits) {
    return std::make_unique<ConnectionHost>(
        reactor, served, limits, counters_, options_.tls_context,
        [this](const std::string& peer_address) { OnConnectionClosed(peer_address); },
        options_.on_tls_failure);
  };
  for (reactor::Reactor* reactor : reactors_) {
    hosts_.push_back(make_host(*reactor, table, options_.limits));
  }
  for (const auto& host : hosts_) host->set_siblings(hosts_);
  if (options_.accept.spare_places == 0) return;
  BELFRY_CHECK(options_.spare_table != nullptr);
  spare_host_ = make_host(*reactors_.front(), *options_.spare_table, spare_limits_);
  spare_host_->set_brief();
}

Server::~Server() { Stop(); }

Status Server::Listen() {
  Status status;
  reactor::Acceptor::Options accept = options_.accept;
  accept.on_spare = [this](int fd, std::string peer_address) {
    spare_host_->AssignOne();
    spare_host_->Adopt(fd, std::move(peer_address));
  };
  reactors_.front()->Call([this, &accept, &status] {
    acceptor_ = std::make_unique<reactor::Acceptor>(
        *reactors_.front(), accept, accept_counters_,
        [this](int fd, std::string peer_address) { OnAccept(fd, std::move(peer_address)); });
    status = acceptor_->Listen(options_.address);
    local_address_ = acceptor_->local_address();
  });
  return status;
}

void Server::OnAccept(int fd, std::string peer_address) {
  ConnectionHost& host = *hosts_[reactor::PlaceOfNext(
      hosts_.size(), [this](size_t place) { return hosts_[place]->load(); })];
  host.AssignOne();
  reactor::Reactor& target = host.environment().reactor;
  if (&target == reactors_.front()) {
    host.Adopt(fd, std::move(peer_address));
    return;
  }
  target.Post([&host, fd, peer_address = std::move(peer_address)]() mutable {
    host.Adopt(fd, std::move(peer_address));
  });
}

void Server::OnConnectionClosed(const std::string& peer_address) {
  reactors_.front()->Post([this, peer_address] {
    if (acceptor_ != nullptr) acceptor_->ConnectionClosed(peer_address);
  });
}

void Server::Drain() {
  reactors_.front()->Post([this] {
    if (acceptor_ != nullptr) acceptor_->Close();
  });
  ForEachHost(
      [](ConnectionHost& host) { host.environment().reactor.Post([&host] { host.DrainAll(); }); });
}

void Server::RetireConnections() {
  ForEachHost(
      [](ConnectionHost& host) { host.environment().reactor.Post([&host] { host.RetireAll(); }); });
}

void Server::Stop() {
  if (stopped_.exchange(true)) return;
  // Each step leaves nothing queued for the next: posts are run in order.
  reactors_.front()->Call([this] { acceptor_ = nullptr; });
  ForEachHost([](ConnectionHost& host) {
    host.environment().reactor.Call(
        [&host] { host.StopAll(Unavailable("the server is stopping")); });
  });
  // What left a host before it stopped has been posted by now. Where it arrives after the stop it
  // is ended at once, and nothing leaves any more.
  for (const auto& host : hosts_) host->environment().reactor.Call([] {});
  reactors_.front()->Call([] {});
}

uint64_t Server::traffic(TrafficCounter counter) const {
  uint64_t sum = 0;
  ForEachHost([&](const ConnectionHost& host) {
    sum += (host.traffic().*counter).load(std::memory_order_relaxed);
  });
  return sum;
}

void Server::PauseAccepting() {
  reactors_.front()->Post([this] {
    if (acceptor_ != nullptr) acceptor_->Pause();
  });
}

}  // namespace belfry::rpc
