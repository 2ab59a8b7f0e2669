// SPDX-License-Identifier: Apache-2.0
//
// Lists the processes that may hold a lease (node_leases.h), and the processes that recently gave
// theirs up. Merging lists in any order gives the same result.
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
  // How long a holder stays listed after its last request. Longer than any lease.
  static constexpr Duration kListedFor = std::chrono::hours(1);

  // Lists a process that requests a lease, and ends the entries of its node's other processes.
  // Returns false if the requested renewal has already ended.
  bool Add(const peer::v1::LeaseHolder& holder, Instant now);
  // Records that the process has given up its leases up to `renewal`.
  void End(const std::string& node_id, uint64_t incarnation, uint32_t renewal, Instant now);
  // Ends the leases of all listed processes of the node.
  void Remove(const std::string& node_id, Instant now);
  // Merges another list. Entries without `seconds`, such as those read from disk, restart their
  // expiry time.
  void Merge(const peer::v1::LeaseList& others, Instant now);
  void Expire(Instant now);

  // Returns the nodes that have a process that may hold a lease.
  std::set<std::string> holders() const;
  // Whether any process of the node may have requested a lease after `time`.
  bool HasAskedSince(const std::string& node_id, Instant time) const;
  peer::v1::LeaseList ToSend(Instant now, bool only_ended = false) const;
  peer::v1::LeaseList ToStore() const;

  // Increases whenever the result of ToStore changes.
  uint64_t generation() const { return generation_; }
  // Returns the generation in which the holder's entry last changed, or a future generation if the
  // holder is not listed.
  uint64_t GenerationOf(const peer::v1::LeaseHolder& holder) const;

 private:
  // A node ID and an incarnation.
  using Key = std::pair<std::string, uint64_t>;
  struct Entry {
    uint32_t renewal = 0;
    uint32_t ended = 0;
    Instant until{};
    uint64_t generation = 0;

    bool holds() const { return renewal > ended; }
  };

  // Raises the entry's counters to at least these values, and keeps the entry for `time`. Zero
  // means the full time of a new entry.
  const Entry& Raise(const Key& key, uint32_t renewal, uint32_t ended, Instant now,
                     Duration time = {});

  std::map<Key, Entry> entries_;
  uint64_t generation_ = 0;
};

}  // namespace belfry::replicas
