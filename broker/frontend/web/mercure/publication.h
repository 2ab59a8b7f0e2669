// SPDX-License-Identifier: Apache-2.0
//
// POST /.well-known/mercure: publishes an update, and answers with an id as soon as the update is
// accepted. For a replay topic the id is the message's position in the log. Otherwise it is the
// publisher's id, or a new id that contains the time.
//
// A private update is only for clients with a permission for its topics. Permissions apply to whole
// topics, so the update is refused if anonymous clients could read one of them, on any listener.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web::mercure {

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> PublishUpdate(Requester& requester, const Request& request);

}  // namespace belfry::frontend::web::mercure
