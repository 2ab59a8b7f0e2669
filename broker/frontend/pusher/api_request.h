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

// Calls `done`, on any thread, when the interest table has the counts that all nodes have now.
// False: there are no other nodes.
using AskCounts = std::function<bool(std::function<void()> done)>;

// How a request has come in.
struct Arrival {
  belfry::http::Request request;
  belfry::http::Responder& responder;
  const stream::Connection& connection;
  // Why its page may not use this node (web.origins). Empty: it may.
  std::string refused_site;
  // Why this node does not serve the request. kNone: it does.
  ErrorCode closed;
  // The connection publishes, and takes part in back-pressure from now on.
  std::function<void()> join_intake;
  // The node has no room for a socket on this connection.
  std::function<bool()> refuses_socket;
};

// All arguments but the last outlive the handler.
std::unique_ptr<belfry::http::Handler> HandleApiRequest(const api::Context& context,
                                                        const Apps& apps,
                                                        const AskCounts& ask_counts,
                                                        Arrival arrival);

}  // namespace belfry::frontend::pusher
