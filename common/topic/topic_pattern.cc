// SPDX-License-Identifier: Apache-2.0
#include "common/topic/topic_pattern.h"

#include <fmt/format.h>

#include "common/topic/channel.h"
#include "common/topic/filter_cover.h"
#include "common/topic/mqtt_wildcard.h"
#include "common/topic/topic.h"
#include "common/topic/url_pattern.h"

namespace belfry {
namespace {

// With the name that people know instead of that of a hidden topic.
FilterView Named(FilterView filter) {
  if (filter.kind == FilterKind::kChannelGlob) return {FilterKind::kGlob, filter.text};
  const bool marked = filter.text.starts_with(kChannelMark) || filter.text.starts_with(kShardMark);
  if (filter.kind != FilterKind::kLiteral || !marked) return filter;
  return {filter.kind, filter.text.substr(kChannelMark.size())};
}

// No wildcard matches a topic that begins with '$', but it does match a channel that is called so.
// Signs in the name then count as wildcards, which permits less and denies more.
FilterView ForWildcard(FilterView filter) {
  const bool odd = filter.kind == FilterKind::kLiteral && IsHidden(filter.text);
  return odd ? FilterView{FilterKind::kWildcard, filter.text} : filter;
}

}  // namespace

StatusOr<TopicPattern> TopicPattern::Parse(std::string_view text) {
  const bool glob = text.starts_with(kGlobMark);
  const TopicPattern pattern(text, glob ? FilterKind::kGlob : FilterKind::kWildcard,
                             glob ? kGlobMark.size() : 0);
  if (Status status = ValidateFilter(pattern.filter(), kTopicBytesMax); !status.ok()) {
    return status;
  }
  if (glob && pattern.filter().text.empty()) {
    return InvalidArgument("there is no pattern after \"glob:\"; write one, as in \"glob:chat:*\"");
  }
  if (!glob && HasMqttWildcard(text)) return InvalidArgument(kMqttWildcardAdvice);
  return pattern;
}

StatusOr<TopicPattern> TopicPattern::Of(const UrlPattern& url) {
  StatusOr<TopicPattern> pattern = Parse(std::string(kGlobMark) + url.Glob());
  if (pattern.ok()) pattern->url_ = std::make_shared<const UrlPattern>(url);
  return pattern;
}

bool TopicPattern::Covers(FilterView filter) const {
  filter = Named(filter);
  if (url_ != nullptr) return filter.kind == FilterKind::kLiteral && url_->Matches(filter.text);
  return kind_ == FilterKind::kGlob ? GlobCovers(this->filter().text, filter)
                                    : belfry::Covers(this->filter().text, ForWildcard(filter));
}

bool TopicPattern::Meets(FilterView filter) const {
  filter = Named(filter);
  return kind_ == FilterKind::kGlob ? GlobMeets(this->filter().text, filter)
                                    : belfry::Meets(this->filter().text, ForWildcard(filter));
}

}  // namespace belfry
