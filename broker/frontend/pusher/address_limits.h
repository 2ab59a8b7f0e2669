// SPDX-License-Identifier: Apache-2.0
//
// Limits how many sockets each client address has on this node, and how fast it opens them. An IPv6
// client has a whole /64, which counts as one address.
//
// Threads: Thread-safe.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string>

#include "common/clock.h"
#include "common/mutex.h"
#include "net/reactor/token_bucket.h"

namespace belfry::frontend::pusher {

class AddressLimits {
 public:
  // Counts a new socket of `host`, a numeric address without a port. Returns false if the address
  // already has `most` sockets, or has opened too many recently.
  [[nodiscard]] bool Enter(const std::string& host, uint64_t most, Instant now);
  void Leave(const std::string& host);
  // Forgets addresses that have no sockets and have opened none recently.
  void Sweep(Instant now);
  size_t size() const;

 private:
  struct Address {
    reactor::TokenBucket openings;
    uint64_t most = 0;
    uint64_t sockets = 0;
    Instant entered_at{};
  };

  mutable Mutex mutex_;
  absl::flat_hash_map<std::string, Address> addresses_ BELFRY_GUARDED_BY(mutex_);
  Instant swept_at_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::frontend::pusher
