// SPDX-License-Identifier: Apache-2.0
//
// The topics of a topic rule: those that match a wildcard filter and each of some globs. An
// operator's rule has one or the other; both occur where rules overlap. As text, which is stored
// and sent to peers, each glob follows the wildcard filter after the byte 0x1F, so no wildcard
// filter is mistaken for a glob:
//
//     orders.>            the wildcard filter
//     > 0x1F chat:*       the glob chat:*
//
// Threads: a value. Ownership: a view; its text must outlive it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry {

class RuleFilter {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): each filter is one.
  RuleFilter(FilterView filter) : head_(filter) {}
  static RuleFilter Of(std::string_view text);

  bool has_globs() const { return !globs_.empty(); }
  // Only an overlap of rules has these topics.
  bool is_overlap() const { return Parts().size() > (head_.text == ">" ? 2U : 1U); }
  bool Matches(std::string_view topic) const;
  // Each topic of `inner` is one of these; false when in doubt. Only after Of.
  bool Covers(const RuleFilter& inner) const;
  // Some topic is of both; true when in doubt. Only after Of.
  bool Meets(const RuleFilter& other) const;
  // It matches all of these topics and, unless this is an overlap, no others.
  FilterView widest() const;

  // The text for the topics of both rules, which meet.
  static std::string Intersect(std::string_view left, std::string_view right);

 private:
  std::vector<FilterView> Parts() const;

  FilterView head_;
  // Each with the byte before it.
  std::string_view globs_;
};

std::string RuleOfGlob(std::string_view glob);
// Code: INVALID_ARGUMENT.
Status ValidateRule(std::string_view text);
Status ValidateRuleGlob(std::string_view glob);
// "orders.>" or "glob:chat:*".
std::string ShownRule(std::string_view text);

// Somebody who comes from Redis may mean this topic as a pattern.
inline bool LooksLikeGlob(std::string_view topic) {
  return topic.find_first_of("*?[") != std::string_view::npos;
}

}  // namespace belfry
