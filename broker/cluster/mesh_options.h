// SPDX-License-Identifier: Apache-2.0
//
// The bounds of the links between peers: times and sizes; and where this node is.
//
// Threads: Immutable. Units: bytes; Duration.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

#include "common/clock.h"

namespace belfry::cluster {

struct MeshOptions {
  // A peer without a sign of life for so long is dead: nobody waits for it any more. As long as
  // connections take to find out (PeerConnection).
  Duration dead_after = std::chrono::seconds(3);
  // So long the records for a peer that is away are kept, and its losses not told.
  Duration keep_for = std::chrono::seconds(30);
  // So long a starting node waits for its peers before it opens to clients without them. It asks
  // each once in any case.
  Duration join_timeout = std::chrono::seconds(10);
  // Of what waits for one peer. Beyond it the oldest is lost, announced.
  size_t queue_bytes = 64 << 20;
  // So far records are sent ahead of their acknowledgement: some 10 ms of a 1 GB/s link.
  size_t window_bytes = 8 << 20;
  // node.region, node.zone and cluster.trunks.
  std::string region{};
  std::string zone{};
  bool trunks = true;
};

}  // namespace belfry::cluster
