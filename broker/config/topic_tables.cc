// SPDX-License-Identifier: Apache-2.0
#include "broker/config/topic_tables.h"

#include "broker/config/value_text.h"
#include "common/topic/rule_filter.h"
#include "common/topic/topic_pattern.h"

namespace belfry::config {

std::string FilterOfMatch(std::string_view match) {
  const bool is_glob = match.starts_with(kGlobMark) && !ValidateRule(match).ok();
  return is_glob ? RuleOfGlob(match.substr(kGlobMark.size())) : std::string(match);
}

std::string FilterOf(const TopicRule& table) {
  return table.glob.empty() ? FilterOfMatch(table.match) : RuleOfGlob(table.glob);
}

TopicRule TableOf(std::string_view filter, const TopicSettings& settings) {
  const FilterView topics = RuleFilter::Of(filter).widest();
  TopicRule table{.match = "", .settings = settings};
  (topics.kind == FilterKind::kGlob ? table.glob : table.match) = topics.text;
  return table;
}

std::string NameOf(const TopicRule& table) {
  return table.glob.empty() ? "match = " + Quoted(table.match) : "glob = " + Quoted(table.glob);
}

}  // namespace belfry::config
