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
  // Of the interest table, when it was matched: subscriptions made since do not get it.
  uint64_t interest_version = 0;
  // The cut number of the node that has routed it first.
  Cut cut = 0;
  // Without a parcel, one of these stands in its place.
  Ref<const PeerLoss> loss{};
  Ref<const Marker> marker{};

  // For bounds of queues.
  size_t messages() const { return parcel ? parcel.messages() : 1; }
};

}  // namespace belfry::core
