// SPDX-License-Identifier: Apache-2.0
//
// GET /.well-known/mercure: updates as server-sent events.
//
//     ?match=https://a.b/1&match_urlpattern=https://a.b/books/:id      Mercure 1.0
//     ?topic=https://a.b/1&topic=https://a.b/books/{id}                0.x
//
// Replay topics resume at `last_event_id`, or at the header Last-Event-ID.
//
// Threads: Confined to the client's reactor. Source: draft-dunglas-mercure, "Subscription".
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web::mercure {

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> ListenToUpdates(Requester& requester, const Request& request,
                                          const Query& query);

}  // namespace belfry::frontend::web::mercure
