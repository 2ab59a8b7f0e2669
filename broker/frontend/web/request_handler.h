// SPDX-License-Identifier: Apache-2.0
//
// The requests of one connection: whether their sender may make them, and what answers each.
//
//     origin ─▶ login ─▶ publish | subscribe | fetch ─▶ Response, now or by an Exchange
//
// Threads: Confined to the connection's reactor. Ownership: by the connection.
#pragma once

#include <memory>

#include "broker/frontend/web/web_context.h"
#include "net/http/handler.h"
#include "net/stream/connection.h"

namespace belfry::frontend::web {

std::unique_ptr<belfry::http::HandlerFactory> OpenClient(const WebContext& context,
                                                         const stream::Connection& connection,
                                                         belfry::http::Throttle& throttle);

}  // namespace belfry::frontend::web
