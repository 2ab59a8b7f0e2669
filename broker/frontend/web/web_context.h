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
  // The origins of other sites whose pages may use this node. "*" allows all.
  std::vector<std::string> origins{};
  // Whether clients connect with TLS.
  bool has_tls = false;
  bool behind_proxy = false;
  // Returns true if the node has no room for this client's WebSocket or event stream. Thread-safe.
  std::function<bool(const rpc::PeerInfo&)> refuses_browser = [](const auto&) { return false; };
  // Null only in tests.
  pusher::Service* pusher = nullptr;
};

}  // namespace belfry::frontend::web
