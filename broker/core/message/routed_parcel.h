// SPDX-License-Identifier: Apache-2.0
//
// Messages on their way to a destination that has interest in them.
//
// Threads: a value.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/core/message/cut.h"
#include "broker/core/message/marker.h"
#include "broker/core/message/parcel.h"
#include "broker/core/message/peer_loss.h"
#include "common/ref_counted.h"

namespace belfry::core {

struct RoutedParcel {
  Parcel parcel;
  // The interest table's version at the time of the match. Later subscriptions do not get the
  // parcel.
  uint64_t interest_version = 0;
  // The cut number of the node that first routed the parcel.
  Cut cut = 0;
  // If there is no parcel, one of these two is set instead.
  Ref<const PeerLoss> loss{};
  Ref<const Marker> marker{};

  // Returns the count that applies to queue limits.
  size_t messages() const { return parcel ? parcel.messages() : 1; }
};

}  // namespace belfry::core
