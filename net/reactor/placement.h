// SPDX-License-Identifier: Apache-2.0
//
// Which reactor a new connection goes to: the one that has the fewest. But the first few stay
// together, because a message that crosses to another reactor costs a second turn, and a wake-up
// unless its own reactor takes that turn (Reactor::WakeOrServe).
//
// Threads: any.
#pragma once

#include <cstddef>

namespace belfry::reactor {

// Two application servers that have one connection to publish and one to subscribe.
inline constexpr size_t kConnectionsTogether = 4;

// load(i): how many the reactor i has. At least one reactor.
template <class Load>
size_t PlaceOfNext(size_t reactors, Load load) {
  if (load(0) < kConnectionsTogether) return 0;
  size_t place = 0;
  for (size_t i = 1; i < reactors; ++i) {
    if (load(i) < load(place)) place = i;
  }
  return place;
}

}  // namespace belfry::reactor
