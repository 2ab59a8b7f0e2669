// SPDX-License-Identifier: Apache-2.0
//
// The client's end of one HTTP/2 connection to another gRPC server, for the few long-lived calls
// that brokers make to each other. It dials once; whether and when to dial again is its owner's
// matter.
//
//   dialling -> open -> (draining) -> closed
// Dialling: the name is looked up, its addresses are tried, TLS is agreed on, and the server has to
// say its first HTTP/2 frame, all within connect_timeout. Draining: the server takes no more calls
// (GOAWAY); those open go on, and the connection ends with the last of them.
//
// Lifecycle: construct, and it dials; callbacks come in later turns of the reactor. May be
// destroyed at any moment, also from inside a callback of its own or of one of its calls: from then
// on there are no more callbacks, and the handlers of its calls are destroyed in the next turn, so
// their destructors must touch nothing that may be gone by then. What was written and not yet sent
// is lost; to be sure of it, finish the calls and wait for their status. Threads: Confined to its
// reactor. Fails: by Owner::OnClosed, exactly once, after the OnClosed of every call, with an
// UNAVAILABLE that names the address and says what is wrong.
#pragma once

#include <openssl/types.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/reactor/reactor.h"
#include "net/rpc/call.h"
#include "net/rpc/connection_counters.h"
#include "net/rpc/connection_limits.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::rpc {

struct ClientOptions {
  // "10.0.0.7:7460", "[::1]:7460" or "node-b.example:7460". The authority of its requests, too.
  std::string address = {};
  // rpc::LoadClientTls; null: plaintext.
  std::shared_ptr<SSL_CTX> tls_context = {};
  // Whom the server's certificate must name; empty: the host of `address`.
  std::string tls_name = {};
  // Or one of these.
  std::vector<std::string> tls_other_names = {};
  // Any name is right: the authorities of tls_context sign nobody else.
  bool tls_any_name = false;
  // Other addresses of the same server, which are tried first.
  std::vector<std::string> shortcuts = {};
  // Which address of several behind a name is tried first; counts round and round.
  size_t first_address = 0;
  Duration connect_timeout = std::chrono::seconds(5);
  // A PING so often. The connection is lost after so many intervals in which one went unanswered
  // and nothing else came either.
  Duration ping_interval = std::chrono::seconds(1);
  int ping_intervals_max = 3;
  // Windows, and what the server may do; how long it may be silent follows from the above.
  ConnectionLimits limits = {};
  // For connections on the same reactor to share; none: this one has its own.
  std::span<char> read_buffer = {};
  // What metrics show; null: nobody looks. May serve all connections to one server, one after the
  // other.
  std::shared_ptr<ConnectionCounters> counters = nullptr;
};

struct CallOptions {
  // Lower-case keys; values of keys that end in "-bin" are in base64.
  std::vector<std::pair<std::string, std::string>> metadata = {};
  // None: as long as it lasts.
  std::optional<Duration> timeout = std::nullopt;
  // A larger message ends the call with RESOURCE_EXHAUSTED.
  size_t receive_bytes_max = 4 * 1024 * 1024;
  // There is room at once for a message that announces at most so many.
  size_t trusted_bytes = 0;
  // Large messages are compressed, in both directions.
  bool gzip = false;
};

class ClientConnection {
 public:
  class Owner {
   public:
    // The server has answered: calls can be opened.
    virtual void OnOpen() = 0;
    // The server takes no more calls on this connection.
    virtual void OnDraining() {}
    virtual void OnClosed(const Status& how) = 0;

   protected:
    ~Owner() = default;
  };

  ClientConnection(reactor::Reactor& reactor, ClientOptions options, Owner& owner);
  ~ClientConnection();
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  // Begins a call of the method `path` ("/belfry.peer.v1.Peer/Records"); its headers go out at
  // once. `make_handler` is called before this returns. False, and it is not called, unless the
  // connection is open and not draining.
  bool Open(std::string_view path, const CallOptions& options, const HandlerFactory& make_handler);

  // Sends now what would go out at the end of the turn. Not from a callback, except OnOpen's.
  void Flush();
  // For a thread that has borrowed the reactor (Reactor::Borrow): a descriptor on which it waits
  // for input in the loop's place, or -1. In a later loan it calls ReturnInput, which reads if the
  // descriptor was readable.
  int TakeInput();
  void ReturnInput(bool readable);

  // Between OnOpen and OnClosed: the address that was reached, and whom its certificate names.
  const PeerInfo& peer() const;
  // Of the last PING; none before the first answer.
  std::optional<Duration> round_trip() const;

 private:
  class Link;

  reactor::Reactor& reactor_;
  // Outlives this object for the rest of a turn: what is on the stack may still need it.
  std::shared_ptr<Link> link_;
};

}  // namespace belfry::rpc
