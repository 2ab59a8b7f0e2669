// SPDX-License-Identifier: Apache-2.0
//
// A set of offsets, stored as half-open ranges.
//
// Threads: a value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>

#include "broker/core/message/position.h"

namespace belfry::groups {

class OffsetRanges {
 public:
  using Offset = core::Offset;

  // Decode and Encode use the (distance, length) pairs of StoredGroup.settled_letters.
  template <class Numbers>
  static OffsetRanges Decode(const Numbers& numbers) {
    OffsetRanges decoded;
    Offset end = 0;
    for (int i = 0; i + 1 < numbers.size(); i += 2) {
      const Offset from = end + numbers[i];
      end = from + numbers[i + 1];
      decoded.Add(from, end);
    }
    return decoded;
  }
  template <class Numbers>
  void Encode(Numbers& numbers) const {
    numbers.Clear();
    Offset end = 0;
    for (const auto& [from, to] : ranges_) {
      numbers.Add(from - end);
      numbers.Add(to - from);
      end = to;
    }
  }

  // Adds the offsets in [from, to).
  void Add(Offset from, Offset to) {
    if (from >= to) return;
    auto next = ranges_.upper_bound(to);
    while (next != ranges_.begin() && std::prev(next)->second >= from) {
      from = std::min(from, std::prev(next)->first);
      to = std::max(to, std::prev(next)->second);
      next = ranges_.erase(std::prev(next));
    }
    ranges_.emplace_hint(next, from, to);
  }
  void Remove(Offset from, Offset to) {
    if (from >= to) return;
    Add(from, to);
    const auto around = ranges_.extract(std::prev(ranges_.upper_bound(from)));
    Add(around.key(), from);
    Add(to, around.mapped());
  }
  void Remove(const OffsetRanges& others) {
    for (const auto& [from, to] : others.ranges_) Remove(from, to);
  }

  bool Contains(Offset offset) const {
    const auto next = ranges_.upper_bound(offset);
    return next != ranges_.begin() && std::prev(next)->second > offset;
  }
  uint64_t count() const {
    uint64_t count = 0;
    for (const auto& [from, to] : ranges_) count += to - from;
    return count;
  }
  // Maps the start of each range to its end. Ranges neither overlap nor touch.
  const std::map<Offset, Offset>& ranges() const { return ranges_; }

 private:
  std::map<Offset, Offset> ranges_;
};

}  // namespace belfry::groups
