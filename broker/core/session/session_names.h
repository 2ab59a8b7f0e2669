// SPDX-License-Identifier: Apache-2.0
//
// Finds the sessions of a reactor by client name or user name (client_names.h). The index holds
// only hashes, so the caller must verify each match.
//
// Threads: Confined to its reactor.
#pragma once

#include <absl/container/btree_set.h>

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "broker/core/node/session_directory.h"
#include "common/client_names.h"
#include "common/fnv1a.h"

namespace belfry::core {

class SessionNames {
 public:
  // A hash is 0 if the session lacks that name.
  using Hashes = std::array<uint64_t, 3>;

  Hashes Add(SessionId session, std::string_view client_id, std::string_view address,
             std::string_view user) {
    const Hashes hashes = {HashOf(client_id), HashOf(ShortClientName(client_id, address)),
                           HashOf(user)};
    for (const uint64_t hash : hashes) {
      if (hash != 0) entries_.emplace(hash, session);
    }
    return hashes;
  }
  void Remove(SessionId session, const Hashes& hashes) {
    for (const uint64_t hash : hashes) entries_.erase({hash, session});
  }

  // Returns the lowest session id above `after` that has this name, or 0 if there is none.
  SessionId Next(std::string_view name, SessionId after) const {
    const uint64_t hash = HashOf(name);
    const auto next = entries_.upper_bound({hash, after});
    return next != entries_.end() && next->first == hash ? next->second : 0;
  }

 private:
  static uint64_t HashOf(std::string_view name) { return name.empty() ? 0 : Fnv1a(name) | 1; }

  absl::btree_set<std::pair<uint64_t, SessionId>> entries_;
};

}  // namespace belfry::core
