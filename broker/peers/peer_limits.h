// SPDX-License-Identifier: Apache-2.0
//
// What both ends of a peer connection agree on.
//
// Threads: Immutable.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/cluster/wire/peer_connection.h"
#include "net/rpc/connection_limits.h"

namespace belfry::peers {

// By cluster::PeerStream.
inline constexpr std::array<std::string_view, cluster::kPeerStreams> kPeerPaths = {
    "/belfry.peer.v1.Peer/Control", "/belfry.peer.v1.Peer/Records",  "/belfry.peer.v1.Peer/Logs",
    "/belfry.peer.v1.Peer/Looks",   "/belfry.peer.v1.Peer/Replicas", "/belfry.peer.v1.Peer/Trunk",
    "/belfry.peer.v1.Peer/Relay"};

using cluster::kPeerFrameBytesMax;
// As far as a peer may send ahead: 10 ms of a 400 MB/s link.
inline constexpr uint32_t kPeerWindowBytes = uint32_t{4} << 20;

inline rpc::ConnectionLimits PeerConnectionLimits() {
  rpc::ConnectionLimits limits;
  limits.stream_window_bytes = kPeerWindowBytes;
  // Records and logs may wait unread, and control gets through.
  limits.connection_window_bytes = cluster::kPeerStreams * kPeerWindowBytes;
  // Dead after three silent seconds, as the dialling end finds out by its own PINGs.
  limits.keepalive_interval = std::chrono::seconds(1);
  limits.keepalive_timeout = std::chrono::seconds(2);
  return limits;
}

}  // namespace belfry::peers
