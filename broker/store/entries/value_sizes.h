// SPDX-License-Identifier: Apache-2.0
//
// The size of one topic's key-value entries on disk, for operators.
//
// Recent entries (recent_values.h) are counted exactly. The size of an entry in rows is not stored,
// and reading it would slow down the write that replaces it, so rows count with their mean size.
// The writer updates the mean as it adds rows. The keeper measures it again from a sample after a
// start, and whenever a quarter of the rows have been replaced.
//
// Threads: the writer calls OnRowsAdded, SetRecent and Count, and the keeper TakeSampleDue and
// SetMean. A race between the two can only make the estimate worse.
#pragma once

#include <atomic>
#include <cstdint>

namespace belfry::store {

class ValueSizes {
 public:
  void OnRowsAdded(uint64_t count, uint64_t bytes) {
    if (count == 0) return;
    const double all = mean_ * static_cast<double>(rows_) + static_cast<double>(bytes);
    rows_ += static_cast<uint32_t>(count);
    mean_ = all / static_cast<double>(rows_);
  }
  void SetRecent(uint64_t count, uint64_t bytes) {
    recent_ = static_cast<uint32_t>(count);
    recent_bytes_ = bytes;
  }
  // Updates the number of rows from `values`, the total number of entries.
  void Count(uint64_t values) {
    const auto rows = static_cast<uint32_t>(values > recent_ ? values - recent_ : 0);
    const uint32_t before = rows_;
    if (rows == before) return;
    rows_ = rows;
    unsampled_ += rows > before ? rows - before : before - rows;
  }
  bool TakeSampleDue() {
    return rows_ != 0 && unsampled_ > rows_ / 4 && unsampled_.exchange(0) != 0;
  }
  void SetMean(double bytes) { mean_ = bytes; }

  uint64_t bytes() const {
    return recent_bytes_ + static_cast<uint64_t>(mean_ * static_cast<double>(rows_));
  }

 private:
  std::atomic<uint64_t> recent_bytes_{0};
  std::atomic<double> mean_{0};
  uint32_t recent_ = 0;
  std::atomic<uint32_t> rows_{0};
  // The number of rows of unknown size that were added or removed since the last sample.
  std::atomic<uint32_t> unsampled_{0};
};

}  // namespace belfry::store
