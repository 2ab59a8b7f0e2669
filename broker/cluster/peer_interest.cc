// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/peer_interest.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/topic/channel.h"
#include "common/topic/topic.h"

namespace belfry::cluster {
namespace {

// Each is a short look under a lock; a million filters are through within a second.
constexpr int kCleaningSteps = 16;

// As belfry.v1.FilterKind. A literal may be any bytes: which ones a door takes is its matter.
StatusOr<FilterView> FilterOf(const peer::v1::InterestEntry& entry) {
  if (entry.kind() > static_cast<uint32_t>(kLastFilterKind)) {
    return InvalidArgument(fmt::format("interest of an unknown kind {}", entry.kind()));
  }
  const FilterView filter{static_cast<FilterKind>(entry.kind()), entry.text()};
  if (filter.kind == FilterKind::kLiteral) {
    if (filter.text.size() <= kTopicBytesMax + kChannelMark.size()) return filter;
    return InvalidArgument(fmt::format("interest in a topic of {} bytes", filter.text.size()));
  }
  if (Status status = ValidateFilter(filter, kTopicBytesMax); !status.ok()) return status;
  return filter;
}

}  // namespace

Status PeerInterest::Apply(const peer::v1::InterestDelta& delta) {
  if (delta.resync()) {
    table_.BeginResync(peer_);
    resyncing_ = true;
    cleaning_.reset();
    uncounted_.clear();
  }
  for (const peer::v1::InterestEntry& entry : delta.entries()) {
    const StatusOr<FilterView> filter = FilterOf(entry);
    if (!filter.ok()) return filter.status();
    const core::InterestCounts counts{.routed = entry.routed(), .active = entry.active()};
    if (resyncing_) {
      // A resync has all filters of the peer, which are too many to keep twice.
      table_.Set(*filter, peer_, counts);
    } else {
      if (counts.routed != 0) table_.AddRoute(*filter, peer_);
      uncounted_.push_back({Filter(*filter), counts});
    }
    changed_at_ = table_.version();
  }
  if (delta.version() == 0) return {};  // more follows

  applied_ = std::max(applied_, delta.version());
  if (resyncing_) cleaning_.emplace();
  resyncing_ = false;
  if (changed_at_ != 0 || steps_.empty()) {
    steps_.push_back({changed_at_ != 0 ? changed_at_ : table_.version(), applied_});
    changed_at_ = 0;
    if (steps_.size() > kStepsMax) {
      steps_.pop_front();
      steps_dropped_ = true;
    }
  } else {
    // Nothing of it is new to this node: what was matched since the last step was matched by this.
    steps_.back().peers = applied_;
  }
  for (const core::OwnInterest& entry : std::exchange(uncounted_, {})) {
    table_.Set(entry.filter, peer_, entry.counts);
  }
  return {};
}

std::optional<uint64_t> PeerInterest::VersionOf(uint64_t table_version) const {
  // Nearly always the last.
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
    if (step->ours <= table_version) return step->peers;
  }
  if (steps_dropped_) return std::nullopt;
  return 0;
}

void PeerInterest::Forget() {
  table_.BeginResync(peer_);
  cleaning_.emplace();
  resyncing_ = steps_dropped_ = false;
  applied_ = changed_at_ = 0;
  uncounted_.clear();
  steps_.clear();
}

void PeerInterest::Clean() {
  for (int i = 0; i < kCleaningSteps && cleaning_; ++i) {
    if (!table_.ForgetOld(peer_, &*cleaning_)) cleaning_.reset();
  }
}

void PeerInterest::CleanAll() {
  while (cleaning_) Clean();
}

}  // namespace belfry::cluster
