// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/dialer.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "common/check.h"
#include "net/reactor/context.h"
#include "net/reactor/narrow_paths.h"

namespace belfry::reactor {
namespace {

// RFC 8305, "Connection Attempt Delay".
constexpr Duration kPatience = std::chrono::milliseconds(250);
constexpr size_t kAddressesMax = 32;

// A port in the range that the system gives to clients may be given to this very connection: it
// then reaches itself.
bool ReachedItself(const StreamSocket& socket) {
  asio::error_code error;
  return socket.local_endpoint(error) == socket.remote_endpoint(error) && !error;
}

}  // namespace

struct Dialer::Attempt {
  Attempt(const IoExecutor& executor, HostPort to) : address(std::move(to)), socket(executor) {}

  const HostPort address;
  StreamSocket socket;  // closed once it has failed
  asio::error_code error;
};

Dialer::Dialer(Reactor& reactor, std::vector<HostPort> addresses, OnOutcome on_outcome, bool more)
    : reactor_(reactor),
      addresses_(std::move(addresses)),
      on_outcome_(std::move(on_outcome)),
      more_(more),
      next_(reactor, [this] { TryNext(); }) {
  BELFRY_CHECK(!addresses_.empty());
  next_.StartOnce(Duration(0));
}

Dialer::~Dialer() = default;

void Dialer::Add(const std::vector<HostPort>& addresses) {
  for (const HostPort& address : addresses) {
    if (std::find(addresses_.begin(), addresses_.end(), address) == addresses_.end()) {
      addresses_.push_back(address);
    }
  }
  GoOn();
}

void Dialer::Complete() {
  more_ = false;
  GoOn();
}

void Dialer::GoOn() {
  // Otherwise an attempt still has its time.
  if (!next_.active()) next_.StartOnce(Duration(0));
}

void Dialer::TryNext() {
  while (attempts_.size() < std::min(addresses_.size(), kAddressesMax)) {
    attempts_.push_back(
        std::make_shared<Attempt>(reactor_.context().executor(), addresses_[attempts_.size()]));
    if (Begin(attempts_.back())) return next_.StartOnce(kPatience);
  }
  const bool open = std::any_of(attempts_.begin(), attempts_.end(),
                                [](const auto& attempt) { return attempt->socket.is_open(); });
  if (open || more_) return;
  const bool nobody = std::all_of(attempts_.begin(), attempts_.end(), [](const auto& attempt) {
    return attempt->error == asio::error::connection_refused || attempt->error.value() == ENOENT;
  });
  Finish(MakeStatus(nobody ? StatusCode::kNotFound : StatusCode::kUnavailable, Story()));
}

bool Dialer::Begin(const std::shared_ptr<Attempt>& attempt) {
  const Stream::endpoint endpoint = EndpointOf(attempt->address);
  attempt->error = OpenSocket(attempt->socket, endpoint.protocol());
  if (attempt->error) return false;
  // The other end hears of this in the first packet, and keeps to it as well.
  const auto packet_bytes =
      static_cast<int>(NarrowPaths::OfProcess().PacketBytes(attempt->address.host, reactor_.now()));
  if (packet_bytes != 0) {
    setsockopt(attempt->socket.native_handle(), IPPROTO_TCP, TCP_MAXSEG, &packet_bytes,
               sizeof(packet_bytes));
  }
  attempt->socket.async_connect(
      endpoint, [this, wanted = std::weak_ptr(attempt)](const asio::error_code& error) {
        const std::shared_ptr<Attempt> ended = wanted.lock();
        if (ended == nullptr) return;
        ended->error = error;
        OnConnect(*ended);
      });
  reactor_.context().RunNextTurn();
  return true;
}

void Dialer::OnConnect(Attempt& attempt) {
  if (!attempt.error && ReachedItself(attempt.socket)) {
    attempt.error = asio::error::connection_refused;
  }
  asio::error_code ignored;
  if (attempt.error) {
    attempt.socket.close(ignored);
    return TryNext();
  }
  // Connections batch their own writes, by turns.
  attempt.socket.set_option(Tcp::no_delay(true), ignored);
  Finish(Connected{attempt.socket.release(), attempt.address});
}

void Dialer::Finish(const StatusOr<Connected>& outcome) {
  next_.Cancel();
  attempts_.clear();
  const OnOutcome on_outcome = on_outcome_;  // which may destroy us
  on_outcome(outcome);
}

std::string Dialer::Story() const {
  std::string story;
  for (const auto& attempt : attempts_) {
    fmt::format_to(std::back_inserter(story), "{}{}: {}", story.empty() ? "" : ", ",
                   attempt->address.ToString(),
                   attempt->error ? attempt->error.message() : "no answer");
  }
  return story;
}

}  // namespace belfry::reactor
