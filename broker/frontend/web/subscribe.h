// SPDX-License-Identifier: Apache-2.0
//
// GET /subscribe: messages as server-sent events, for EventSource and curl.
//
//     /subscribe?topic=room.1&topic=news.>&from=earliest
//
// With format=json the data of a message is an object with its topic, time, payload, key, headers
// and publisher.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> Subscribe(Requester& requester, const Request& request,
                                    const Query& query);

}  // namespace belfry::frontend::web
