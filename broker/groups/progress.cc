// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/progress.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"

namespace belfry::groups {

using core::Mutant;
using core::Mutated;

bool Progress::Load(const std::string& topic, const v1::StoredPosition& stored) {
  // Far more than a dispatcher ever has.
  constexpr uint64_t kUndoneMax = 1 << 20;
  Topic loaded{.epoch = stored.epoch(), .end = stored.end()};
  if (loaded.epoch == 0 || stored.undone_size() % 3 != 0) return false;
  core::Offset next = 0;
  for (int i = 0; i < stored.undone_size(); i += 3) {
    const uint64_t distance = stored.undone(i);
    const uint64_t length = stored.undone(i + 1);
    if (distance > loaded.end - next || length > loaded.end - next - distance ||
        length > kUndoneMax - loaded.undone.size()) {
      return false;
    }
    next += distance;
    for (const core::Offset end = next + length; next < end; ++next) {
      loaded.undone.emplace(next, static_cast<uint32_t>(stored.undone(i + 2)));
    }
  }
  topics_[topic] = std::move(loaded);
  return true;
}

v1::StoredPosition Progress::Store(const Topic& topic) {
  v1::StoredPosition stored;
  stored.set_epoch(topic.epoch);
  stored.set_end(topic.end);
  if (Mutated(Mutant::kUndoneNotStored)) return stored;
  core::Offset next = 0;
  for (const auto& [offset, tries] : topic.undone) {
    const int size = stored.undone_size();
    if (size != 0 && offset == next && stored.undone(size - 1) == tries) {
      stored.set_undone(size - 2, stored.undone(size - 2) + 1);
    } else {
      for (const uint64_t number : {offset - next, uint64_t{1}, uint64_t{tries}}) {
        stored.add_undone(number);
      }
    }
    next = offset + 1;
  }
  return stored;
}

std::vector<core::ReplayStart::TopicNext> Progress::Resume() const {
  std::vector<core::ReplayStart::TopicNext> resume;
  for (const auto& [name, topic] : topics_) {
    const core::Offset next = topic.undone.empty() ? topic.end : topic.undone.begin()->first;
    resume.push_back({name, {topic.epoch, next}});
  }
  return resume;
}

Progress::Topic* Progress::Find(std::string_view topic, core::Epoch epoch) {
  const auto found = topics_.find(topic);
  return found != topics_.end() && found->second.epoch == epoch ? &found->second : nullptr;
}

Progress::Topic& Progress::FindOrBegin(std::string_view topic, const core::Position& first) {
  if (Topic* const known = Find(topic, first.epoch)) return *known;
  return topics_[std::string(topic)] = {.epoch = first.epoch, .end = first.offset};
}

std::optional<uint32_t> Progress::OnRead(std::string_view topic, const core::Position& position) {
  Topic& known = FindOrBegin(topic, position);
  if (position.offset >= known.end) {
    known.end = position.offset + 1;
    known.undone.emplace_hint(known.undone.end(), position.offset, 0);
    return 0;
  }
  const auto undone = known.undone.find(position.offset);
  if (undone != known.undone.end()) return undone->second;
  return Mutated(Mutant::kDoneReadAgain) ? std::optional(0U) : std::nullopt;
}

void Progress::OnDone(std::string_view topic, const core::Position& position) {
  Topic* const known = Find(topic, position.epoch);
  if (known != nullptr && known->undone.erase(position.offset) != 0) MarkChanged(topic);
}

void Progress::OnFailed(std::string_view topic, const core::Position& position, uint32_t tries) {
  Topic* const known = Find(topic, position.epoch);
  if (known == nullptr || !known->undone.contains(position.offset)) return;
  known->undone[position.offset] = tries;
  MarkChanged(topic);
}

core::Gap Progress::OnGap(core::Gap gap) {
  for (core::TopicGap& lost : gap.topics) {
    if (lost.epoch == 0) continue;
    MarkChanged(lost.topic);
    if (gap.cause == core::GapCause::kTopicReset) {
      if (Find(lost.topic, lost.epoch) != nullptr) topics_.erase(lost.topic);
      continue;
    }
    Topic& known = FindOrBegin(lost.topic, {lost.epoch, lost.from});
    const auto first = known.undone.lower_bound(lost.from);
    const auto last = known.undone.lower_bound(lost.to);
    const uint64_t unread = lost.to - std::clamp(known.end, lost.from, lost.to);
    const uint64_t count = static_cast<uint64_t>(std::distance(first, last)) + unread;
    known.undone.erase(first, last);
    known.end = std::max(known.end, lost.to);
    if (!gap.count_known) continue;
    gap.count -= lost.count - count;
    lost.count = count;
  }
  return gap;
}

void Progress::ForgetAll() {
  for (const auto& [name, topic] : topics_) MarkChanged(name);
  topics_.clear();
}

bool Progress::KeepGap(const core::Gap& gap) {
  gaps_changed_ = true;
  const auto same = std::find_if(gaps_.begin(), gaps_.end(),
                                 [&](const core::Gap& other) { return other.cause == gap.cause; });
  if (same != gaps_.end()) {
    same->Merge(gap);
    return false;
  }
  gaps_.push_back(gap);
  return true;
}

std::vector<core::Gap> Progress::TakeGaps() {
  gaps_changed_ = gaps_changed_ || !gaps_.empty();
  return std::exchange(gaps_, {});
}

void Progress::MarkChanged(std::string_view topic) {
  if (changed_.contains(topic)) return;
  changed_.emplace(topic);
  change_order_.emplace_back(topic);
}

std::vector<Progress::Change> Progress::TakeChanges(size_t most) {
  std::vector<Change> changes(std::min(most, change_order_.size()));
  for (size_t i = 0; i < changes.size(); ++i) {
    Change& change = changes[i];
    change.topic = std::move(change_order_[i]);
    changed_.erase(change.topic);
    const auto found = topics_.find(change.topic);
    if (found != topics_.end()) change.position = Store(found->second);
  }
  change_order_.erase(change_order_.begin(),
                      change_order_.begin() + static_cast<ptrdiff_t>(changes.size()));
  return changes;
}

}  // namespace belfry::groups
