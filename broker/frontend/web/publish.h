// SPDX-License-Identifier: Apache-2.0
//
// POST /publish: one message, whose topic is a parameter and whose payload is the body; or messages
// as JSON, or one as a form.
//
//     /publish?topic=a.b&ack=stored      the body, whatever it is
//     /publish                           {"topic": "a.b", "payload": ...}, or a list of such
//     /publish                           topic=a.b&payload=...
//
// With if, add and ttl it changes the value of a key only if..., adds to it, or lets it expire
// (core/message/value_change.h).
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Null: it was answered at once.
std::unique_ptr<Exchange> Publish(Asker& asker, const Request& request, const Query& query);

}  // namespace belfry::frontend::web
