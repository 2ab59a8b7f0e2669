// SPDX-License-Identifier: Apache-2.0
#include "common/topic/filter_cover.h"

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

}  // namespace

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
  __builtin_unreachable();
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
  __builtin_unreachable();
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
