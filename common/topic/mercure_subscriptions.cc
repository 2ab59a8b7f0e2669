// SPDX-License-Identifier: Apache-2.0
#include "common/topic/mercure_subscriptions.h"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "common/percent_encoding.h"

namespace belfry {
namespace {

bool Consume(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// "/exact" of "/exact/rest", without the slash. Empty: there is none.
std::string_view TakeSegment(std::string_view& path) {
  if (!Consume(path, "/")) return {};
  const std::string_view segment = path.substr(0, path.find_first_of("/{"));
  path.remove_prefix(segment.size());
  return segment;
}

// In a pattern: "*" or ":name".
bool IsAny(std::string_view segment) {
  if (segment == "*") return true;
  return Consume(segment, ":") && !segment.empty() &&
         std::all_of(segment.begin(), segment.end(),
                     [](char each) { return absl::ascii_isalnum(each) || each == '_'; });
}

bool IsAnySubscriber(std::string_view rest) {
  if (Consume(rest, "/")) return IsAny(rest);
  return Consume(rest, "{/") && rest.ends_with("}?") && IsAny(rest.substr(0, rest.size() - 2));
}

}  // namespace

std::optional<Filter> SubscriptionsAt(std::string_view path, bool is_pattern) {
  if (!Consume(path, kSubscriptionsPath)) return std::nullopt;
  const Filter all = {FilterKind::kGlob, std::string(kSubscriptionsTopics).append("*")};
  if (is_pattern && (path == "/*" || path == "/exact/*")) return all;
  const std::string_view type = TakeSegment(path);
  const std::string_view match = TakeSegment(path);
  const bool is_whole = path.empty() || (is_pattern && IsAnySubscriber(path));
  if (!is_whole || match.empty() || !(type == "exact" || (is_pattern && IsAny(type)))) {
    return std::nullopt;
  }
  if (is_pattern && IsAny(match)) return all;
  if (is_pattern && match.find_first_of(":*(?+\\") != std::string_view::npos) return std::nullopt;
  const std::optional<std::string> topic = DecodePathSegment(match);
  if (!topic) return std::nullopt;
  return Filter{FilterKind::kLiteral, std::string(kSubscriptionsTopics) + *topic};
}

std::string EncodePathSegment(std::string_view text) {
  return PercentEncode(text, [](unsigned char byte) {
    return absl::ascii_isalnum(byte) || byte == '-' || byte == '.' || byte == '_' || byte == '~';
  });
}

std::optional<std::string> DecodePathSegment(std::string_view text) {
  size_t stray_at = 0;
  std::string decoded = PercentDecode(text, &stray_at);
  if (stray_at != std::string::npos) return std::nullopt;
  return decoded;
}

}  // namespace belfry
