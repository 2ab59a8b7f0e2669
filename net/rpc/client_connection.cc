// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/client_connection.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "common/check.h"
#include "common/duration.h"
#include "common/unix_address.h"
#include "net/reactor/dialer.h"
#include "net/reactor/host_port.h"
#include "net/reactor/name_lookup.h"
#include "net/reactor/timer.h"
#include "net/rpc/http2_callbacks.h"
#include "net/rpc/http2_connection.h"
#include "net/rpc/http2_session.h"
#include "net/rpc/socket_transport.h"
#include "net/rpc/tls_transport.h"

namespace belfry::rpc {
namespace {

// What is never filled is never touched.
constexpr size_t kReadBufferBytes = 256 * 1024;

ConnectionLimits LimitsOf(const ClientOptions& options) {
  ConnectionLimits limits = options.limits;
  limits.tls_handshake_timeout = options.connect_timeout;  // the link's timer is there first
  limits.keepalive_interval = options.ping_interval;
  limits.keepalive_timeout = options.ping_interval * options.ping_intervals_max;
  limits.keepalive_always = true;
  limits.linger = Duration(0);  // whoever dials again should not wait for a server's last words
  return limits;
}

// A Unix socket is one node, and has no TLS.
ClientOptions ForItsAddress(ClientOptions options) {
  if (!IsUnixAddress(options.address)) return options;
  options.shortcuts.clear();
  options.tls_context = nullptr;
  return options;
}

}  // namespace

class ClientConnection::Link final : public Http2Connection::Host {
 public:
  Link(reactor::Reactor& reactor, ClientOptions options, Owner& owner)
      : options_(ForItsAddress(std::move(options))),
        limits_(LimitsOf(options_)),
        counters_(options_.counters != nullptr ? options_.counters
                                               : std::make_shared<ConnectionCounters>()),
        callbacks_(limits_),
        own_buffer_(options_.read_buffer.empty() ? new char[kReadBufferBytes] : nullptr),
        environment_{
            .reactor = reactor,
            .table = nullptr,
            .limits = limits_,
            .counters = *counters_,
            .callbacks = callbacks_,
            .read_buffer = own_buffer_ == nullptr ? options_.read_buffer
                                                  : std::span(own_buffer_.get(), kReadBufferBytes),
            .scheme = options_.tls_context == nullptr ? "http" : "https",
            .authority =
                IsUnixAddress(options_.address) ? "localhost" : std::string_view(options_.address)},
        owner_(&owner),
        patience_(reactor, [this] { OnConnectTimeout(); }) {
    patience_.StartOnce(options_.connect_timeout);
    for (const std::string& address : options_.shortcuts) LookUp(address);
    LookUp(options_.address);
  }

  // Nobody is told anything any more. The link itself dies in the next turn.
  void Abandon() {
    owner_ = nullptr;
    patience_.Cancel();
    lookups_.clear();
    dialer_.reset();
    if (connection_ != nullptr) connection_->Abandon();
    Uncount();
  }

  Http2Connection* connection() const { return connection_.get(); }
  bool open() const { return open_ && owner_ != nullptr; }

 private:
  const Http2Environment& environment() const override { return environment_; }

  void LookUp(const std::string& address) {
    ++unanswered_;
    if (const auto path = UnixPathOf(options_.address); path && IsUnixPath(*path)) {
      return OnAddresses(std::vector{reactor::HostPort::Unix(*path)});
    }
    lookups_.push_back(std::make_unique<reactor::NameLookup>(
        environment_.reactor, address, [this](const auto& found) { OnAddresses(found); }));
  }

  void OnAddresses(reactor::NameLookup::Addresses addresses) {
    const bool more = --unanswered_ > 0;
    if (connection_ != nullptr) return;
    if (addresses.ok()) {
      const size_t first = options_.first_address % addresses->size();
      std::rotate(addresses->begin(), addresses->begin() + static_cast<ptrdiff_t>(first),
                  addresses->end());
    }
    if (!addresses.ok()) {
      if (!more && !dialer_.has_value()) return End(addresses.status());
    } else if (dialer_.has_value()) {
      dialer_->Add(*addresses);
    } else {
      dialer_.emplace(
          environment_.reactor, *addresses, [this](const auto& outcome) { OnDialled(outcome); },
          more);
    }
    if (!more) dialer_->Complete();
  }

  // Its text begins with the address if that is numeric.
  Status NotReached(const Status& why) const {
    const std::string story = MessageOf(why);
    if (story.starts_with(options_.address) || IsUnixAddress(options_.address)) {
      return MakeStatus(why.code(), fmt::format("cannot connect to {}", story));
    }
    return MakeStatus(why.code(),
                      fmt::format("cannot connect to {} ({})", options_.address, story));
  }

  void OnDialled(const StatusOr<reactor::Dialer::Connected>& outcome) {
    if (!outcome.ok()) return End(NotReached(outcome.status()));
    std::unique_ptr<Transport> transport = MakeTransport(outcome->fd);
    if (transport == nullptr) {
      close(outcome->fd);
      return End(Unavailable(fmt::format("{}: OpenSSL cannot start TLS", options_.address)));
    }
    connection_ = std::make_shared<Http2Connection>(*this, outcome->fd, std::move(transport),
                                                    outcome->address.ToString());
    if (!connection_->TakeSeat()) {
      return End(Unavailable("the limit of epoll watches is reached (fs.epoll.max_user_watches)"));
    }
    counted_ = true;
    counters_->connections.fetch_add(1, std::memory_order_relaxed);
    connection_->Start();
  }

  std::vector<std::string> ServerNames() const {
    if (options_.tls_any_name) return {};
    std::vector<std::string> names = options_.tls_other_names;
    names.insert(names.begin(), options_.tls_name.empty()
                                    ? std::string(reactor::HostOf(options_.address))
                                    : options_.tls_name);
    return names;
  }

  std::unique_ptr<Transport> MakeTransport(int fd) const {
    if (options_.tls_context == nullptr) return std::make_unique<SocketTransport>(fd);
    return TlsTransport::MakeClient(options_.tls_context, fd, ServerNames());
  }

  void OnConnectTimeout() {
    const std::string seconds = fmt::format("{} s", ToSeconds(options_.connect_timeout));
    if (!dialer_.has_value())
      return End(NotReached(Unavailable("the name lookup has not finished")));
    if (connection_ == nullptr) return End(NotReached(Unavailable(dialer_->Story())));
    connection_->Stop(Unavailable(fmt::format("{}: {} within {}", connection_->peer_address(),
                                              connection_->session() == nullptr
                                                  ? "the TLS handshake did not finish"
                                                  : "no HTTP/2 response arrived",
                                              seconds)));
  }

  void OnInput(Http2Connection& connection) override {
    const Http2Session& session = *connection.session();
    if (!open_ && session.greeted()) {
      open_ = true;
      patience_.Cancel();
      lookups_.clear();
      dialer_.reset();
      if (owner_ != nullptr) owner_->OnOpen();
    }
    if (session.draining() && !std::exchange(draining_, true) && owner_ != nullptr) {
      owner_->OnDraining();
    }
  }

  void OnConnectionClosed(Http2Connection&, const Status& how) override {
    Uncount();
    End(how);
  }

  void Uncount() {
    if (std::exchange(counted_, false)) {
      counters_->connections.fetch_sub(1, std::memory_order_relaxed);
    }
  }

  // By value: what it ends may hold the status.
  void End(Status how) {
    patience_.Cancel();
    lookups_.clear();
    dialer_.reset();
    if (Owner* const owner = std::exchange(owner_, nullptr)) owner->OnClosed(how);
  }

  const ClientOptions options_;
  const ConnectionLimits limits_;
  const std::shared_ptr<ConnectionCounters> counters_;
  const Http2Callbacks callbacks_;
  const std::unique_ptr<char[]> own_buffer_;
  const Http2Environment environment_;
  Owner* owner_;  // null once it was told of the end, or is gone
  reactor::Timer patience_;
  std::vector<std::unique_ptr<reactor::NameLookup>> lookups_;
  size_t unanswered_ = 0;
  std::optional<reactor::Dialer> dialer_;
  std::shared_ptr<Http2Connection> connection_;
  bool counted_ = false;
  bool open_ = false;
  bool draining_ = false;
};

ClientConnection::ClientConnection(reactor::Reactor& reactor, ClientOptions options, Owner& owner)
    : reactor_(reactor), link_(std::make_shared<Link>(reactor, std::move(options), owner)) {}

ClientConnection::~ClientConnection() {
  link_->Abandon();
  reactor_.Post([link = std::move(link_)] {});
}

bool ClientConnection::Open(std::string_view path, const CallOptions& options,
                            const HandlerFactory& make_handler) {
  return link_->open() && link_->connection()->session()->Open(path, options, make_handler);
}

void ClientConnection::Flush() {
  if (link_->open()) link_->connection()->Flush();
}

int ClientConnection::TakeInput() { return link_->open() ? link_->connection()->TakeInput() : -1; }

void ClientConnection::ReturnInput(bool readable) {
  if (link_->open()) link_->connection()->ReturnInput(readable);
}

const PeerInfo& ClientConnection::peer() const {
  BELFRY_CHECK(link_->connection() != nullptr);
  return link_->connection()->peer();
}

std::optional<Duration> ClientConnection::round_trip() const {
  return link_->connection() == nullptr ? std::nullopt : link_->connection()->round_trip();
}

}  // namespace belfry::rpc
