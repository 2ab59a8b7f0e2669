// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/gap.h"

#include <algorithm>

namespace belfry::core {

namespace {

Gap OfOffsets(GapCause cause, std::string_view topic, Epoch epoch, Offset from, Offset to) {
  Gap gap{cause};
  gap.count = to - from;
  gap.topics.push_back({std::string(topic), gap.count, epoch, from, to});
  return gap;
}

// The offsets reach from the first loss to the last. No range spans two epochs.
void Widen(TopicGap& gap, const TopicGap& other) {
  const bool is_same_log = gap.epoch == other.epoch;
  gap.epoch = is_same_log ? gap.epoch : 0;
  gap.from = is_same_log ? std::min(gap.from, other.from) : 0;
  gap.to = is_same_log ? std::max(gap.to, other.to) : 0;
}

}  // namespace

Gap Gap::OfRetention(std::string_view topic, Epoch epoch, Offset from, Offset to) {
  return OfOffsets(GapCause::kRetention, topic, epoch, from, to);
}

Gap Gap::OfDamage(std::string_view topic, Epoch epoch, Offset from, Offset to) {
  return OfOffsets(GapCause::kDamaged, topic, epoch, from, to);
}

Gap Gap::OfUnknownRetention(std::string_view topic, Epoch epoch, Offset to) {
  Gap gap = OfUnknownCount(GapCause::kRetention);
  gap.topics.push_back({std::string(topic), 0, epoch, to, to});
  return gap;
}

Gap Gap::OfReset(std::string_view topic, Epoch epoch, Offset from) {
  Gap gap = OfUnknownCount(GapCause::kTopicReset);
  gap.topics.push_back({std::string(topic), 0, epoch, from, 0});
  return gap;
}

void Gap::Add(std::string_view topic, uint64_t more) {
  // Something lost and no topic named: they were too many, or nobody knows them.
  const bool topics_told = !topics.empty() || empty();
  count += more;
  from_upstream = of_replicated_topics = false;
  if (!topics_told) return;
  // At most 64 entries, and losses come in runs of the same topic: look at the newest first.
  auto found = std::find_if(topics.rbegin(), topics.rend(),
                            [&](const TopicGap& gap) { return gap.topic == topic; });
  if (found != topics.rend()) {
    found->count += more;
  } else if (topics.size() < kTopicsMax) {
    topics.push_back(TopicGap{std::string(topic), more});
  } else {
    topics.clear();
    topics.shrink_to_fit();
  }
}

void Gap::ForgetCounts() {
  count_known = false;
  count = 0;
  for (TopicGap& topic : topics) topic.count = 0;
}

void Gap::Merge(const Gap& other) {
  if (other.empty()) return;
  if (other.count_known && !other.topics.empty()) {
    for (const TopicGap& topic : other.topics) {
      const size_t named = topics.size();
      Add(topic.topic, topic.count);
      if (topics.size() > named) {
        topics.back() = topic;
      } else if (const auto same = std::ranges::find(topics, topic.topic, &TopicGap::topic);
                 same != topics.end()) {
        Widen(*same, topic);
        // Without a count, earlier messages may be lost too, so no offset begins the loss.
        if (!count_known) same->from = same->to;
      }
    }
    return;
  }
  from_upstream = (from_upstream || empty()) && other.from_upstream;
  of_replicated_topics = (of_replicated_topics || empty()) && other.of_replicated_topics;
  topics.clear();
  count += other.count;
  count_known = count_known && other.count_known;
}

}  // namespace belfry::core
