// SPDX-License-Identifier: Apache-2.0
//
// Requests that wait while their consumer group is between two nodes. They carry results, and a
// lost result runs its job again.
//
// Threads: Confined to the groups' reactor.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <utility>

#include "belfry/v1/groups.pb.h"
#include "common/clock.h"

namespace belfry::groups {

class HeldRequests {
 public:
  bool empty() const { return by_group_.empty(); }
  bool Has(const std::string& group) const { return by_group_.contains(group); }

  // Drops the request if too much is held already.
  void Add(v1::GroupRequest request, Instant now) {
    if (bytes_ >= kBytesMax) return;
    const size_t bytes = request.ByteSizeLong() + sizeof(Held);
    const bool has_results =
        request.done_size() + request.failed_size() + request.returned_size() != 0;
    bytes_ += bytes;
    std::deque<Held>& held = by_group_[request.group()];
    held.push_back({std::move(request), bytes, now + (has_results ? kResultsLast : kOthersLast)});
  }

  // Offers each group's requests in order to `pass`, until it returns false. Drops expired ones.
  template <class Pass>
  void Release(Instant now, const Pass& pass) {
    for (auto group = by_group_.begin(); group != by_group_.end();) {
      std::deque<Held>& held = group->second;
      while (!held.empty() && (now >= held.front().until || pass(held.front().request))) {
        bytes_ -= held.front().bytes;
        held.pop_front();
      }
      group = held.empty() ? by_group_.erase(group) : std::next(group);
    }
  }

 private:
  static constexpr size_t kBytesMax = 4 << 20;
  static constexpr Duration kResultsLast = std::chrono::seconds(10);
  // Their senders repeat them every second.
  static constexpr Duration kOthersLast = std::chrono::seconds(1);

  struct Held {
    v1::GroupRequest request;
    size_t bytes;
    Instant until;
  };

  std::map<std::string, std::deque<Held>> by_group_;
  size_t bytes_ = 0;
};

}  // namespace belfry::groups
