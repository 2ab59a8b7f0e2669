// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/grants.h"

#include <algorithm>
#include <utility>

namespace belfry::rights {

void Grants::Add(Right right, Effect effect, TopicPattern pattern, std::string from) {
  RuleSet& rules = rules_[static_cast<size_t>(right)];
  (effect == Effect::kAllow ? rules.allow : rules.deny).Add({std::move(pattern), std::move(from)});
}

void Grants::Rules::Add(Rule rule) {
  if (rule.pattern.is_its_filter()) {
    bool is_new = false;
    size_t* const place = places.FindOrInsert(rule.pattern.filter(), &is_new);
    if (is_new) *place = all.size();
  } else {
    is_indexed = false;
  }
  all.push_back(std::move(rule));
}

const Grants::Rule* Grants::Rules::FirstFor(FilterView what,
                                            bool (TopicPattern::*matches)(FilterView) const) const {
  // Hidden topics are matched under other names, so they bypass the index.
  if (is_indexed && what.kind == FilterKind::kLiteral && !IsHidden(what.text)) {
    size_t first = all.size();
    places.Match(what.text, [&](size_t place) { first = std::min(first, place); });
    return first == all.size() ? nullptr : &all[first];
  }
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&](const Rule& rule) { return (rule.pattern.*matches)(what); });
  return found == all.end() ? nullptr : &*found;
}

Decision Grants::Decide(Right right, FilterView what) const {
  const RuleSet& rules = Of(right);
  if (const Rule* const rule = rules.deny.FirstFor(what, &TopicPattern::Meets)) {
    return {false, rule->pattern.text(), rule->from};
  }
  if (const Rule* const rule = rules.allow.FirstFor(what, &TopicPattern::Covers)) {
    return {true, rule->pattern.text(), rule->from};
  }
  return {};
}

}  // namespace belfry::rights
