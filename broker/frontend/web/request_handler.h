// SPDX-License-Identifier: Apache-2.0
//
// Checks the origin and login of each request on a connection, and routes the request.
//
//     origin ─▶ login ─▶ publish | subscribe | fetch ─▶ Response, now or by an Exchange
//
// Threads: Confined to the connection's reactor. Ownership: owned by the connection.
#pragma once

#include <memory>

#include "broker/frontend/web/event_format.h"
#include "broker/frontend/web/web_context.h"
#include "net/http/handler.h"
#include "net/stream/connection.h"

namespace belfry::frontend::web {

std::unique_ptr<belfry::http::HandlerFactory> OpenClient(const WebContext& context,
                                                         SharedEventLines& lines,
                                                         const stream::Connection& connection,
                                                         belfry::http::Throttle& throttle);

}  // namespace belfry::frontend::web
