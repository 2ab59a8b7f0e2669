// SPDX-License-Identifier: Apache-2.0
//
// The seam between one end of a gRPC call and the wire: a Call is what that end sees of the call, a
// CallHandler what the wire sees of that end. Both ends have this shape: on the server the service
// table makes the handler, on the client whoever opens the call (client_connection.h). Neither
// mentions HTTP/2.
//
// Lifecycle: the connection owns the Call and the handler; both live until OnClosed has returned.
// Messages that a server's Finish, a cancel or the end of the connection overtakes are dropped.
// Handlers may call any Call method from any callback. Threads: Confined to the connection's
// reactor, which only MoveTo changes. Units: bytes. Fails: by OnClosed, exactly once.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "net/reactor/reactor.h"
#include "net/rpc/byte_chain.h"
#include "common/clock.h"
#include "common/status.h"

// Defined by those who serve.
namespace belfry::rights {
class Login;
}

namespace belfry::rpc {

// The message with which a server's calls end when it has read all that the client wrote, and then
// the end of the connection.
inline constexpr std::string_view kClientClosed = "the client closed the connection";

// The message of a call that the server has ended to free memory (reactor::Account::Evict).
inline constexpr std::string_view kEvicted =
    "NODE_MEMORY: the node is near its memory limit, and this client held the most in unread "
    "messages or unfinished requests; connect again, or raise limits.memory";

// Above the first a Call is not writable, at or below the second it is again. 256 KiB is a few
// milliseconds of a fast link and one Deliver of the largest usual size.
inline constexpr size_t kHighWaterBytes = 256 * 1024;
inline constexpr size_t kLowWaterBytes = 64 * 1024;

struct PeerInfo {
  std::string address;    // "10.0.0.7:51234"
  std::string principal;  // from its verified certificate; empty without one
  bool loopback = false;
  size_t packet_bytes = 0;  // larger packets do not arrive there; 0: they do
  // What the service has found out about the caller; see Call::Identify.
  std::shared_ptr<const rights::Login> login{};
};

class Call {
 public:
  virtual const PeerInfo& peer() const = 0;
  // On the server: the service knows now who calls, and peer() says so for this call.
  virtual void Identify(std::string principal, std::shared_ptr<const rights::Login> login) = 0;
  // What the other end sent (on the client: with its first message or its status). The first value
  // of that key, empty if absent. Keys that end in "-bin" are still in base64.
  virtual std::string_view Metadata(std::string_view lower_case_key) const = 0;
  virtual std::optional<Instant> deadline() const = 0;
  virtual reactor::Reactor& reactor() = 0;

  // Begins one outgoing message of exactly `bytes` bytes and returns the chain to append them to
  // before control returns to the reactor.
  virtual ByteChain& StartMessage(size_t bytes) = 0;
  // Written but not yet given to the connection.
  virtual size_t buffered_bytes() const = 0;
  virtual bool writable() const = 0;  // buffered_bytes() < kHighWaterBytes, and not over
  // This end has no more to say; what is written later is dropped. On the server the status follows
  // all that was written, and ends the call. On the client OK half-closes: what was written still
  // goes out, and the answer still comes in. Anything else cancels the call at once, and is what
  // OnClosed gets.
  virtual void Finish(const Status& status) = 0;

  // While paused: no OnMessage and no OnHalfClose, and no window is returned, so that back-pressure
  // reaches the sender.
  virtual void PauseReading() = 0;
  virtual void ResumeReading() = 0;
  // The connection has no other open stream.
  virtual bool sole_stream() const = 0;

  // Moves the connection, with this call and its handler, to another reactor of the same server.
  // False, and nothing happens, unless this is the sole stream of a server's connection that goes
  // on, the call is not over, and the target is another reactor of the server.
  // After true no callback comes on this reactor any more; the first on the target is OnMoved,
  // whatever has happened meanwhile. Until then the handler leaves the call alone, and before
  // control returns to the reactor it lets go of what it has bound to this one (timers, sessions).
  virtual bool MoveTo(reactor::Reactor& target) = 0;

 protected:
  ~Call() = default;
};

class CallHandler {
 public:
  virtual ~CallHandler() = default;
  // One whole message; the view is valid during this call only.
  virtual void OnMessage(std::string_view message) = 0;
  // The same of one that was gathered in a buffer, whose end it is: for those who keep messages.
  virtual void OnMessageBuffer(std::string buffer, size_t begin) {
    OnMessage(std::string_view(buffer).substr(begin));
  }
  // On the server only: a server's own end comes with its status, by OnClosed.
  virtual void OnHalfClose() {}
  // It was not writable, and now at most kLowWaterBytes are buffered.
  virtual void OnWritable() {}
  // The connection has arrived on the reactor that MoveTo named. What came in meanwhile follows.
  virtual void OnMoved() {}
  // The last callback, exactly once: finished (on the client: with the server's status), reset by
  // the peer (CANCELLED), past its deadline (DEADLINE_EXCEEDED) or connection lost (UNAVAILABLE).
  // Never from inside a Call method. Does not come if reactors end with a moving connection between
  // them, or if a client's connection is destroyed: then the handler is destroyed.
  virtual void OnClosed(const Status& how) = 0;
};

// Makes the handler of a new call. May already use the call, also to finish it.
using HandlerFactory = std::function<std::unique_ptr<CallHandler>(Call&)>;

}  // namespace belfry::rpc
