// SPDX-License-Identifier: Apache-2.0
//
// Sends a client back to its region, once that has a node again. A client's region is that of its
// first session. Resume tokens carry it from node to node, because every client library offers its
// last token in each Hello:
//
//     token := mark:1 hash-of-region:3 sessions-abroad:1 random:11
//
// A move ends the session, so a client is not sent back while it receives live messages.
//
// Threads: Confined to the session's reactor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/client_endpoints.h"
#include "common/clock.h"

namespace belfry::frontend::grpc {

// Returns the resume token of a new session. `offered` is the token in the client's Hello, and
// `region` is this node's region.
std::string WithHomeRegion(std::string random_token, std::string_view offered,
                           std::string_view region);

class HomeRegion {
 public:
  static constexpr Duration kCheckEvery = std::chrono::seconds(1);

  // Returns nullopt if the session is in its client's region, or the client has no region.
  static std::optional<HomeRegion> Of(std::string_view token);

  void OnLiveMessage() { is_busy_ = true; }
  // Called every kCheckEvery. Returns the nodes to which the client should move now, if any.
  std::vector<std::string> Check(const api::ClientEndpoints::List& nodes);

 private:
  HomeRegion(std::string_view hash, Duration patience) : hash_(hash), patience_(patience) {}

  std::string hash_;
  // How long the region must have had a node before the client moves, and how long it has had one.
  Duration patience_;
  Duration served_for_{0};
  bool is_busy_ = false;
};

}  // namespace belfry::frontend::grpc
