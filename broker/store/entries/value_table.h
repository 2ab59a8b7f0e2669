// SPDX-License-Identifier: Apache-2.0
//
// The key-value entries of one topic, in memory. Their messages are packed into segments in offset
// order, without the topic's name, and a hash table finds them by key:
//
//     segment   │ first offset │ header [expiry] message │ header [expiry] message │ …
//
// An entry that is replaced or removed leaves a hole. A segment is repacked when a third of it is
// holes.
//
// Threads: Confined to its owner. Ownership: the budget, which is charged with the segments,
// outlives the table.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/store/entries/latest_values.h"
#include "broker/store/entries/value_chunk.h"

namespace belfry::store {

class ValueTable {
 public:
  using Value = LatestValues::Value;
  // The views are valid until the table changes.
  struct Entry {
    Value value{};
    std::string_view key{};
    // The encoded message, in two parts.
    std::string_view head{};
    std::string_view rest{};

    std::string message() const { return std::string(head).append(rest); }
  };

  // `budget` may be null.
  ValueTable(std::string_view topic, core::MemoryBudget* budget);
  ValueTable(const ValueTable&) = delete;
  ValueTable& operator=(const ValueTable&) = delete;
  ~ValueTable();

  uint64_t count() const { return index_.size(); }
  uint64_t message_bytes() const { return message_bytes_; }
  size_t memory_bytes() const { return bytes_ + index_.capacity() * sizeof(Slot); }
  std::optional<Entry> Find(std::string_view key) const;
  // Calls `visit` with the index and entry of each key that has one. Faster than a Find per key.
  void FindAll(std::span<const std::string_view> keys,
               absl::FunctionRef<void(size_t index, const Entry&)> visit) const;
  // Call at the start of each step of a loop over `count` keys. A lookup mostly waits for memory,
  // so this prefetches into the CPU cache what the next steps need.
  void PrefetchAhead(size_t step, size_t count,
                     absl::FunctionRef<std::string_view(size_t step)> key_of) const;
  std::optional<Entry> At(core::Offset offset) const;
  // Visits the entries in [from, to) in offset order, until `visit` returns false.
  void ForEach(core::Offset from, core::Offset to,
               absl::FunctionRef<bool(const Entry&)> visit) const;
  // Adds the entries that the chunk's request asks for.
  void Read(ValueChunk& chunk) const;

  // The offset must exceed all earlier ones. `key` must point into `message`.
  void Set(const Value& value, std::string_view message, std::string_view key);
  void Remove(std::string_view key);
  void RemoveBefore(core::Offset end);

  // Returns the earliest expiry of any entry.
  int64_t due_us() const {
    return due_.empty() ? std::numeric_limits<int64_t>::max() : due_.begin()->first.time_us;
  }
  // Returns up to `most` expired entries, in offset order.
  std::vector<Entry> Expired(int64_t now_us, size_t most) const;
  bool has_ephemeral_keys() const {
    return !due_.empty() && due_.rbegin()->first.time_us == LatestValues::kHeld;
  }

 private:
  struct Header;
  struct Segment {
    // Never grows beyond its first capacity, because the index points into it.
    std::vector<char> bytes{};
    // Bytes of live entries, excluding holes.
    size_t live = 0;
  };
  // Segments by their first offset. The key stays when that entry is removed.
  using Segments = absl::btree_map<core::Offset, Segment>;
  struct Due {
    int64_t time_us = 0;
    core::Offset segment = 0;
    auto operator<=>(const Due&) const = default;
  };
  struct Slot {
    mutable Header* header = nullptr;
  };
  struct HashedKey {
    std::string_view key{};
    size_t hash = 0;
  };
  // A probe that equals any key with a similar hash, so that a search does not read the entry's
  // key.
  struct Hash {
    size_t hash = 0;
  };
  // The hash and the equality of slots and keys.
  struct ByKey {
    using is_transparent = void;
    size_t operator()(std::string_view key) const;
    size_t operator()(Slot slot) const;
    size_t operator()(const HashedKey& key) const { return key.hash; }
    size_t operator()(Hash hash) const { return hash.hash; }
    bool operator()(Slot slot, std::string_view key) const;
    bool operator()(Slot slot, const HashedKey& key) const { return (*this)(slot, key.key); }
    bool operator()(Slot /*slot*/, Hash /*hash*/) const { return true; }
    bool operator()(Slot one, Slot other) const;
  };

  // Prefetches the slots of up to kPrefetchBatch keys, and then their entries. Fills in `hashes`.
  template <class KeyOf>
  void Prefetch(size_t begin, std::span<size_t> hashes, const KeyOf& key_of) const;
  // Calls visit(size_t index, const Header&).
  template <class Keys, class Visit>
  void FindHeaders(const Keys& keys, const Visit& visit) const;
  Entry EntryOf(const Header& header) const;
  // `room` is the capacity for entries, in bytes.
  Segment NewSegment(core::Offset first, size_t room);
  // Returns the last segment, or a new one if the entry does not fit there.
  Segments::iterator SegmentFor(core::Offset offset, size_t size);
  // Turns an entry that is no longer in the index into a hole.
  void Release(Header& header);
  void PackIfSparse(core::Offset first);

  // The encoded topic field with which the topic's messages begin.
  std::string topic_field_;
  core::MemoryBudget* const budget_;
  Segments segments_;
  // The segment with the latest hole. Entries often change in the order in which they were set, so
  // repacking waits for a hole in another segment; this one may be empty by then.
  core::Offset latest_hole_ = 0;
  // The capacity of all segments.
  size_t bytes_ = 0;
  uint64_t message_bytes_ = 0;
  absl::flat_hash_set<Slot, ByKey, ByKey> index_;
  // Number of entries that expire at each time, by segment. One write usually needs one element.
  absl::btree_map<Due, uint32_t> due_;
};

}  // namespace belfry::store
