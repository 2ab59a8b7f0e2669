// SPDX-License-Identifier: Apache-2.0
//
// Allowed and denied topics, for each right. A denial wins over any permission, and a filter needs
// one rule that permits all that it can match.
//
//     publish  allow rooms.>  deny rooms.staff       rooms.1 yes   rooms.staff no
//     subscribe  the same                            rooms.* no: it would match rooms.staff
//
// Threads: Immutable once filled.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "common/right.h"
#include "common/topic/filter.h"
#include "common/topic/filter_index.h"
#include "common/topic/topic_pattern.h"

namespace belfry::rights {

// Whether an action is allowed, and by which rule.
struct Decision {
  bool allowed = false;
  // The pattern of the deciding rule. Empty if no rule applies, which denies the action.
  std::string_view pattern{};
  // Where the rule is defined, such as "user chat" or "group gateways".
  std::string_view from{};
};

class Grants {
 public:
  enum class Effect : uint8_t { kAllow, kDeny };

  void Add(Right right, Effect effect, TopicPattern pattern, std::string from);

  Decision Decide(Right right, FilterView what) const;
  // Returns true if `right` has any allow rule.
  bool Has(Right right) const { return !Of(right).allow.all.empty(); }

  // Permits the commands of Redis clients that are forwarded to the upstream Redis server.
  void AllowUpstream() { upstream_ = true; }
  bool upstream() const { return upstream_; }

  struct Rule {
    TopicPattern pattern;
    std::string from;
  };
  // Calls visit(Effect, const Rule&) for each rule of `right`, allow rules first.
  template <class Visit>
  void ForEach(Right right, const Visit& visit) const {
    for (const Rule& rule : Of(right).allow.all) visit(Effect::kAllow, rule);
    for (const Rule& rule : Of(right).deny.all) visit(Effect::kDeny, rule);
  }

 private:
  // A list of rules. `places` maps each pattern to the index of its first rule, so that a lookup by
  // topic needs no scan.
  struct Rules {
    std::vector<Rule> all;
    FilterIndex<size_t> places;
    // False if some rule is missing from `places`.
    bool is_indexed = true;

    void Add(Rule rule);
    // Returns the first rule for which `matches` holds (for a topic, the first rule that matches
    // it), or null.
    const Rule* FirstFor(FilterView what, bool (TopicPattern::*matches)(FilterView) const) const;
  };
  struct RuleSet {
    Rules allow;
    Rules deny;
  };
  const RuleSet& Of(Right right) const { return rules_[static_cast<size_t>(right)]; }

  std::array<RuleSet, kRights> rules_;
  bool upstream_ = false;
};

}  // namespace belfry::rights
