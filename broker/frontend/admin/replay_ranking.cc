// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/replay_ranking.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/topic/group_topics.h"

namespace belfry::frontend::admin {
namespace {

bool IsBefore(const ReplayRanking::Place& a, const ReplayRanking::Place& b) {
  const bool is_own = IsOwnTopic(a.topic->name());
  if (is_own != IsOwnTopic(b.topic->name())) return !is_own;
  if (std::tie(a.behind, a.bytes) != std::tie(b.behind, b.bytes)) {
    return std::tie(a.behind, a.bytes) > std::tie(b.behind, b.bytes);
  }
  return a.topic->name() < b.topic->name();
}

}  // namespace

void ReplayRanking::Add(const Ref<const core::ReplayTopic>& topic, uint64_t behind) {
  Place place{.topic = topic, .behind = behind, .bytes = topic->bytes() + topic->value_bytes()};
  if (places_.size() == most_ && !IsBefore(place, places_.back())) return;
  const auto there = std::find_if(places_.begin(), places_.end(), [&](const Place& other) {
    return other.topic->name() == topic->name();
  });
  if (there != places_.end()) {
    if (there->behind >= behind) return;
    place.bytes = std::max(place.bytes, there->bytes);
    places_.erase(there);
  } else if (places_.size() == most_) {
    places_.pop_back();
  }
  places_.insert(std::upper_bound(places_.begin(), places_.end(), place, IsBefore),
                 std::move(place));
}

}  // namespace belfry::frontend::admin
