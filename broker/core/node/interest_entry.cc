// SPDX-License-Identifier: Apache-2.0
#include "broker/core/node/interest_entry.h"

#include <algorithm>

#include "common/check.h"

namespace belfry::core {
namespace {

uint32_t Changed(uint32_t count, int32_t by) {
  const int64_t changed = static_cast<int64_t>(count) + by;
  BELFRY_CHECK(changed >= 0);
  return static_cast<uint32_t>(changed);
}

}  // namespace

InterestEntry::Part& InterestEntry::PartOf(DestinationId destination) {
  if (first_.destination == destination || empty()) {
    first_.destination = destination;
    return first_;
  }
  if (more_ == nullptr) more_ = std::make_unique<std::vector<Part>>();
  const auto found = std::find_if(more_->begin(), more_->end(), [&](const Part& part) {
    return part.destination == destination;
  });
  return found != more_->end() ? *found : more_->emplace_back(Part{destination});
}

void InterestEntry::Change(DestinationId destination, InterestDelta delta) {
  InterestCounts& counts = PartOf(destination).counts;
  counts.routed = Changed(counts.routed, delta.routed);
  counts.active = Changed(counts.active, delta.active);
  DropEmptyParts();
}

bool InterestEntry::Set(DestinationId destination, InterestCounts counts, uint16_t resync) {
  Part& part = PartOf(destination);
  const bool is_new = part.counts.none();
  part.counts = counts;
  part.resync = resync;
  DropEmptyParts();
  return is_new;
}

bool InterestEntry::AddRoute(DestinationId destination, uint16_t resync) {
  const InterestCounts counts = PartOf(destination).counts;
  return Set(destination, {.routed = std::max(counts.routed, 1u), .active = counts.active}, resync);
}

void InterestEntry::DropEmptyParts() {
  if (more_ == nullptr) return;
  std::erase_if(*more_, [](const Part& part) { return part.counts.none(); });
  if (first_.counts.none() && !more_->empty()) {
    first_ = more_->back();
    more_->pop_back();
  }
  if (more_->empty()) more_.reset();
}

InterestCounts InterestEntry::Sum(DestinationId end) const {
  InterestCounts sum;
  ForEach([&](const Part& part) {
    if (part.destination >= end) return;
    sum.routed += part.counts.routed;
    sum.active += part.counts.active;
  });
  return sum;
}

}  // namespace belfry::core
