// SPDX-License-Identifier: Apache-2.0
#include "common/topic/rule_filter.h"

#include <algorithm>
#include <set>

#include "common/topic/filter_cover.h"
#include "common/topic/group_topics.h"
#include "common/topic/topic.h"
#include "common/topic/topic_pattern.h"

namespace belfry {
namespace {

constexpr char kBeforeGlob = '\x1f';

}  // namespace

RuleFilter RuleFilter::Of(std::string_view text) {
  const size_t end = std::min(text.find(kBeforeGlob), text.size());
  RuleFilter rule({FilterKind::kWildcard, text.substr(0, end)});
  rule.globs_ = text.substr(end);
  return rule;
}

std::vector<FilterView> RuleFilter::Parts() const {
  std::vector<FilterView> parts = {head_};
  for (std::string_view rest = globs_; !rest.empty();) {
    const size_t end = std::min(rest.find(kBeforeGlob, 1), rest.size());
    parts.push_back({FilterKind::kGlob, rest.substr(1, end - 1)});
    rest.remove_prefix(end);
  }
  return parts;
}

bool RuleFilter::Matches(std::string_view topic) const {
  const auto matches = [topic](FilterView part) { return belfry::Matches(part, topic); };
  return has_globs() ? std::ranges::all_of(Parts(), matches) : matches(head_);
}

bool RuleFilter::Covers(const RuleFilter& inner) const {
  if (!has_globs() && !inner.has_globs()) return belfry::Covers(head_.text, inner.head_);
  return std::ranges::all_of(Parts(), [parts = inner.Parts()](FilterView outer) {
    return std::ranges::any_of(parts, [outer](FilterView part) {
      return outer.kind == FilterKind::kGlob ? GlobCovers(outer.text, part)
                                             : belfry::Covers(outer.text, part);
    });
  });
}

bool RuleFilter::Meets(const RuleFilter& other) const {
  if (!has_globs() && !other.has_globs()) return belfry::Meets(head_.text, other.head_);
  if (other.head_.kind == FilterKind::kLiteral) return Matches(other.head_.text);
  return std::ranges::all_of(Parts(), [parts = other.Parts()](FilterView own) {
    return std::ranges::all_of(parts, [own](FilterView part) { return PatternsMeet(own, part); });
  });
}

FilterView RuleFilter::widest() const {
  if (!has_globs()) return head_;
  const std::vector<FilterView> parts = Parts();
  // Of equals the last, which is a glob.
  return *std::max_element(parts.rbegin(), parts.rend(), [](FilterView left, FilterView right) {
    return PrefixOf(left).size() < PrefixOf(right).size();
  });
}

std::string RuleFilter::Intersect(std::string_view left_text, std::string_view right_text) {
  const RuleFilter left = Of(left_text);
  const RuleFilter right = Of(right_text);
  if (!left.has_globs() && !right.has_globs()) return Intersection(left_text, right_text);
  if (right.Covers(left)) return std::string(left_text);
  if (left.Covers(right)) return std::string(right_text);
  std::set<std::string_view> globs;
  for (const RuleFilter& rule : {left, right}) {
    for (const FilterView part : rule.Parts()) {
      if (part.kind == FilterKind::kGlob) globs.insert(part.text);
    }
  }
  std::string both = Intersection(left.head_.text, right.head_.text);
  for (const std::string_view glob : globs) (both += kBeforeGlob) += glob;
  return both;
}

std::string RuleOfGlob(std::string_view glob) { return (std::string(">") + kBeforeGlob) += glob; }

Status ValidateRuleGlob(std::string_view glob) {
  if (glob.empty() || !IsPlainText(glob) || glob.starts_with('$')) {
    return InvalidArgument(
        "the glob must be text without control characters that does not start with $, such as "
        "chat:*");
  }
  if (IsOwnTopic(glob)) {
    return InvalidArgument("globs do not select the broker's own topics; use a wildcard filter");
  }
  return ValidateFilter({FilterKind::kGlob, glob}, kTopicBytesMax);
}

Status ValidateRule(std::string_view text) {
  size_t end = text.find(kBeforeGlob);
  Status valid = ValidateFilter({FilterKind::kWildcard, text.substr(0, end)}, kTopicBytesMax);
  while (valid.ok() && end != std::string_view::npos) {
    text.remove_prefix(end + 1);
    end = text.find(kBeforeGlob);
    valid = ValidateRuleGlob(text.substr(0, end));
  }
  return valid;
}

std::string ShownRule(std::string_view text) {
  const RuleFilter rule = RuleFilter::Of(text);
  const FilterView filter = rule.widest();
  return std::string(filter.kind == FilterKind::kGlob ? kGlobMark : "").append(filter.text);
}

}  // namespace belfry
