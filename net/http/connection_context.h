// SPDX-License-Identifier: Apache-2.0
//
// The state that all connections of an HTTP server on one reactor share.
//
// Threads: Confined to the reactor. Ownership: everything that a context refers to outlives the
// context.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "net/http/handler.h"
#include "net/rpc/http2_session.h"
#include "net/stream/connection.h"

namespace belfry::http {

// The time limits for receiving a whole request, from its first byte, and for an idle connection.
inline constexpr Duration kRequestTime = std::chrono::seconds(30);
inline constexpr Duration kIdleTime = std::chrono::seconds(75);

struct Http1Context {
  size_t body_bytes_max;
  std::function<std::unique_ptr<HandlerFactory>(const stream::Connection&, Throttle&)> open;
  Duration request_time = kRequestTime;
  // If set, the connection closes after one response, which the client must read in request_time.
  bool one_request = false;
};

struct ConnectionContext : Http1Context {
  const rpc::Http2Environment http2;
};

}  // namespace belfry::http
