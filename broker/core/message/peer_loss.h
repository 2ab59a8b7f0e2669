// SPDX-License-Identifier: Apache-2.0
//
// Records from a peer or from redis.upstream that never came, on the way to the sessions concerned:
// it travels among the other records from there, so that it stands at its place between them in
// every lane.
//
// Threads: Immutable. Ownership: shared by reference by the reactors that are told.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/core/message/gap.h"
#include "common/ref_counted.h"

namespace belfry::core {

struct PeerLoss final : RefCounted {
  PeerLoss(Gap gap_in, uint64_t known_through_in)
      : gap(std::move(gap_in)), known_through(known_through_in) {}

  // With topics: every live lane that matches one is told how much of it was lost; as with records,
  // subscriptions younger than RoutedParcel::interest_version are not concerned. Without: lanes are
  // told that something was, and nobody knows how much.
  const Gap gap;
  // Of an unknown loss: lanes concern it that have a subscription younger than this version of the
  // interest table. 0: all.
  const uint64_t known_through;
};

}  // namespace belfry::core
