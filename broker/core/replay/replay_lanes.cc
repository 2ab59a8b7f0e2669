// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/replay_lanes.h"

#include <algorithm>

#include "broker/core/replay/replay_lane.h"

namespace belfry::core {
namespace {

constexpr size_t kReadBytesMin = 16 << 10;
constexpr size_t kReadBytesMax = 256 << 10;

constexpr uint64_t kPatterns = 0;

uint64_t HashOf(FilterView filter) {
  return filter.kind == FilterKind::kLiteral ? TopicHash(filter.text) | 1 : kPatterns;
}

// Returns the lanes oldest first, to keep simulations deterministic.
std::vector<ReplayLane*> InOrder(const absl::flat_hash_map<uint64_t, ReplayLane*>& lanes) {
  std::vector<std::pair<uint64_t, ReplayLane*>> by_key(lanes.begin(), lanes.end());
  std::ranges::sort(by_key);
  std::vector<ReplayLane*> sorted;
  sorted.reserve(by_key.size());
  for (const auto& [key, lane] : by_key) sorted.push_back(lane);
  return sorted;
}

}  // namespace

uint64_t ReplayLanes::Add(ReplayLane& lane, FilterView filter) {
  by_topic_.emplace(HashOf(filter), next_key_);
  lanes_.emplace(next_key_, &lane);
  return next_key_++;
}

void ReplayLanes::Remove(uint64_t key, FilterView filter) {
  by_topic_.erase({HashOf(filter), key});
  lanes_.erase(key);
  if (const auto planned = checkpoint_of_.extract(key)) checkpoints_.erase({planned.mapped(), key});
}

void ReplayLanes::PlanCheckpoint(uint64_t key, Instant at) {
  checkpoints_.erase({std::exchange(checkpoint_of_[key], at), key});
  checkpoints_.emplace(at, key);
}

void ReplayLanes::PlanPosition(uint64_t key) {
  constexpr Duration kPositionAfter = std::chrono::seconds(10);
  positions_.emplace_back(now() + kPositionAfter, key);
}

void ReplayLanes::Tick() {
  gate_.Tick();
  for (; !positions_.empty() && positions_.front().first <= now(); positions_.pop_front()) {
    if (ReplayLane* const lane = Find(positions_.front().second)) lane->OnPositionDue();
  }
  // Checkpoints get about a fiftieth of the time, however many lanes began together.
  constexpr size_t kLogsPerTick = 50'000;
  constexpr size_t kLogsPerListing = 100;
  listed_ -= std::min(listed_, kLogsPerTick);
  while (listed_ < kLogsPerTick && !checkpoints_.empty() && checkpoints_.begin()->first <= now()) {
    ReplayLane& lane = *Find(checkpoints_.extract(checkpoints_.begin()).value().second);
    if (lane.OnCheckpointDue()) listed_ += kLogsPerListing + lane.logs_listed();
  }
}

ReplayLane* ReplayLanes::Find(uint64_t key) const {
  const auto found = lanes_.find(key);
  return found == lanes_.end() ? nullptr : found->second;
}

size_t ReplayLanes::ReadBytes(const MessageLog& log, bool gives_way) const {
  const size_t near = gives_way && pace_.live(now()) ? ReplayPace::kChunkBytes : kReadBytesMax;
  // A lane that waits for a far log leaves the CPU to live messages anyway.
  const size_t readers =
      log.far() ? static_cast<size_t>(far_reads_.use_count()) : std::max<size_t>(lanes_.size(), 1);
  return std::clamp(context_.pools.read_ahead / readers, kReadBytesMin,
                    log.far() ? kFarReadBytes : near);
}

void ReplayLanes::WaitAtGate(uint64_t key) {
  gate_.Wait([this, key] {
    if (ReplayLane* const lane = Find(key)) lane->OnRested();
  });
}

void ReplayLanes::GoOnReading() {
  while (const uint64_t key = pace_.TakeRested(now())) {
    if (ReplayLane* const lane = Find(key)) lane->OnRested();
  }
}

void ReplayLanes::OnLogsBack(std::string_view node_id) {
  for (ReplayLane* const lane : InOrder(lanes_)) lane->OnLogsBack(node_id);
}

void ReplayLanes::OnLogsAway(std::string_view node_id) {
  for (ReplayLane* const lane : InOrder(lanes_)) lane->OnLogsAway(node_id);
}

std::vector<ReplayLane*> ReplayLanes::MayRead(std::string_view topic) const {
  std::vector<ReplayLane*> lanes;
  for (const uint64_t hash : {kPatterns, HashOf({FilterKind::kLiteral, topic})}) {
    for (auto at = by_topic_.lower_bound({hash, 0}); at != by_topic_.end() && at->first == hash;
         ++at) {
      lanes.push_back(Find(at->second));
    }
  }
  return lanes;
}

void ReplayLanes::OnLogDeleted(const std::string& topic) {
  for (ReplayLane* const lane : MayRead(topic)) lane->OnLogDeleted(topic);
}

ReplayLanes::Readers ReplayLanes::ReadersOf(std::string_view topic) const {
  Readers readers;
  for (const ReplayLane* const lane : MayRead(topic)) {
    const std::optional<uint64_t> behind = lane->Behind(topic);
    if (!behind) continue;
    ++readers.count;
    if (*behind <= readers.behind) continue;
    readers.behind = *behind;
    readers.slowest = lane->owner().id();
    readers.client_id = lane->owner().client_id();
  }
  return readers;
}

}  // namespace belfry::core
