// SPDX-License-Identifier: Apache-2.0
//
// What all connections of an HTTP server on one reactor share.
//
// Threads: Confined to the reactor. Ownership: everything referred to outlives it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "net/http/handler.h"
#include "net/rpc/http2_session.h"
#include "net/stream/connection.h"

namespace belfry::http {

// For a whole request, from its first byte; and between requests.
inline constexpr Duration kRequestTime = std::chrono::seconds(30);
inline constexpr Duration kIdleTime = std::chrono::seconds(75);

struct Http1Context {
  size_t body_bytes_max;
  std::function<std::unique_ptr<HandlerFactory>(const stream::Connection&, Throttle&)> open;
  Duration request_time = kRequestTime;
  // The connection ends after its first response, which the client has request_time to take.
  bool one_request = false;
};

struct ConnectionContext : Http1Context {
  const rpc::Http2Environment http2;
};

}  // namespace belfry::http
