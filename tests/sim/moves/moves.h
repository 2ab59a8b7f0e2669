// SPDX-License-Identifier: Apache-2.0
//
// Three nodes (move_node.h) whose topics get one, three and five copies in turn, while producers
// write to them and new topics begin. Settings reach each node at another time, changes are given
// up halfway, nodes are killed and cut off, and groups elect other leaders while the old ones still
// work. topic_truth.h checks what publishers and readers get. In the end each log has to be where
// the settings want it, and nowhere else.
//
// Threads: one run at a time, under a Scheduler. The same seed does the same each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace belfry::sim {

struct MovesResult {
  // What went wrong first; empty: nothing.
  std::string problem{};
  size_t acknowledged = 0;
  // Changes of settings that were made.
  size_t changes = 0;
  // Nodes that were killed, and leaders that were replaced, while logs moved.
  size_t faults = 0;

  bool operator==(const MovesResult&) const = default;
};

MovesResult RunMoves(uint64_t seed);

}  // namespace belfry::sim
