// SPDX-License-Identifier: Apache-2.0
//
// Caches the interest table's matches for the topics that one reactor has routed recently, so that
// reactors that publish to the same topic do not contend for the table's locks.
//
// Threads: Confined to its reactor. Ownership: the table outlives it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/node/interest_table.h"

namespace belfry::core {

class MatchCache {
 public:
  explicit MatchCache(const InterestTable& table) : table_(table) {}

  // See InterestTable::Find.
  InterestTable::Match Find(std::string_view topic, uint64_t hash) {
    if (entries_.empty()) entries_.resize(kEntries);
    Entry& entry = entries_[hash % kEntries];
    // Read the version first, so that the generation reflects every change up to that version.
    const uint64_t version = table_.version();
    const uint64_t generation = table_.Generation(hash);
    if (entry.hash == hash && entry.generation == generation && entry.topic == topic) {
      entry.match.version = std::max(entry.match.version, version);
      return entry.match;
    }
    entry.hash = hash;
    entry.generation = generation;
    entry.topic = topic;
    return entry.match = table_.Find(topic, hash);
  }

 private:
  static constexpr size_t kEntries = 1024;
  struct Entry {
    uint64_t hash = 0;
    uint64_t generation = UINT64_MAX;
    std::string topic;
    InterestTable::Match match;
  };

  const InterestTable& table_;
  // Direct-mapped by hash: a colliding topic evicts the entry.
  std::vector<Entry> entries_;
};

}  // namespace belfry::core
