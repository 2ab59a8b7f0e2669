// SPDX-License-Identifier: Apache-2.0
//
// POST /.well-known/mercure: an update. The answer is an id, as soon as the message is taken in; if
// its topic has replay, that is its place in the log. Otherwise it is the publisher's id, or one
// that has the time.
//
// Only clients with a right to its topics may read a private update. Rights belong to topics, so
// the update is refused if clients that do not log in could read one of them, on any listener.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web::mercure {

// Null: it was answered at once.
std::unique_ptr<Exchange> PublishUpdate(Asker& asker, const Request& request);

}  // namespace belfry::frontend::web::mercure
