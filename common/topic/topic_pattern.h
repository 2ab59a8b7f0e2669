// SPDX-License-Identifier: Apache-2.0
//
// The topics that one rule is about, as operators write them in one word:
//
//     rooms.>             a wildcard filter
//     glob:chat:room:*    a Redis pattern, for names with other separators
//
// Channels of the Redis listener count by their own names, hidden ones (channel.h) included.
//
// Threads: Immutable. Errors: INVALID_ARGUMENT that says what is wrong with the text.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry {

// Before a Redis pattern.
inline constexpr std::string_view kGlobMark = "glob:";

class UrlPattern;

class TopicPattern {
 public:
  static StatusOr<TopicPattern> Parse(std::string_view text);
  // It covers the topics that the URL pattern matches, but no filter of several topics.
  static StatusOr<TopicPattern> Of(const UrlPattern& url);

  // Every topic that `filter` matches is one of these. Of a glob only the beginning is understood,
  // so it is false when in doubt.
  bool Covers(FilterView filter) const;
  // Some topic is one of these and matches `filter`. True when in doubt.
  bool Meets(FilterView filter) const;

  // As it was written.
  const std::string& text() const { return text_; }
  FilterView filter() const { return {kind_, std::string_view(text_).substr(begin_)}; }
  // False: the filter matches more topics than the pattern.
  bool is_its_filter() const { return url_ == nullptr; }

 private:
  TopicPattern(std::string_view text, FilterKind kind, size_t begin)
      : text_(text), kind_(kind), begin_(begin) {}

  std::string text_;
  FilterKind kind_;
  // Of the filter in the text.
  size_t begin_;
  std::shared_ptr<const UrlPattern> url_;
};

}  // namespace belfry
