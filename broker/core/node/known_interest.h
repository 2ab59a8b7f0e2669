// SPDX-License-Identifier: Apache-2.0
//
// How far every live peer knows what this node wants, as a version of its interest table. A
// subscription that is younger waits: it joins the fan-out, and its client is told so, once all
// know it. Then whatever any node takes in afterwards reaches it. Without peers everything is
// known, and nobody waits. With SessionOptions::delivers_early, only the confirmation waits.
//
// The Redis server from which this node relays messages has to know the table in the same way.
//
// Threads: Thread-safe; Await and Leave for a reactor are called on it. Ownership: by the Node;
// SetKnownInterest (node_news.h) wakes those who wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>

#include "broker/core/node/destination.h"

namespace belfry::core {

class KnownInterest {
 public:
  static constexpr uint64_t kEverything = std::numeric_limits<uint64_t>::max();

  bool Covers(uint64_t version) const { return version <= version_.load() && version <= relayed(); }
  // Known to the peers.
  uint64_t version() const { return version_.load(); }
  // Known to the Redis server, the interest of peers included.
  uint64_t relayed() const { return relayed_.load(); }

  // This reactor has something to wait for, or nothing any more. Covers is to be asked again after
  // Await: it may have changed unseen before.
  void Await(DestinationId reactor) { waiting_.fetch_or(uint64_t{1} << reactor); }
  void Leave(DestinationId reactor) { waiting_.fetch_and(~(uint64_t{1} << reactor)); }

  // Returns the reactors that wait, as bits.
  uint64_t Set(uint64_t version) {
    version_.store(version);
    return waiting_.load();
  }
  uint64_t SetRelayed(uint64_t version) {
    relayed_.store(version);
    return waiting_.load();
  }

 private:
  // In one order with each other: who waits sees the new version, or is seen by who sets it.
  std::atomic<uint64_t> version_{kEverything};
  std::atomic<uint64_t> relayed_{kEverything};
  std::atomic<uint64_t> waiting_{0};
};

}  // namespace belfry::core
