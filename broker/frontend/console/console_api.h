// SPDX-License-Identifier: Apache-2.0
//
// The console's API on listen.http: POST /api/METHOD calls a method of the Admin or Broker service,
// with its request message as protobuf JSON. The methods check permissions as they do for the
// command. The API adds one rule: without a login, only console.allow_anonymous opens the methods
// that return payloads or change something. /api/Access tells the page who its user is.
//
//     ?limit=N          the most response messages
//     ?payload_bytes=N  longer payloads are cut short
//     ?sort=size, ?depth=N   ListTopics as with belfry topics --sort and --by-prefix --depth
//
// The API serves the page that is compiled into the same program, so it is not a stable interface.
//
// Lifecycle: outlives the listener. Threads: Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "broker/frontend/http/http_server.h"
#include "broker/observability/logging.h"
#include "net/reactor/reactor.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::console {

class ConsoleApi {
 public:
  // Holds a payload of 128 KiB in base64.
  static constexpr size_t kRequestBytesMax = size_t{192} << 10;
  // Together half of the listener's connections, so that probes and scrapes always find room.
  static constexpr int kTailsMax = 32;
  static constexpr int kCallsMax = 96;

  ConsoleApi(rpc::ServiceTable methods, std::vector<reactor::Reactor*> reactors,
             observability::Log& log, bool allow_anonymous)
      : methods_(std::move(methods)),
        reactors_(std::move(reactors)),
        log_(log),
        allow_anonymous_(allow_anonymous) {}

  http::HttpListener::Reply Answer(const belfry::http::Request& request,
                                   const http::Caller& caller);
  // The node is shutting down.
  void RefuseActions() { refuses_actions_ = true; }

 private:
  StatusOr<http::HttpListener::Reply> Prepare(const belfry::http::Request& request,
                                              const http::Caller& caller);
  bool HasFullAccess(const http::Caller& caller) const {
    return allow_anonymous_ || http::HasLogin(caller);
  }

  const rpc::ServiceTable methods_;
  const std::vector<reactor::Reactor*> reactors_;
  observability::Log& log_;
  const bool allow_anonymous_;
  std::atomic<bool> refuses_actions_ = false;
  std::atomic<size_t> next_reactor_ = 0;
  std::atomic<int> tails_ = 0;
  std::atomic<int> calls_ = 0;
};

}  // namespace belfry::frontend::console
