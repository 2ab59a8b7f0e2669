// SPDX-License-Identifier: Apache-2.0
#include "common/admin/topic_order.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/admin/topic_size.h"

namespace belfry {
namespace {

// With its last separator. A topic with fewer parts is its own prefix.
std::string PrefixOfTopic(const std::string& topic, uint32_t depth) {
  size_t end = 0;
  for (uint32_t part = 0; part < depth; ++part) {
    const size_t separator = topic.find_first_of(".:/", end);
    if (separator == std::string::npos) return topic;
    end = separator + 1;
  }
  return topic.substr(0, end);
}

// The greater comes first.
double WeightOf(const v1::TopicStatus& topic, TopicSort sort) {
  switch (sort) {
    case TopicSort::kSize:
      return static_cast<double>(SizeOf(topic));
    case TopicSort::kRate:
      return topic.messages_in_per_s();
    case TopicSort::kSubscribers:
      return topic.subscribers();
    case TopicSort::kIdle:
      return topic.last_published_unix_ms() == 0
                 ? static_cast<double>(SizeOf(topic))
                 : -static_cast<double>(topic.last_published_unix_ms());
    case TopicSort::kName:
      break;
  }
  return 0;
}

}  // namespace

void TopicOrder::Add(const v1::TopicStatus& topic) {
  if (options_.depth == 0) return Keep({topic});
  const std::string prefix = PrefixOfTopic(topic.topic(), options_.depth);
  if (prefix_ && prefix_->sums.topic() != prefix) Keep(*std::exchange(prefix_, std::nullopt));
  if (!prefix_) prefix_ = TopicTotal{{}, 0};
  ++prefix_->topics;
  v1::TopicStatus& sums = prefix_->sums;
  sums.set_topic(prefix);
  sums.set_subscribers(sums.subscribers() + topic.subscribers());
  sums.set_messages_in(sums.messages_in() + topic.messages_in());
  sums.set_messages_in_per_s(sums.messages_in_per_s() + topic.messages_in_per_s());
  sums.set_last_published_unix_ms(
      std::max(sums.last_published_unix_ms(), topic.last_published_unix_ms()));
  AddLog(topic.log(), *sums.mutable_log());
  if (topic.has_unserved()) AddLog(topic.unserved().log(), *sums.mutable_unserved()->mutable_log());
}

void TopicOrder::Keep(TopicTotal total) {
  constexpr size_t kSortedEvery = 1000;
  totals_.push_back(std::move(total));
  if (options_.limit != 0 && totals_.size() > 2 * options_.limit + kSortedEvery) SortAndCut();
}

void TopicOrder::SortAndCut() {
  std::ranges::stable_sort(totals_, std::greater(), [this](const TopicTotal& total) {
    return WeightOf(total.sums, options_.sort);
  });
  if (options_.limit != 0 && totals_.size() > options_.limit) totals_.resize(options_.limit);
}

std::vector<TopicTotal> TopicOrder::Take() {
  if (prefix_) Keep(*std::exchange(prefix_, std::nullopt));
  SortAndCut();
  return std::exchange(totals_, {});
}

}  // namespace belfry
