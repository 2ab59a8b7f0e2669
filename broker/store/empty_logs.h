// SPDX-License-Identifier: Apache-2.0
//
// A store keeps only so many logs that have neither messages nor values. Beyond that it forgets
// those that have been empty for longest, unless somebody subscribes to them by name:
//
//     empty ─ too many ─▶ idle ─ not opened for a second ─▶ forgotten
//
// Publishers open an idle log again, which keeps it, so that none of their appends meets its end.
//
// `Topic` is counted, and has a `handle` and a `bool is_listed_empty` that is this class's alone.
//
// Threads: Confined to its owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <limits>
#include <utility>
#include <vector>

#include "broker/core/node/interest_table.h"
#include "common/clock.h"
#include "common/ref_counted.h"

namespace belfry::store {

struct EmptyLogOptions {
  size_t kept = std::numeric_limits<size_t>::max();
  // Outlives the store. Null: nobody subscribes.
  const core::InterestTable* interest = nullptr;
};

template <class Topic>
class EmptyLogs {
 public:
  explicit EmptyLogs(EmptyLogOptions options) : options_(options) {}

  void AddIfEmpty(const Ref<Topic>& topic) {
    if (options_.kept == EmptyLogOptions().kept || !IsEmpty(*topic)) return;
    if (!std::exchange(topic->is_listed_empty, true)) empty_.push_back(topic);
  }

  // The logs to forget now, each if it is still idle and empty.
  std::vector<Ref<Topic>> Step(Duration now) {
    if (now - stepped_ < std::chrono::seconds(1)) return {};
    stepped_ = now;
    std::vector<Ref<Topic>> ripe = std::exchange(idle_, {});
    std::erase_if(ripe, [this](const Ref<Topic>& topic) {
      if (topic->handle->idle() && !IsRead(*topic)) return false;
      topic->handle->SetIdle(false);
      AddIfEmpty(topic);
      return true;
    });
    Take(read_, std::min(read_.size(), kReadPerStep));
    Take(empty_, std::min(empty_.size() - std::min(empty_.size(), options_.kept), kPerStep));
    return ripe;
  }

 private:
  static constexpr size_t kPerStep = 10'000;
  static constexpr size_t kReadPerStep = 500;

  static bool IsEmpty(const Topic& topic) { return !topic.handle->dead() && topic.handle->empty(); }
  bool IsRead(const Topic& topic) const {
    if (options_.interest == nullptr) return false;
    const auto subscribers = options_.interest->SubscribersOf(topic.handle->name());
    return subscribers.active != 0 || subscribers.away != 0;
  }
  void Take(std::deque<Ref<Topic>>& queue, size_t count) {
    for (; count > 0; --count) {
      Ref<Topic> topic = std::move(queue.front());
      queue.pop_front();
      const bool is_empty = IsEmpty(*topic);
      topic->is_listed_empty = is_empty && IsRead(*topic);
      if (topic->is_listed_empty) {
        read_.push_back(std::move(topic));
      } else if (is_empty) {
        topic->handle->SetIdle(true);
        idle_.push_back(std::move(topic));
      }
    }
  }

  const EmptyLogOptions options_;
  Duration stepped_{0};
  std::deque<Ref<Topic>> empty_;
  // Those that stay for their subscribers.
  std::deque<Ref<Topic>> read_;
  std::vector<Ref<Topic>> idle_;
};

}  // namespace belfry::store
