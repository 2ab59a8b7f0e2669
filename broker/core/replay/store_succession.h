// SPDX-License-Identifier: Apache-2.0
//
// Compares the stores of a listing with those of a reader's checkpoint.
//
// Threads: pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "broker/core/replay/replay_catalog.h"

namespace belfry::core {

// The stores of a checkpoint that a complete listing must contain, unless they have ended.
enum class ExpectedStores : uint8_t { kServing, kAllMemory, kAll };

inline bool LacksStore(const ReplayCatalog::Listing& listing,
                       const std::vector<StorePosition>& checkpoint, bool in_memory) {
  return std::ranges::any_of(checkpoint, [&](const StorePosition& known) {
    return IsMemoryStore(known.store) == in_memory && !SequenceOf(listing.committed, known.store);
  });
}

// Whether a store that the checkpoint names has been replaced, and may have had matching topics.
inline bool ShowsReplacedStore(const ReplayCatalog::Listing& listing,
                               const std::vector<StorePosition>& checkpoint,
                               ExpectedStores expected) {
  const bool lacks_memory = LacksStore(listing, checkpoint, /*in_memory=*/true);
  const bool lacks_disk = LacksStore(listing, checkpoint, /*in_memory=*/false);
  return std::ranges::any_of(listing.serving, [&](uint64_t store) {
    const bool is_new = !SequenceOf(checkpoint, store);
    if (!IsMemoryStore(store)) return lacks_disk && is_new;
    // In positions that 0.4 saved, in-memory stores have no tag, and look like disks.
    if (is_new || expected == ExpectedStores::kAll) return lacks_memory || lacks_disk;
    return lacks_memory && expected == ExpectedStores::kAllMemory;
  });
}

}  // namespace belfry::core
