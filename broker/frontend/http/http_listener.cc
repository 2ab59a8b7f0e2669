// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/http_listener.h"

#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <iterator>
#include <memory>

#include "common/check.h"
#include "net/reactor/host_port.h"
#include "net/rpc/socket_transport.h"
#include "net/rpc/tls_transport.h"

namespace belfry::frontend::http {
namespace {

// Between two tries to accept while there is no descriptor or memory for it.
constexpr Duration kPause = std::chrono::milliseconds(100);

using AddressList = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

Status ListenError(const std::string& host, uint16_t port, const char* reason) {
  return Unavailable(fmt::format("cannot listen on {} port {}: {}", host, port, reason));
}

// A listening descriptor, or -1 with errno.
int ListenOn(const addrinfo& address) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -1;
  // A restart need not wait for connections that linger; two brokers still cannot share the port.
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (bind(fd, address.ai_addr, address.ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0) return fd;
  const int error = errno;
  close(fd);
  errno = error;
  return -1;
}

uint16_t PortOf(int fd) {
  sockaddr_storage address = {};
  socklen_t size = sizeof(address);
  BELFRY_CHECK(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  return reactor::HostPort::FromSockaddr(address).port;
}

// Of the other end; empty: it is gone.
std::string PeerOf(int fd) {
  sockaddr_storage address = {};
  socklen_t size = sizeof(address);
  const bool known = getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0;
  return known ? reactor::HostPort::FromSockaddr(address).host : "";
}

// Rounded up: a poll of 0 ms before the time would spin.
int PollMillis(Duration left) {
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  return static_cast<int>(std::clamp<int64_t>(millis, 0, 60'000));
}

// Signals belong to the thread that handles them; new threads inherit the mask of their maker.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
};

}  // namespace

StatusOr<uint16_t> HttpListener::Start(const std::string& host, uint16_t port) {
  BELFRY_CHECK(listen_fd_ < 0 && wake_fd_ < 0);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
      error != 0) {
    return ListenError(host, port, gai_strerror(error));
  }
  const AddressList addresses(found, &freeaddrinfo);
  // The first address is the one the system prefers; a name with several is served on that one.
  listen_fd_ = ListenOn(*addresses);
  if (listen_fd_ < 0) return ListenError(host, port, std::strerror(errno));
  wake_fd_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wake_fd_ < 0) {
    const int error = errno;
    Stop();
    return ListenError(host, port, std::strerror(error));
  }

  const BlockedSignals blocked;
  StartThread("http", &HttpListener::Drive);
  for (size_t i = 0; i < limits_.threads; ++i) {
    StartThread(fmt::format("http-{}", i), &HttpListener::AnswerRequests);
  }
  return PortOf(listen_fd_);
}

void HttpListener::StartThread(const std::string& name, void (HttpListener::*run)()) {
  std::thread& thread = threads_.emplace_back(run, this);
  pthread_setname_np(thread.native_handle(), name.c_str());
}

void HttpListener::Stop() {
  {
    MutexLock lock(mutex_);
    ending_ = true;
  }
  changed_.notify_all();
  if (wake_fd_ >= 0) Wake();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  exchanges_.clear();
  if (listen_fd_ >= 0) close(listen_fd_);
  if (wake_fd_ >= 0) close(wake_fd_);
  listen_fd_ = wake_fd_ = -1;
}

void HttpListener::Wake() const { BELFRY_CHECK(eventfd_write(wake_fd_, 1) == 0); }

void HttpListener::Drive() {
  std::vector<pollfd> waits;
  while (true) {
    // In the order of the connections, behind two of our own.
    waits = {{wake_fd_, POLLIN, 0}, {listen_fd_, POLLIN, 0}};
    Instant due = Instant::max();
    if (const Instant began = clock_.Now(); began < accept_at_) {
      due = accept_at_;
      waits[1].fd = -1;
    }
    for (const Exchange& exchange : exchanges_) {
      const short awaits = exchange.awaits();
      waits.push_back({awaits == 0 ? -1 : exchange.fd(), awaits, 0});
      if (awaits != 0) due = std::min(due, exchange.deadline());
    }
    poll(waits.data(), waits.size(), PollMillis(due - clock_.Now()));

    if (waits[0].revents != 0) {
      eventfd_t times;
      eventfd_read(wake_fd_, &times);
      MutexLock lock(mutex_);
      if (ending_) return;
    }
    const Instant now = clock_.Now();
    auto wait = waits.begin() + 2;
    for (auto exchange = exchanges_.begin(); exchange != exchanges_.end(); ++wait) {
      if (wait->revents != 0) Proceed(*exchange, now);
      const bool over = exchange->stage() == Exchange::Stage::kOver ||
                        (exchange->awaits() != 0 && now >= exchange->deadline());
      if (const std::string why = over ? exchange->TlsFailure() : ""; !why.empty()) {
        tls_.on_failure(PeerOf(exchange->fd()), why);
      }
      exchange = over ? exchanges_.erase(exchange) : std::next(exchange);
    }
    if (waits[1].revents != 0) Accept(now);
  }
}

void HttpListener::Proceed(Exchange& exchange, Instant now) {
  exchange.Proceed(now);
  if (exchange.stage() != Exchange::Stage::kAsked) return;
  if (is_quick_(exchange.request())) return exchange.Answer(answer_);
  {
    MutexLock lock(mutex_);
    asked_.push_back(&exchange);
  }
  changed_.notify_one();
}

void HttpListener::Accept(Instant now) {
  if (exchanges_.size() >= limits_.connections_max && !MakeRoom()) {
    accept_at_ = now + kPause;
    return;
  }
  const int fd = accept4(listen_fd_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (fd >= 0) {
    Admit(fd, now);
  } else if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED && !MakeRoom()) {
    accept_at_ = now + kPause;
  }
}

void HttpListener::Admit(int fd, Instant now) {
  std::unique_ptr<rpc::Transport> transport;
  if (tls_.context) {
    transport = rpc::TlsTransport::Make(tls_.context(), fd, rpc::TlsTransport::Inside::kOther);
  } else {
    transport = std::make_unique<rpc::SocketTransport>(fd);
  }
  if (transport == nullptr) {
    close(fd);
  } else {
    exchanges_.emplace_back(fd, std::move(transport), now, limits_.exchange);
  }
}

bool HttpListener::MakeRoom() {
  const auto oldest = std::find_if(exchanges_.begin(), exchanges_.end(),
                                   [](const Exchange& one) { return one.awaits() != 0; });
  if (oldest == exchanges_.end()) return false;
  exchanges_.erase(oldest);
  return true;
}

void HttpListener::AnswerRequests() {
  while (true) {
    Exchange* exchange = nullptr;
    {
      MutexLock lock(mutex_);
      while (asked_.empty() && !ending_) changed_.wait(lock);
      if (ending_) return;
      exchange = asked_.front();
      asked_.pop_front();
    }
    exchange->Answer(answer_);
    Wake();
  }
}

}  // namespace belfry::frontend::http
