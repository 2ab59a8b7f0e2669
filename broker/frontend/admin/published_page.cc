// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/published_page.h"

#include <algorithm>

#include "common/topic/filter.h"
#include "common/topic/rule_filter.h"

namespace belfry::frontend::admin {
namespace {

constexpr size_t kLooksPerPage = 512;

}  // namespace

bool TopicRange::Holds(std::string_view topic) const {
  return topic > after && (below.empty() || topic < below) &&
         (filter.empty() || Matches(RuleFilter::Of(filter).widest(), topic));
}

std::string_view TopicRange::first() const {
  return std::max<std::string_view>(after, PrefixOf(RuleFilter::Of(filter).widest()));
}

bool TopicRange::EndsBefore(std::string_view topic) const {
  return (!below.empty() && topic >= below) ||
         !topic.starts_with(PrefixOf(RuleFilter::Of(filter).widest()));
}

PublishedPage PageOf(core::Broker& broker, size_t place, const TopicRange& range) {
  PublishedPage page;
  page.next_place = broker.topics().VisitInOrder(
      range.first(), place, kLooksPerPage, broker.now(),
      [&](std::string_view topic, const core::TopicLedger::Published& published) {
        if (range.Holds(topic)) page.topics.emplace_back(topic, published);
        return !range.EndsBefore(topic);
      });
  page.incomplete = broker.topics().missed_lately();
  return page;
}

}  // namespace belfry::frontend::admin
