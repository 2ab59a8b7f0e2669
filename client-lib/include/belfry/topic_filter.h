// SPDX-License-Identifier: Apache-2.0
//
// Which topics a subscription wants. The kind is said, never guessed from the text.
//
// Threads: Immutable value. Errors: a malformed filter is refused by Client::Subscribe
// (on_refused).
#pragma once

#include <string>
#include <utility>

namespace belfry {

// One topic, or a pattern of topics.
struct TopicFilter {
  // How the text is matched.
  enum class Kind {
    // The topic itself.
    kLiteral,
    // Segments split by '.'; '*' stands for one segment, a last '>' for one or more.
    kWildcard,
    // A Redis pattern on bytes: '*', '?', '[a-c]', '[^x]', '\' escapes.
    kGlob,
  };

  // How the text is matched.
  Kind kind = Kind::kLiteral;
  // The topic or the pattern.
  std::string text{};

  // Compares all fields.
  friend bool operator==(const TopicFilter&, const TopicFilter&) = default;
};

// Matches this topic alone.
inline TopicFilter Literal(std::string topic) {
  return {TopicFilter::Kind::kLiteral, std::move(topic)};
}
// Matches by segments, as "rooms.*.events" or "orders.>".
inline TopicFilter Wildcard(std::string text) {
  return {TopicFilter::Kind::kWildcard, std::move(text)};
}
// Matches a Redis pattern, as "chat:*".
inline TopicFilter Glob(std::string text) { return {TopicFilter::Kind::kGlob, std::move(text)}; }

// A stable name for logs and JSON, such as "wildcard".
constexpr const char* ToString(TopicFilter::Kind kind) {
  switch (kind) {
    case TopicFilter::Kind::kLiteral:
      return "literal";
    case TopicFilter::Kind::kWildcard:
      return "wildcard";
    case TopicFilter::Kind::kGlob:
      return "glob";
  }
  return "unknown";
}

}  // namespace belfry
