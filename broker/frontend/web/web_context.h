// SPDX-License-Identifier: Apache-2.0
//
// What all clients of the HTTP listener share.
//
// Threads: Immutable once serving. Ownership: everything pointed at outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "broker/api/context.h"
#include "common/topic/filter.h"
#include "net/rpc/call.h"

namespace belfry::frontend::pusher {
class Service;
}

namespace belfry::frontend::web {

struct WebContext {
  const api::Context& shared;
  size_t body_bytes_max = 8 << 20;
  // Of pages on other sites that may use this node, as browsers name them; "*": all.
  std::vector<std::string> origins{};
  // Clients connect by TLS.
  bool has_tls = false;
  bool behind_proxy = false;
  // The node has no room for this client's WebSocket or event stream. Thread-safe.
  std::function<bool(const rpc::PeerInfo&)> refuses_browser = [](const auto&) { return false; };
  // Null: the listener has none (tests).
  pusher::Service* pusher = nullptr;
};

}  // namespace belfry::frontend::web
