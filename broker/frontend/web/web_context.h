// SPDX-License-Identifier: Apache-2.0
//
// What all clients of the HTTP listener share.
//
// Threads: Immutable once serving, except for the atomic. Ownership: everything pointed at outlives
// it.
#pragma once

#include <atomic>
#include <cstdint>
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
  // The origins of other sites whose pages may use this node. "*" allows all.
  std::vector<std::string> origins{};
  // Whether clients connect with TLS.
  bool has_tls = false;
  bool behind_proxy = false;
  // Returns true if the node has no room for this client's WebSocket or event stream. Thread-safe.
  std::function<bool(const rpc::PeerInfo&)> refuses_browser = [](const auto&) { return false; };
  // Who may use the routes that are not Pusher's. Apps expose the listener to the public, also
  // through a proxy on this machine, so without logins those routes would show every channel.
  enum class OtherRoutes : uint8_t { kOpen, kLocal, kClosed };
  std::atomic<OtherRoutes> other_routes{OtherRoutes::kOpen};
  // Null only in tests.
  pusher::Service* pusher = nullptr;
};

}  // namespace belfry::frontend::web
