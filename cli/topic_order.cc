// SPDX-License-Identifier: Apache-2.0
#include "cli/topic_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/amount_text.h"
#include "cli/json_writer.h"
#include "cli/text.h"

namespace belfry::cli {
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
double WeightOf(const v1::TopicStatus& topic, TopicsCommand::Order order) {
  using Order = TopicsCommand::Order;
  switch (order) {
    case Order::kSize:
      return static_cast<double>(topic.log().bytes());
    case Order::kRate:
      return topic.messages_in_per_s();
    case Order::kSubscribers:
      return topic.subscribers();
    case Order::kIdle:
      return topic.last_published_unix_ms() == 0
                 ? static_cast<double>(topic.log().bytes())
                 : -static_cast<double>(topic.last_published_unix_ms());
    case Order::kName:
      break;
  }
  return 0;
}

}  // namespace

void TopicOrder::Add(const v1::TopicStatus& topic) {
  if (!command_.by_prefix) {
    totals_.push_back({topic});
    constexpr size_t kSortedEvery = 1000;
    if (command_.limit && totals_.size() > 2 * *command_.limit + kSortedEvery) SortAndCut();
    return;
  }
  const std::string prefix = PrefixOfTopic(topic.topic(), command_.depth);
  TopicTotal& total = by_prefix_.try_emplace(prefix, TopicTotal{{}, 0}).first->second;
  ++total.topics;
  v1::TopicStatus& sums = total.sums;
  sums.set_topic(prefix);
  sums.set_subscribers(sums.subscribers() + topic.subscribers());
  sums.set_messages_in(sums.messages_in() + topic.messages_in());
  sums.set_messages_in_per_s(sums.messages_in_per_s() + topic.messages_in_per_s());
  sums.set_last_published_unix_ms(
      std::max(sums.last_published_unix_ms(), topic.last_published_unix_ms()));
  v1::TopicLog& log = *sums.mutable_log();
  log.set_head(log.head() + topic.log().head() - topic.log().floor());
  log.set_bytes(log.bytes() + topic.log().bytes());
}

void TopicOrder::SortAndCut() {
  std::ranges::stable_sort(totals_, std::greater(), [this](const TopicTotal& total) {
    return WeightOf(total.sums, command_.order);
  });
  if (command_.limit && totals_.size() > *command_.limit) totals_.resize(*command_.limit + 1);
}

std::vector<TopicTotal> TopicOrder::Take() {
  for (auto& [prefix, total] : std::exchange(by_prefix_, {})) totals_.push_back(std::move(total));
  SortAndCut();
  return std::exchange(totals_, {});
}

std::vector<Table::Column> PrefixColumns() {
  return {{"TOPICS", true}, {"SUBSCRIBERS", true}, {"MESSAGES", true}, {"RATE/S", true},
          {"STORED", true}, {"BYTES", true},       {"PREFIX"}};
}

void AddTo(Table& table, const TopicTotal& total) {
  const v1::TopicStatus& sums = total.sums;
  table.Add({fmt::format("{}", total.topics), fmt::format("{}", sums.subscribers()),
             fmt::format("{}", sums.messages_in()), fmt::format("{:.1f}", sums.messages_in_per_s()),
             fmt::format("{}", sums.log().head()), BytesText(sums.log().bytes()),
             TerminalText(sums.topic())});
}

std::string PrefixJson(const TopicTotal& total) {
  const v1::TopicStatus& sums = total.sums;
  return JsonObject()
      .Text("prefix", sums.topic())
      .Number("topics", total.topics)
      .Number("subscribers", sums.subscribers())
      .Number("messages_in", sums.messages_in())
      .Decimal("messages_in_per_s", sums.messages_in_per_s(), 1)
      .Number("stored_messages", sums.log().head())
      .Number("bytes", sums.log().bytes())
      .Line();
}

}  // namespace belfry::cli
