// SPDX-License-Identifier: Apache-2.0
//
// GET /fetch: reads a topic's log as lines of JSON.
//
//     /fetch?topic=orders&from=last:10&limit=5
//
// Each line is a message, or {"gap": ...} where messages were removed from the log.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> Fetch(Requester& requester, const Query& query);

}  // namespace belfry::frontend::web
