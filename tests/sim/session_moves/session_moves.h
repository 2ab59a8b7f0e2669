// SPDX-License-Identifier: Apache-2.0
//
// Three to five nodes are drained and stopped in turn, sometimes two at once, while their clients
// (moving_client.h) subscribe and publish. Each reactor, each stream of each link, and each
// client's connection runs at a speed of its own, and some stand still for a while. One topic has a
// log, whose leader changes.
//
// One seed in three is calm: time passes only when all is at rest, and leaders hand over in order.
// In the others, nodes are killed or join; links break and overflow;
// leaders are elected; and clients break, stall, dial the wrong node or ignore GoAway. live_truth.h
// judges.
//
// Threads: Confined to the test. All that happens follows from the seed.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "broker/core/node/session_moves.h"

namespace belfry::sim {

struct SessionMovesResult {
  // What went wrong first, beginning with its kind and a colon; empty: nothing.
  std::string problem{};
  size_t delivered = 0;
  size_t gaps = 0;
  // By core::MoveResult, as the nodes have counted them.
  std::array<uint64_t, core::kMoveCauses.size()> moves{};
};

// With BELFRY_SIM_LOG set, prints the operations, the faults and what the clients get.
SessionMovesResult RunSessionMoves(uint64_t seed);

}  // namespace belfry::sim
