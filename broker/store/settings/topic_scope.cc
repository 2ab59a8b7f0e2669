// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/topic_scope.h"

#include <algorithm>

#include "common/topic/rule_filter.h"

namespace belfry::store {

void TopicScope::ForEachLog(const TopicStore& store, const TopicStore::Visit& visit) const {
  if (all) return store.ForEach(visit);
  const auto is_visited = [this](std::string_view topic, auto end) {
    return std::any_of(filters.begin(), end, [&](const std::string& filter) {
      return Matches(RuleFilter::Of(filter).widest(), topic);
    });
  };
  for (auto filter = filters.begin(); filter != filters.end(); ++filter) {
    store.ForEachMatch(RuleFilter::Of(*filter).widest(),
                       [&](const Ref<const core::ReplayTopic>& log, const TopicSettings& settings) {
                         if (!is_visited(log->name(), filter)) visit(log, settings);
                       });
  }
  for (const std::string& topic : topics) {
    const Ref<const core::ReplayTopic> log = store.Find(topic);
    const auto settings = store.SettingsOf(topic);
    if (log && settings && !is_visited(topic, filters.end())) visit(log, *settings);
  }
}

}  // namespace belfry::store
