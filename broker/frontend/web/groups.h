// SPDX-License-Identifier: Apache-2.0
//
// Workers of groups by HTTP, with two calls:
//
//     POST /pull?group=billing&topic=orders.>&limit=10&wait=20s
//     POST /ack?group=billing&receipt=…&receipt=…[&error=TEXT]
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Null: it was answered at once.
std::unique_ptr<Exchange> Pull(Asker& asker, const Request& request, const Query& query);
std::unique_ptr<Exchange> Acknowledge(Asker& asker, const Request& request, const Query& query);

}  // namespace belfry::frontend::web
