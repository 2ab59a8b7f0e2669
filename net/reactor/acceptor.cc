// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/acceptor.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/check.h"

namespace belfry::reactor {
namespace {

// Accepts of one readiness: enough for a storm, few enough that the connections on this reactor get
// their turn in between.
constexpr int kAcceptsPerTurn = 64;

}  // namespace

Acceptor::Acceptor(Reactor& reactor, Options options, Counters& counters, OnAccept on_accept)
    : reactor_(reactor),
      options_(options),
      on_accept_(std::move(on_accept)),
      listener_(reactor, *this),
      rate_(options.accepts_per_second, options.accept_burst),
      rest_(reactor,
            [this] {
              resting_ = false;
              OpenSpare();
              WaitReadable();
            }),
      counters_(counters) {}

Acceptor::~Acceptor() { Close(); }

Status Acceptor::Listen(std::string_view address) {
  StatusOr<HostPort> parsed = HostPort::Parse(address);
  if (!parsed.ok()) return parsed.status();
  const int fd =
      socket(parsed->v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const auto failed = [&](std::string_view what) {
    const Status status =
        MakeStatus(errno == EADDRINUSE ? StatusCode::kAlreadyExists : StatusCode::kUnavailable,
                   fmt::format("cannot listen on {}: {}: {}", address, what, std::strerror(errno)));
    if (fd >= 0) close(fd);
    return status;
  };
  if (fd < 0) return failed("socket");
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  // An IPv6 listener serves IPv6 only: "[::]:7450" and "0.0.0.0:7450" then mean what they say.
  if (parsed->v6 && !options_.dual_stack) {
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
  }
  sockaddr_storage storage;
  socklen_t length = parsed->ToSockaddr(storage);
  if (bind(fd, reinterpret_cast<sockaddr*>(&storage), length) != 0) return failed("bind");
  if (listen(fd, options_.backlog) != 0) return failed("listen");
  length = sizeof(storage);
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &length) != 0)
    return failed("getsockname");
  local_address_ = HostPort::FromSockaddr(storage);
  if (!listener_.Begin(fd)) return failed("epoll");
  OpenSpare();
  WaitReadable();
  return Status();
}

void Acceptor::Close() {
  rest_.Cancel();
  if (const int fd = listener_.fd(); fd >= 0) {
    listener_.End();
    close(fd);
  }
  if (spare_descriptor_ >= 0) close(std::exchange(spare_descriptor_, -1));
}

void Acceptor::ConnectionClosed(std::string_view peer_address) {
  const auto entry = open_by_host_.find(std::string(HostOf(peer_address)));
  BELFRY_CHECK(entry != open_by_host_.end());
  if (--entry->second == 0) open_by_host_.erase(entry);
  options_.connections->fetch_sub(1, std::memory_order_relaxed);
  counters_.open.fetch_sub(1, std::memory_order_relaxed);
  // A descriptor has come free: no need to wait any longer for one. (After a pause by the rate this
  // looks once more and goes back to rest.)
  if (resting_) {
    rest_.Cancel();
    resting_ = false;
    OpenSpare();
    WaitReadable();
  }
}

void Acceptor::Pause() { paused_ = true; }

void Acceptor::Resume() {
  paused_ = false;
  WaitReadable();
}

void Acceptor::WaitReadable() {
  if (MayAccept()) listener_.WaitReadable();
}

void Acceptor::OnReadable() {
  for (int i = 0; i < kAcceptsPerTurn && MayAccept(); ++i) {
    const Duration wait = rate_.Wait(reactor_.now());
    if (wait > Duration(0)) {
      PauseFor(wait);
      break;
    }
    const Accepted accepted = AcceptOne();
    if (accepted == Accepted::kNone) break;
    if (accepted == Accepted::kExhausted) OnExhausted();
  }
  WaitReadable();
}

Acceptor::Accepted Acceptor::AcceptOne() {
  sockaddr_storage storage;
  socklen_t length = sizeof(storage);
  const int fd = accept4(listener_.fd(), reinterpret_cast<sockaddr*>(&storage), &length,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0) {
    rate_.Take(reactor_.now());
    Admit(fd, HostPort::FromSockaddr(storage).ToString());
    return Accepted::kOne;
  }
  switch (errno) {
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
      return Accepted::kExhausted;
    case EAGAIN:
      return Accepted::kNone;
    default:
      // The connection died before we took it (ECONNABORTED and the network errors that accept(2)
      // passes on): the next one may be fine.
      return Accepted::kOne;
  }
}

void Acceptor::Admit(int fd, std::string peer_address) {
  const std::string host(HostOf(peer_address));
  const auto entry = open_by_host_.find(host);
  const size_t of_host = entry == open_by_host_.end() ? 0 : entry->second;
  std::optional<Full> full = Reached(of_host, 0);
  if (full) {
    full->fd = fd;
    full->peer_address = peer_address;
    if (options_.on_full) options_.on_full(*full);
    if (Reached(of_host, options_.spare_places)) {
      counters_.refused.fetch_add(1, std::memory_order_relaxed);
      close(fd);
      return;
    }
  }
  ++open_by_host_[host];
  options_.connections->fetch_add(1, std::memory_order_relaxed);
  counters_.open.fetch_add(1, std::memory_order_relaxed);
  counters_.accepted.fetch_add(1, std::memory_order_relaxed);
  (full ? options_.on_spare : on_accept_)(fd, std::move(peer_address));
}

std::optional<Acceptor::Full> Acceptor::Reached(size_t of_host, size_t spare) const {
  if (options_.connections->load(std::memory_order_relaxed) >= options_.connections_max + spare) {
    return Full{.limit = Limit::kConnections, .most = options_.connections_max};
  }
  const size_t most = options_.connections_per_address_max;
  if (most != 0 && of_host >= most + spare) return Full{.limit = Limit::kPerAddress, .most = most};
  return std::nullopt;
}

void Acceptor::OnExhausted() {
  if (spare_descriptor_ >= 0) {
    close(std::exchange(spare_descriptor_, -1));
    const int fd = accept4(listener_.fd(), nullptr, nullptr, SOCK_CLOEXEC);
    if (fd >= 0) {
      if (options_.on_full) options_.on_full({.limit = Limit::kDescriptors, .fd = fd});
      counters_.refused.fetch_add(1, std::memory_order_relaxed);
      close(fd);
    }
    OpenSpare();
  }
  PauseFor(options_.exhausted_pause);
}

void Acceptor::PauseFor(Duration duration) {
  counters_.pauses.fetch_add(1, std::memory_order_relaxed);
  resting_ = true;
  rest_.StartOnce(duration);
}

void Acceptor::OpenSpare() {
  if (spare_descriptor_ < 0) spare_descriptor_ = open("/dev/null", O_RDONLY | O_CLOEXEC);
}

}  // namespace belfry::reactor
