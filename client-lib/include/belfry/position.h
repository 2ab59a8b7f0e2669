// SPDX-License-Identifier: Apache-2.0
//
// Places in replay topics: of one message, and of a whole subscription. What a subscription has
// handled can be kept (PositionStore) and gone on from (Start::Resume), by another process too.
//
// Threads: Immutable values.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace belfry {

// A place in a replay topic: `epoch` is one log's life, offsets are contiguous from 0 in it.
struct Position {
  // Identifies the log; a topic whose log is replaced gets another.
  uint64_t epoch = 0;
  // The number of the message in that log.
  uint64_t offset = 0;

  // Compares all fields.
  friend bool operator==(const Position&, const Position&) = default;
};

// How far the commits of a broker's store had gone.
struct StorePosition {
  // Identifies the store.
  uint64_t store = 0;
  // The number of the commit.
  uint64_t sequence = 0;

  // Compares all fields.
  friend bool operator==(const StorePosition&, const StorePosition&) = default;
};

// Where a replay subscription stands.
struct Positions {
  // By topic: the position of the next message that is wanted.
  std::map<std::string, Position> topics{};
  // Topics that match and are not listed are read from their beginning.
  bool others_from_earliest = false;
  // Otherwise they are read from the first message that was stored after these commits.
  std::vector<StorePosition> others_after{};

  // Compares all fields.
  friend bool operator==(const Positions&, const Positions&) = default;
};

}  // namespace belfry
