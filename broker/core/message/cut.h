// SPDX-License-Identifier: Apache-2.0
//
// A cut divides the live messages of a cluster into those before it and those after it, in the same
// way at every destination (ADR 0042). Each node has a cut number, and stamps it on what it routes.
// The messages before cut k are those with a lower stamp.
//
// Threads: CutNumber is Thread-safe; CutRange is a value.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>

namespace belfry::core {

using Cut = uint64_t;

// A monotonic counter. A node raises it to each number that a peer sends, so that an effect never
// has a lower stamp than its cause.
class CutNumber {
 public:
  Cut Get() const { return number_.load(); }
  void RaiseTo(Cut cut) {
    for (Cut now = Get(); now < cut && !number_.compare_exchange_weak(now, cut);) {
    }
  }

 private:
  std::atomic<Cut> number_{0};
};

// The stamps that a lane accepts; by default, all.
class CutRange {
 public:
  CutRange() = default;
  static CutRange Before(Cut cut) { return {0, cut}; }
  static CutRange From(Cut cut) { return {cut, kEnd - cut}; }
  static CutRange None() { return {0, 0}; }

  bool Contains(Cut stamp) const { return stamp - first_ < count_; }
  bool operator==(const CutRange&) const = default;

 private:
  static constexpr Cut kEnd = std::numeric_limits<Cut>::max();

  CutRange(Cut first, Cut count) : first_(first), count_(count) {}

  Cut first_ = 0;
  Cut count_ = kEnd;
};

}  // namespace belfry::core
