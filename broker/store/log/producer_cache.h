// SPDX-License-Identifier: Apache-2.0
//
// The windows of the producers that were used last, over all topics of a store, in bounded memory.
//
// Threads: Confined to its owner. Ownership: a window that was given stays until Shrink. Units:
// bytes, as the heap counts them.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/message/memory_budget.h"
#include "broker/store/log/producer_window.h"

namespace belfry::store {

class ProducerCache {
 public:
  // Of one store's: enough for the windows of ten thousand busy producers, or for three hundred
  // thousand that have stored one batch each.
  static constexpr size_t kBytesMax = 64 << 20;

  // Of a store that is one of `stores` on a node with this budget; null: there is none.
  static size_t BytesWithin(const core::MemoryBudget* budget, size_t stores = 1) {
    constexpr size_t kPartsOfBudget = 32;
    const size_t limit = budget == nullptr ? 0 : budget->limit();
    return (limit == 0 ? kBytesMax : std::min(kBytesMax, limit / kPartsOfBudget)) / stores;
  }

  // `exists`: whether the store still has the topic with this id.
  ProducerCache(size_t bytes_max, std::function<bool(uint64_t)> exists)
      : bytes_max_(bytes_max), exists_(std::move(exists)) {}
  ProducerCache(const ProducerCache&) = delete;
  ProducerCache& operator=(const ProducerCache&) = delete;

  // Of a producer that is not here, what `load` gives: a ProducerWindow.
  template <class Load>
  const ProducerWindow& Use(uint64_t topic, std::string_view producer, Load&& load) {
    const auto found = index_.find(Key{topic, producer});
    if (found == index_.end()) {
      entries_.push_front({topic, std::string(producer), load()});
      index_.insert(entries_.begin());
      bytes_ += BytesOf(entries_.front());
      checks_due_ += kChecksPerEntry;
    } else {
      if (next_check_ == *found) ++next_check_;
      entries_.splice(entries_.begin(), entries_, *found);
    }
    return entries_.front().window;
  }
  // To the window that was used last.
  void Add(const ProducerWindow::Batch& batch);
  // The one that was used last: it is loaded again when it is used.
  void Forget() { Erase(entries_.begin()); }
  // Forgets those that were not used for longest until the rest is within bounds; not the one that
  // was used last. Also forgets some of those whose topic is gone.
  void Shrink();

  size_t memory_bytes() const { return bytes_; }

 private:
  struct Entry {
    uint64_t topic;
    std::string producer;
    ProducerWindow window;
  };
  using Place = std::list<Entry>::iterator;
  struct Key {
    uint64_t topic;
    std::string_view producer;

    Key(uint64_t the_topic, std::string_view the_producer)
        : topic(the_topic), producer(the_producer) {}
    // So that an entry is found by what it holds itself.
    Key(Place place) : Key(place->topic, place->producer) {}
    bool operator==(const Key&) const = default;
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(const Key& key) const {
      return std::hash<std::string_view>()(key.producer) + key.topic * 0x9e3779b97f4a7c15;
    }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Key& a, const Key& b) const { return a == b; }
  };

  // More than one, so that the windows of topics that are gone leave faster than new ones come.
  static constexpr size_t kChecksPerEntry = 3;

  static size_t BytesOf(const Entry& entry);
  void Erase(Place place);

  const size_t bytes_max_;
  const std::function<bool(uint64_t)> exists_;
  size_t bytes_ = 0;
  // The one that was used last first.
  std::list<Entry> entries_;
  absl::flat_hash_set<Place, Hash, Equal> index_;
  // The entries are checked in turn for whether their topics exist.
  Place next_check_ = entries_.end();
  size_t checks_due_ = 0;
};

}  // namespace belfry::store
