// SPDX-License-Identifier: Apache-2.0
//
// GET /fetch: what a topic's log has, as lines of JSON.
//
//     /fetch?topic=orders&from=last:10&limit=5
//
// A line is a message, or {"gap": ...} where the log no longer has some.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Null: it was answered at once.
std::unique_ptr<Exchange> Fetch(Asker& asker, const Query& query);

}  // namespace belfry::frontend::web
