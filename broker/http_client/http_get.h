// SPDX-License-Identifier: Apache-2.0
//
// Fetches one small file from a web server, bounded in time and size:
//
//     look up ──▶ dial ──▶ TLS ──▶ GET ──▶ the body of a "200 OK"
//
// HttpGet can also send a POST. Any 2xx status then counts as success, with an empty body.
//
// The server's certificate is verified against the system's CAs. Redirects are not followed, and no
// proxy is used.
//
// Lifecycle: the constructor starts the request. `on_outcome` runs once, in a later turn, unless
// the object is destroyed first. Destruction is safe at any time, even from inside `on_outcome`.
// Threads: Confined to its reactor. Fails: UNAVAILABLE, with a message that completes a sentence
// whose subject is the server.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http_client/web_address.h"
#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/dialer.h"
#include "net/reactor/name_lookup.h"
#include "net/reactor/reactor.h"
#include "net/reactor/timer.h"
#include "net/reactor/watch.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/transport.h"

namespace belfry::http_client {

class HttpGet final : private reactor::Watch::Waiter {
 public:
  struct Bounds {
    Duration time = std::chrono::seconds(10);
    size_t bytes = size_t{1} << 20;  // includes the head of the response
  };
  using OnOutcome = std::function<void(const StatusOr<std::string>& body)>;

  struct Post {
    // Header lines, each terminated by CR LF.
    std::string headers;
    std::string_view body;
  };

  HttpGet(reactor::Reactor& reactor, WebAddress address, Bounds bounds, OnOutcome on_outcome,
          const std::optional<Post>& post = std::nullopt);
  ~HttpGet();
  HttpGet(const HttpGet&) = delete;
  HttpGet& operator=(const HttpGet&) = delete;

  // Both accessors may be called from inside `on_outcome`. status() returns the HTTP status of a
  // POST, or 0 if the server has sent none.
  bool connected() const { return handshake_done_; }
  int status() const { return status_; }

 private:
  void Dial(const reactor::NameLookup::Addresses& addresses);
  void Connect(const StatusOr<reactor::Dialer::Connected>& outcome);
  void OnReadable() override { Proceed(); }
  void OnWritable() override { Proceed(); }
  void Proceed();
  void Receive();
  // Returns false if the operation must wait for the socket, or has failed. A failure calls Finish.
  bool IsDone(rpc::IoOutcome outcome);
  // May destroy this object.
  void Finish(const StatusOr<std::string>& outcome);
  void Fail(std::string_view why) { Finish(Unavailable(why)); }
  void FailToReach(std::string_view why);

  reactor::Reactor& reactor_;
  const WebAddress address_;
  const Bounds bounds_;
  const bool posts_;
  OnOutcome on_outcome_;
  reactor::Timer timeout_timer_;
  std::optional<reactor::NameLookup> lookup_;
  std::optional<reactor::Dialer> dialer_;
  int fd_ = -1;
  reactor::Watch watch_;
  std::unique_ptr<rpc::Transport> transport_;
  bool handshake_done_ = false;
  int status_ = 0;
  rpc::ByteChain request_;
  std::string received_;
};

}  // namespace belfry::http_client
