// SPDX-License-Identifier: Apache-2.0
//
// The processes that may hold a lease (leases.h), and those that have lately given theirs up. Lists
// are merged in any order, with the same result.
//
// Threads: a value. No I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "common/clock.h"

namespace belfry::replicas {

class LeaseList {
 public:
  // After a holder's last request. Longer than any lease.
  static constexpr Duration kListedFor = std::chrono::hours(1);

  // The holder asks for a lease, so earlier processes of its node have ended. False: this renewal
  // has ended, too.
  bool Add(const peer::v1::LeaseHolder& holder, Instant now);
  // The process has given up its leases up to this renewal.
  void End(const std::string& node_id, uint64_t incarnation, uint32_t renewal, Instant now);
  // Of all listed processes of the node.
  void Remove(const std::string& node_id, Instant now);
  // Entries without `seconds`, as from the disk, begin their time again.
  void Merge(const peer::v1::LeaseList& others, Instant now);
  void Expire(Instant now);

  // The nodes of which a process may hold a lease.
  std::set<std::string> holders() const;
  peer::v1::LeaseList ToSend(Instant now, bool only_ended = false) const;
  peer::v1::LeaseList ToStore() const;

  // Rises whenever ToStore changes.
  uint64_t generation() const { return generation_; }
  // The generation from which on the holder's entry is as it is now.
  uint64_t GenerationOf(const peer::v1::LeaseHolder& holder) const;

 private:
  using Key = std::pair<std::string, uint64_t>;
  struct Entry {
    uint32_t renewal = 0;
    uint32_t ended = 0;
    Instant until{};
    uint64_t generation = 0;

    bool holds() const { return renewal > ended; }
  };

  // `time`: for which the entry stays; none: as long as a new one.
  const Entry& Raise(const Key& key, uint32_t renewal, uint32_t ended, Instant now,
                     Duration time = {});

  std::map<Key, Entry> entries_;
  uint64_t generation_ = 0;
};

}  // namespace belfry::replicas
