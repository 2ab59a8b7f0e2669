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

struct ConnectionContext {
  size_t body_bytes_max;
  std::function<std::unique_ptr<HandlerFactory>(const stream::Connection&, Throttle&)> open;
  const rpc::Http2Environment http2;
};

}  // namespace belfry::http
