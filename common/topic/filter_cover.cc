// SPDX-License-Identifier: Apache-2.0
#include "common/topic/filter_cover.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/topic/glob.h"
#include "common/topic/topic.h"

namespace belfry {
namespace {

// Walks over the segments of a filter.
class Segments {
 public:
  explicit Segments(std::string_view text) : text_(text) {}

  bool done() const { return at_ > text_.size(); }
  std::string_view segment() const { return text_.substr(at_, end() - at_); }
  bool last() const { return end() == text_.size(); }
  // A last ">": one segment or more.
  bool rest() const { return last() && segment() == ">"; }
  bool any() const { return segment() == "*"; }
  // This segment and all after it.
  std::string_view tail() const { return text_.substr(at_); }
  void Next() { at_ = end() + 1; }

 private:
  size_t end() const { return SegmentEnd(text_, at_); }

  const std::string_view text_;
  size_t at_ = 0;
};

bool WildcardCovers(std::string_view outer, std::string_view inner) {
  Segments wide(outer);
  Segments narrow(inner);
  for (; !wide.done() && !narrow.done(); wide.Next(), narrow.Next()) {
    if (wide.rest()) return true;
    if (narrow.rest()) return false;
    if (wide.any()) continue;
    if (narrow.any() || wide.segment() != narrow.segment()) return false;
  }
  return wide.done() && narrow.done();
}

bool WildcardsMeet(std::string_view left_text, std::string_view right_text) {
  Segments left(left_text);
  Segments right(right_text);
  for (; !left.done() && !right.done(); left.Next(), right.Next()) {
    if (left.rest() || right.rest()) return true;
    if (left.any() || right.any()) continue;
    if (left.segment() != right.segment()) return false;
  }
  return left.done() && right.done();
}

// Topics that begin with `prefix`. Only its whole segments are known.
bool CoversPrefix(std::string_view outer, std::string_view prefix) {
  Segments wide(outer);
  Segments known(prefix);
  for (; !wide.done() && !known.done(); wide.Next(), known.Next()) {
    if (wide.rest()) return true;
    if (known.last()) return false;
    if (!wide.any() && wide.segment() != known.segment()) return false;
  }
  return false;
}

bool MeetsPrefix(std::string_view wildcard, std::string_view prefix) {
  Segments wide(wildcard);
  Segments known(prefix);
  for (; !wide.done() && !known.done(); wide.Next(), known.Next()) {
    if (wide.rest()) return true;
    // The segment that the prefix ends in may go on.
    const std::string_view segment = known.segment();
    if (known.last()) return wide.any() || wide.segment().substr(0, segment.size()) == segment;
    if (!wide.any() && wide.segment() != segment) return false;
  }
  return false;
}

// What every topic that matches begins with.
std::string BeginningOf(FilterView filter) {
  if (filter.kind == FilterKind::kGlob) return LiteralPrefixOf(filter.text).bytes;
  size_t segment = 0;
  while (segment <= filter.text.size()) {
    const size_t end = SegmentEnd(filter.text, segment);
    const std::string_view word = filter.text.substr(segment, end - segment);
    if (word == "*" || (word == ">" && end == filter.text.size())) break;
    segment = end + 1;
  }
  return std::string(filter.text.substr(0, segment));
}

// One element of a pattern. A class of bytes counts as any byte.
struct Step {
  enum class Takes : uint8_t { kByte, kNoDot, kAny };
  Takes takes = Takes::kByte;
  char byte = 0;
  bool repeats = false;
};

std::vector<Step> StepsOfWildcard(std::string_view text) {
  std::vector<Step> steps;
  for (Segments walk(text); !walk.done(); walk.Next()) {
    if (walk.rest() || walk.any()) {
      steps.push_back({walk.rest() ? Step::Takes::kAny : Step::Takes::kNoDot, 0, true});
    } else {
      for (const char byte : walk.segment()) steps.push_back({.byte = byte});
    }
    if (!walk.last()) steps.push_back({.byte = '.'});
  }
  return steps;
}

std::vector<Step> StepsOfGlob(std::string_view text) {
  std::vector<Step> steps;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '[') {
      // If it is not plain where the class ends, the rest may be anything.
      steps.push_back({Step::Takes::kAny, 0, true});
      const size_t end = text.find(']', at);
      if (end == std::string_view::npos || text[end - 1] == '-' || text.find('\\', at) < end) break;
      steps.back().repeats = false;
      at = end;
    } else if (text[at] == '*' || text[at] == '?') {
      steps.push_back({Step::Takes::kAny, 0, text[at] == '*'});
    } else {
      if (text[at] == '\\' && at + 1 < text.size()) ++at;
      steps.push_back({.byte = text[at]});
    }
  }
  return steps;
}

bool TakeSameByte(const Step& left, const Step& right) {
  if (right.takes < left.takes) return TakeSameByte(right, left);
  if (left.takes != Step::Takes::kByte || right.takes == Step::Takes::kAny) return true;
  return right.takes == Step::Takes::kNoDot ? left.byte != '.' : left.byte == right.byte;
}

}  // namespace

bool GlobCovers(std::string_view glob, FilterView filter) {
  if (filter.kind == FilterKind::kLiteral) return GlobMatches(glob, filter.text);
  if (filter.kind == FilterKind::kGlob && filter.text == glob) return true;
  // "chat:*" covers all that begins so. "*" alone does not match the empty name.
  const GlobPrefix prefix = LiteralPrefixOf(glob);
  return glob.substr(prefix.rest) == "*" && !filter.text.empty() &&
         BeginningOf(filter).starts_with(prefix.bytes);
}

bool GlobMeets(std::string_view glob, FilterView filter) {
  if (filter.kind == FilterKind::kLiteral) return GlobMatches(glob, filter.text);
  const std::string left = LiteralPrefixOf(glob).bytes;
  const std::string right = BeginningOf(filter);
  return left.starts_with(right) || right.starts_with(left);
}

bool PatternsMeet(FilterView left_filter, FilterView right_filter) {
  if (left_filter.kind == FilterKind::kWildcard && right_filter.kind == FilterKind::kWildcard) {
    return WildcardsMeet(left_filter.text, right_filter.text);
  }
  const auto steps_of = [](FilterView filter) {
    return (filter.kind == FilterKind::kWildcard ? StepsOfWildcard : StepsOfGlob)(filter.text);
  };
  const std::vector<Step> left = steps_of(left_filter);
  const std::vector<Step> right = steps_of(right_filter);
  // row[j]: some text takes `left` to step i, and `right` to step j.
  std::vector<bool> row(right.size() + 1);
  row[0] = true;
  for (size_t i = 0;; ++i) {
    std::vector<bool> next(row.size());
    const bool has_step = i < left.size();
    for (size_t j = 0; j < row.size(); ++j) {
      if (!row[j]) continue;
      if (has_step && left[i].repeats) next[j] = true;
      if (j == right.size()) continue;
      if (right[j].repeats) row[j + 1] = true;
      if (!has_step || !TakeSameByte(left[i], right[j])) continue;
      (left[i].repeats ? row : next)[right[j].repeats ? j : j + 1] = true;
    }
    if (!has_step) return row.back();
    row.swap(next);
  }
}

bool Covers(std::string_view outer, FilterView inner) {
  switch (inner.kind) {
    case FilterKind::kLiteral:
      return Matches({FilterKind::kWildcard, outer}, inner.text);
    case FilterKind::kWildcard:
      return WildcardCovers(outer, inner.text);
    case FilterKind::kGlob:
      return CoversPrefix(outer, LiteralPrefixOf(inner.text).bytes);
    case FilterKind::kChannelGlob:
      // It matches hidden topics, too.
      return false;
  }
  BELFRY_CHECK(false);
  std::unreachable();
}

bool Meets(std::string_view wildcard, FilterView other) {
  switch (other.kind) {
    case FilterKind::kLiteral:
      return Matches({FilterKind::kWildcard, wildcard}, other.text);
    case FilterKind::kWildcard:
      return WildcardsMeet(wildcard, other.text);
    case FilterKind::kGlob:
    case FilterKind::kChannelGlob:
      return MeetsPrefix(wildcard, LiteralPrefixOf(other.text).bytes);
  }
  BELFRY_CHECK(false);
  std::unreachable();
}

std::string Intersection(std::string_view left_text, std::string_view right_text) {
  std::string both;
  Segments left(left_text);
  Segments right(right_text);
  for (; !left.rest() && !right.rest(); left.Next(), right.Next()) {
    both += left.any() ? right.segment() : left.segment();
    if (left.last()) return both;
    both += '.';
  }
  return both.append(left.rest() ? right.tail() : left.tail());
}

}  // namespace belfry
