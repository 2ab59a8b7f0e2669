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

// Whether, and by which rule.
struct Decision {
  bool allowed = false;
  // The pattern of the rule that decides; empty: no rule permits it.
  std::string_view pattern{};
  // Where the rule stands: "user chat", "group gateways".
  std::string_view from{};
};

class Grants {
 public:
  enum class Effect : uint8_t { kAllow, kDeny };

  void Add(Right right, Effect effect, TopicPattern pattern, std::string from);

  Decision Decide(Right right, FilterView what) const;
  // Something is permitted.
  bool Has(Right right) const { return !Of(right).allow.all.empty(); }

  // The commands of Redis clients that another Redis does.
  void AllowUpstream() { upstream_ = true; }
  bool upstream() const { return upstream_; }

  struct Rule {
    TopicPattern pattern;
    std::string from;
  };
  // visit(Effect, const Rule&)
  template <class Visit>
  void ForEach(Right right, const Visit& visit) const {
    for (const Rule& rule : Of(right).allow.all) visit(Effect::kAllow, rule);
    for (const Rule& rule : Of(right).deny.all) visit(Effect::kDeny, rule);
  }

 private:
  // With the first rule for each pattern by its place, so that a topic finds its rules at once.
  struct Rules {
    std::vector<Rule> all;
    FilterIndex<size_t> places;
    // False: some rule is not among the places.
    bool is_indexed = true;

    void Add(Rule rule);
    // The first that `matches` finds true; of a topic, the first that matches it. Null: none.
    const Rule* FirstFor(FilterView what, bool (TopicPattern::*matches)(FilterView) const) const;
  };
  struct OfRight {
    Rules allow;
    Rules deny;
  };
  const OfRight& Of(Right right) const { return rules_[static_cast<size_t>(right)]; }

  std::array<OfRight, kRights> rules_;
  bool upstream_ = false;
};

}  // namespace belfry::rights
