// SPDX-License-Identifier: Apache-2.0
//
// Consumer groups over HTTP. A worker uses two calls:
//
//     POST /pull?group=billing&topic=orders.>&limit=10&wait=20s
//     POST /ack?group=billing&receipt=…&receipt=…[&error=TEXT]
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Both functions return null if they have already answered the request.
std::unique_ptr<Exchange> Pull(Requester& requester, const Request& request, const Query& query);
std::unique_ptr<Exchange> Acknowledge(Requester& requester, const Request& request,
                                      const Query& query);

}  // namespace belfry::frontend::web
