// SPDX-License-Identifier: Apache-2.0
//
// Assigns a new connection to the reactor with the fewest connections. The first few connections
// share reactor 0, because a message that crosses to another reactor costs a second turn, and also
// a wake-up unless the sending thread runs that turn (Reactor::WakeOrServe).
//
// Threads: any.
#pragma once

#include <cstddef>

namespace belfry::reactor {

// Enough for two application servers, each with one connection to publish and one to subscribe.
inline constexpr size_t kConnectionsTogether = 4;

// Returns the reactor's index. `load(i)` returns the number of connections on reactor i. Requires
// at least one reactor.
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
