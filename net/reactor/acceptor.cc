// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/acceptor.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "common/check.h"
#include "common/unix_address.h"
#include "net/reactor/context.h"
#include "net/reactor/socket_file.h"

namespace belfry::reactor {
namespace {

// Accepts of one readiness: enough for a storm, few enough that the connections on this reactor get
// their turn in between.
constexpr int kAcceptsPerTurn = 64;

}  // namespace

struct Acceptor::Listener {
  explicit Listener(const IoExecutor& executor) : socket(executor) {}

  // A non-blocking descriptor, or -1 and the cause.
  int Accept(Stream::endpoint& from, asio::error_code& error) {
    StreamSocket accepted(socket.get_executor());
    socket.accept(accepted, from, error);
    if (!error) accepted.native_non_blocking(true, error);
    if (error) return -1;
    fcntl(accepted.native_handle(), F_SETFD, FD_CLOEXEC);
    return accepted.release();
  }

  asio::basic_socket_acceptor<Stream, IoExecutor> socket;
  HostPort address;
  std::optional<SocketFile> file;
  bool waiting = false;
};

Acceptor::Acceptor(Reactor& reactor, Options options, Counters& counters, OnAccept on_accept)
    : reactor_(reactor),
      options_(std::move(options)),
      on_accept_(std::move(on_accept)),
      rate_(options_.accepts_per_second, options_.accept_burst),
      rest_(reactor,
            [this] {
              resting_ = false;
              OpenSpare();
              WaitReadable();
            }),
      counters_(counters) {}

Acceptor::~Acceptor() { Close(); }

Status Acceptor::Listen(std::string_view addresses) {
  const auto [tcp, path] = ListenAddresses::Of(addresses);
  if (path && !IsUnixPath(*path)) return InvalidArgument(kUnixPathRule);
  if (!tcp.empty() || !path) {
    const StatusOr<HostPort> parsed = HostPort::Parse(tcp);
    if (Status status = parsed.ok() ? ListenOn(*parsed) : parsed.status(); !status.ok()) {
      return status;
    }
  }
  if (Status status = path ? ListenOn(HostPort::Unix(*path)) : Status(); !status.ok()) {
    listeners_.clear();
    return status;
  }
  local_address_ = listeners_.front()->address;
  OpenSpare();
  WaitReadable();
  return Status();
}

Status Acceptor::ListenOn(const HostPort& address) {
  const auto cannot = [&](StatusCode code, std::string_view why) {
    return MakeStatus(code, fmt::format("cannot listen on {}: {}", address.ToString(), why));
  };
  if (const Status free = address.is_unix ? SocketFile::RemoveStale(address.host) : Status();
      !free.ok()) {
    return cannot(free.code(), MessageOf(free));
  }
  const Stream::endpoint endpoint = EndpointOf(address);
  auto listener = std::make_shared<Listener>(reactor_.context().executor());
  auto& socket = listener->socket;
  asio::error_code error = OpenSocket(socket, endpoint.protocol());
  const auto failed = [&](std::string_view what) {
    return cannot(
        error.value() == EADDRINUSE ? StatusCode::kAlreadyExists : StatusCode::kUnavailable,
        fmt::format("{}: {}", what, error.message()));
  };
  if (!error) socket.non_blocking(true, error);
  if (!error) socket.set_option(asio::socket_base::reuse_address(true), error);
  // Otherwise `accept` blocks after a connection that was aborted, even on a non-blocking socket.
  if (!error) socket.set_option(asio::socket_base::enable_connection_aborted(true), error);
  // An IPv6 listener serves IPv6 only: "[::]:7450" and "0.0.0.0:7450" then mean what they say.
  if (!error && address.v6 && !options_.dual_stack)
    socket.set_option(asio::ip::v6_only(true), error);
  if (error) return failed("socket");
  if (options_.unsent_bytes_max != 0 && !address.is_unix) {
    // Accepted sockets inherit it.
    const auto bytes = static_cast<int>(options_.unsent_bytes_max);
    setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes));
  }
  socket.bind(endpoint, error);
  if (error) return failed("bind");
  if (address.is_unix) {
    listener->file.emplace(address.host);
    // Until it listens, nobody can connect.
    if (chmod(address.host.c_str(), options_.socket_mode) != 0) {
      error.assign(errno, asio::error::get_system_category());
      return failed("chmod");
    }
  }
  socket.listen(options_.backlog, error);
  if (error) return failed("listen");
  listener->address = HostPortOf(socket.local_endpoint(error));
  if (error) return failed("getsockname");
  listeners_.push_back(std::move(listener));
  return Status();
}

void Acceptor::Close() {
  rest_.Cancel();
  listeners_.clear();
  if (spare_descriptor_ >= 0) close(std::exchange(spare_descriptor_, -1));
}

size_t Acceptor::Counters::OpenFrom(std::string_view peer_address) const {
  const MutexLock lock(mutex);
  const auto entry = open_by_host.find(std::string(HostOf(peer_address)));
  return entry == open_by_host.end() ? 0 : entry->second;
}

void Acceptor::ConnectionClosed(std::string_view peer_address) {
  {
    const MutexLock lock(counters_.mutex);
    const auto entry = counters_.open_by_host.find(std::string(HostOf(peer_address)));
    BELFRY_CHECK(entry != counters_.open_by_host.end());
    if (--entry->second == 0) counters_.open_by_host.erase(entry);
  }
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
  if (!MayAccept()) return;
  for (const std::shared_ptr<Listener>& listener : listeners_) {
    if (std::exchange(listener->waiting, true)) continue;
    // Not async_accept: a pause must leave the next connection in the backlog.
    listener->socket.async_wait(asio::socket_base::wait_read,
                                [this, open = std::weak_ptr(listener)](const asio::error_code&) {
                                  if (const auto readable = open.lock()) OnReadable(readable);
                                });
  }
}

void Acceptor::OnReadable(const std::shared_ptr<Listener>& listener) {
  for (int i = 0; i < kAcceptsPerTurn && MayAccept(); ++i) {
    const Duration wait = rate_.Wait(reactor_.now());
    if (wait > Duration(0)) {
      PauseFor(wait);
      break;
    }
    const Accepted accepted = AcceptOne(*listener);
    if (accepted == Accepted::kNone) break;
    if (accepted == Accepted::kExhausted) OnExhausted(*listener);
  }
  // After Asio's handlers: among them, the next wait could end in the same turn.
  reactor_.Post([this, open = std::weak_ptr(listener)] {
    if (open.expired()) return;
    open.lock()->waiting = false;
    WaitReadable();
  });
}

Acceptor::Accepted Acceptor::AcceptOne(Listener& listener) {
  Stream::endpoint from;
  asio::error_code error;
  if (const int fd = listener.Accept(from, error); fd >= 0) {
    rate_.Take(reactor_.now());
    Admit(fd, (listener.address.is_unix ? listener.address : HostPortOf(from)).ToString());
    return Accepted::kOne;
  }
  switch (error.value()) {
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
    case ENOSPC:  // epoll watches no more descriptors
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
  const size_t of_host = counters_.OpenFrom(peer_address);
  if (options_.lacks_memory && options_.lacks_memory()) {
    affordable_ = std::min<size_t>(affordable_.value_or(SIZE_MAX), counters_.open);
  } else {
    affordable_.reset();
  }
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
  {
    const MutexLock lock(counters_.mutex);
    ++counters_.open_by_host[std::string(HostOf(peer_address))];
  }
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
  if (affordable_ && counters_.open >= *affordable_ + spare) return Full{.limit = Limit::kMemory};
  return std::nullopt;
}

void Acceptor::OnExhausted(Listener& listener) {
  if (spare_descriptor_ >= 0) {
    close(std::exchange(spare_descriptor_, -1));
    Stream::endpoint from;
    asio::error_code error;
    if (const int fd = listener.Accept(from, error); fd >= 0) {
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
