// SPDX-License-Identifier: Apache-2.0
//
// One request to Pusher's HTTP API:
//
//     POST /apps/ID/events, /batch_events            GET /apps/ID/channels, /apps/ID/connections
//     POST /apps/ID/users/ID/terminate_connections   GET /apps/ID/channels/NAME, …/NAME/users
//
// Threads: Confined to the connection's reactor.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/api/context.h"
#include "broker/frontend/pusher/apps.h"
#include "net/http/handler.h"
#include "net/stream/connection.h"

namespace belfry::frontend::pusher {

inline constexpr std::string_view kApiPath = "/apps/";

// Refreshes the interest table with the current counts of all nodes, then calls `done` on any
// thread. Returns false, and does not call `done`, if there are no other nodes.
using AskCounts = std::function<bool(std::function<void()> done)>;

// A request, and what the web listener knows about its connection.
struct IncomingRequest {
  belfry::http::Request request;
  belfry::http::Responder& responder;
  const stream::Connection& connection;
  // Why web.origins rejects the page that sent the request. Empty if the page is allowed.
  std::string refused_site;
  // Why this node refuses the request, or kNone if it serves it.
  ErrorCode closed;
  // Marks the connection as a publisher, so that back-pressure applies to it from now on.
  std::function<void()> join_intake;
  // Returns true if the node has no room to turn this connection into a socket.
  std::function<bool()> refuses_socket;
};

// `context`, `apps` and `ask_counts` must outlive the handler.
std::unique_ptr<belfry::http::Handler> HandleApiRequest(const api::Context& context,
                                                        const Apps& apps,
                                                        const AskCounts& ask_counts,
                                                        IncomingRequest arrival);

}  // namespace belfry::frontend::pusher
