// SPDX-License-Identifier: Apache-2.0
//
// Limits the number of logs that have neither messages nor key-value entries. Beyond the limit, the
// store forgets the logs that have been empty longest, unless a client subscribes to them by name:
//
//     empty ─ too many ─▶ idle ─ not opened for a second ─▶ forgotten
//
// A publisher reopens an idle log before appending, which keeps the log. No append therefore
// reaches a log that is being forgotten.
//
// `Topic` is reference-counted, and has a `handle` and a `bool is_listed_empty` that only this
// class uses.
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
  // Maximum number of empty logs to keep.
  size_t kept = std::numeric_limits<size_t>::max();
  // The table must outlive the store. Null means that no log has subscribers.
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

  // Returns the logs to forget now. The caller must check that each is still idle and empty.
  std::vector<Ref<Topic>> Step(Duration now) {
    if (now - stepped_ < std::chrono::seconds(1)) return {};
    stepped_ = now;
    std::vector<Ref<Topic>> to_forget = std::exchange(idle_, {});
    std::erase_if(to_forget, [this](const Ref<Topic>& topic) {
      if (topic->handle->idle() && !HasSubscribers(*topic)) return false;
      topic->handle->SetIdle(false);
      AddIfEmpty(topic);
      return true;
    });
    Take(subscribed_, std::min(subscribed_.size(), kSubscribedPerStep));
    Take(empty_, std::min(empty_.size() - std::min(empty_.size(), options_.kept), kPerStep));
    return to_forget;
  }
  // Whether logs have become idle since the last call.
  bool TakeNewIdle() { return std::exchange(has_new_idle_, false); }

 private:
  static constexpr size_t kPerStep = 10'000;
  static constexpr size_t kSubscribedPerStep = 500;

  static bool IsEmpty(const Topic& topic) { return !topic.handle->dead() && topic.handle->empty(); }
  bool HasSubscribers(const Topic& topic) const {
    if (options_.interest == nullptr) return false;
    const auto subscribers = options_.interest->SubscribersOf(topic.handle->name());
    return subscribers.active != 0 || subscribers.away != 0;
  }
  void Take(std::deque<Ref<Topic>>& queue, size_t count) {
    for (; count > 0; --count) {
      Ref<Topic> topic = std::move(queue.front());
      queue.pop_front();
      const bool is_empty = IsEmpty(*topic);
      topic->is_listed_empty = is_empty && HasSubscribers(*topic);
      if (topic->is_listed_empty) {
        subscribed_.push_back(std::move(topic));
      } else if (is_empty) {
        topic->handle->SetIdle(true);
        idle_.push_back(std::move(topic));
        has_new_idle_ = true;
      }
    }
  }

  const EmptyLogOptions options_;
  Duration stepped_{0};
  std::deque<Ref<Topic>> empty_;
  // Empty logs that are kept because they have subscribers.
  std::deque<Ref<Topic>> subscribed_;
  std::vector<Ref<Topic>> idle_;
  bool has_new_idle_ = false;
};

}  // namespace belfry::store
