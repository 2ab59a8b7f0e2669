// SPDX-License-Identifier: Apache-2.0
//
// POST /publish. The body is the payload if the URL names the topic. Otherwise the body is JSON
// with one or more messages, or a form with one.
//
//     /publish?topic=a.b&ack=stored      the body, whatever it is
//     /publish                           {"topic": "a.b", "payload": ...}, or a list of such
//     /publish                           topic=a.b&payload=...
//
// The fields if, add and ttl change a key-value entry conditionally, add to its value, or make it
// expire (core/message/value_change.h).
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> Publish(Requester& requester, const Request& request, const Query& query);

}  // namespace belfry::frontend::web
