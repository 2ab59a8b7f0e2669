// SPDX-License-Identifier: Apache-2.0
//
// A barrier that travels among the records from several threads to several destinations, and
// reports when all its copies have arrived. All earlier records have then arrived, too.
//
// Threads: Thread-safe. `done` runs on the thread of the last Arrive.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <utility>

#include "common/ref_counted.h"

namespace belfry::core {

class Marker final : public RefCounted {
 public:
  // Each of the `senders` calls Expect for every copy that it sends, and then Arrive for itself.
  Marker(size_t senders, std::function<void()> done) : missing_(senders), done_(std::move(done)) {}

  void Expect() const { ++missing_; }
  void Arrive() const {
    if (--missing_ == 0) done_();
  }

 private:
  mutable std::atomic<size_t> missing_;
  const std::function<void()> done_;
};

}  // namespace belfry::core
