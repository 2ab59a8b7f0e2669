// SPDX-License-Identifier: Apache-2.0
//
// Whether the interest table counts a session's subscriptions as active: those of a parked one are
// not shown as subscribers. To take very many out of the count would hold up all others on the
// reactor when the client's connection breaks, and again when it is back; so these stay counted,
// but for Session::holders_.
//
// Threads: a pure function.
#pragma once

#include <cstddef>

#include "broker/core/routing/subscription.h"

namespace belfry::core {

// The answer does not change while a session is parked: it gets no new subscription then, and
// without one the set's capacity stays as it is, also when some are erased.
inline bool AreCountedActive(const SubscriptionSet& subscriptions, bool parked) {
  constexpr size_t kCapacityMax = 8191;  // for some 7,000
  return !parked || subscriptions.capacity() > kCapacityMax;
}

}  // namespace belfry::core
