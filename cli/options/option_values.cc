// SPDX-License-Identifier: Apache-2.0
#include "cli/options/option_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>

#include "bench/load/plan.h"
#include "cli/text/text.h"
#include "common/authorization.h"
#include "common/message_id.h"
#include "common/quantity.h"
#include "common/topic/channel.h"
#include "common/topic/topic.h"
#include "common/topic/topic_settings.h"

namespace belfry::cli {
namespace {

// 27 years, well below the 292 years at which 64-bit nanoseconds overflow.
constexpr Duration kLongest = std::chrono::hours(24 * 10'000);

// One message per nanosecond.
constexpr uint64_t kHighestRate = 1'000'000'000;

// Faster refreshes would load the broker, and nobody could read them.
constexpr Duration kIntervalMin = std::chrono::milliseconds(100);
// The length of a benchmark run's suffix: a dot and 16 digits.
constexpr size_t kReplayBenchNameBytes = 17;

// Returns nullopt unless all of `text` is an unsigned integer.
std::optional<uint64_t> NumberIn(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

StatusOr<std::string> IfValid(const Status& valid, const std::string& text) {
  if (!valid.ok()) return valid;
  return text;
}

bool IsNoLimit(std::string_view text) {
  return text == "none" || belfry::ParseSize(text) == uint64_t{0} ||
         belfry::ParseDuration(text) == Duration(0);
}

}  // namespace

StatusOr<Duration> ParseDuration(std::string_view text) {
  const std::optional<Duration> duration = belfry::ParseDuration(text);
  if (duration && *duration > Duration(0) && *duration <= kLongest) return *duration;
  std::string_view problem = "is not a duration";
  if (duration) {
    problem = *duration > kLongest ? "is longer than 10000d" : "is not greater than zero";
  } else if (belfry::ParseSize(text)) {
    problem = "has no time unit";
  }
  return InvalidArgument(
      fmt::format("'{}' {}; use a number and a unit (us, ms, s, m, h, d), such as 250ms",
                  TerminalText(text), problem));
}

StatusOr<uint64_t> ParseSize(std::string_view text) {
  if (const std::optional<uint64_t> bytes = belfry::ParseSize(text)) return *bytes;
  return InvalidArgument(fmt::format(
      "'{}' is not a size; use a number of bytes, such as 128, or add a unit, such as 64KiB",
      TerminalText(text)));
}

StatusOr<std::optional<uint64_t>> ParseRate(std::string_view text) {
  if (text == "max") return std::optional<uint64_t>();
  const auto rate = NumberIn(text);
  if (rate.value_or(0) > 0 && *rate <= kHighestRate) return rate;
  return InvalidArgument(fmt::format("'{}' is not a rate; use messages per second (1 to {}) or max",
                                     TerminalText(text), kHighestRate));
}

StatusOr<BrokerUrl> ParseBrokerUrl(const std::string& text) {
  StatusOr<BrokerUrl> url = ParseBrokerUrls({&text, 1});
  if (url.ok()) return url;
  return InvalidArgument(TerminalText(MessageOf(url.status())));
}

StatusOr<TopicCount> ParseTopicCount(std::string_view text) {
  const size_t split = text.rfind('=');
  if (split != std::string_view::npos && split > 0) {
    const auto count = NumberIn(text.substr(split + 1));
    if (count) return TopicCount{std::string(text.substr(0, split)), *count};
  }
  return InvalidArgument(fmt::format(
      "'{}' is not a topic with a count; use TOPIC=N, such as town.square=1", TerminalText(text)));
}

StatusOr<std::string> ParseFolder(const std::string& text) {
  if (!text.empty()) return text;
  return InvalidArgument("the directory name is empty; check for an unset shell variable");
}

StatusOr<std::string> ParseUser(const std::string& text) {
  const Status wrong = PasswordAuthorization(text, "").status();
  if (wrong.ok()) return text;
  const size_t colon = text.find(':');
  return InvalidArgument(
      fmt::format("'{}' is not a valid user name: {}; check for an unset shell variable",
                  TerminalText(colon == std::string::npos ? text : text.substr(0, colon) + ":***"),
                  MessageOf(wrong)));
}

bool LooksLikeFilter(std::string_view topic) {
  while (true) {
    const size_t dot = topic.find('.');
    const std::string_view segment = topic.substr(0, dot);
    if (segment == "*" || segment == ">") return true;
    if (dot == std::string_view::npos) return false;
    topic.remove_prefix(dot + 1);
  }
}

StatusOr<std::string> ParseTopic(const std::string& text, bool literal, std::string_view instead) {
  if (!literal && LooksLikeFilter(text)) {
    return InvalidArgument(
        fmt::format("'{}' is a filter, but this command takes one topic; {} (or add --literal if "
                    "this is the topic's name)",
                    TerminalText(text), instead));
  }
  return IfValid(ValidateTopic(text, kTopicBytesMax), text);
}

StatusOr<std::string> ParseShownTopic(const std::string& text, bool literal) {
  if (IsHidden(text)) return IfValid(ValidateShownTopic(text, kTopicBytesMax), text);
  return ParseTopic(text, literal, "list the matching topics with belfry topics FILTER");
}

StatusOr<std::string> ParseTopicPrefix(const std::string& text) {
  return IfValid(ValidateTopic(text, kTopicBytesMax - kReplayBenchNameBytes), text);
}

StatusOr<std::string> ParseWildcard(const std::string& text) {
  return IfValid(ValidateFilter({FilterKind::kWildcard, text}, kTopicBytesMax), text);
}

StatusOr<std::vector<Filter>> ParseFilters(const std::vector<std::string>& texts, FilterKind kind) {
  std::vector<Filter> filters;
  for (const std::string& text : texts) {
    const Status valid = ValidateFilter({kind, text}, kTopicBytesMax);
    const bool wildcard = kind == FilterKind::kWildcard;
    if (!valid.ok()) {
      const bool glob = wildcard && ValidateFilter({FilterKind::kGlob, text}, kTopicBytesMax).ok();
      if (!glob) return valid;
      return InvalidArgument(
          fmt::format("{} (--literal, or --glob as in Redis)", MessageOf(valid)));
    }
    filters.emplace_back(wildcard && !LooksLikeFilter(text) ? FilterKind::kLiteral : kind, text);
  }
  return filters;
}

StatusOr<std::vector<std::pair<std::string, std::string>>> ParseHeaders(
    const std::vector<std::string>& texts) {
  std::vector<std::pair<std::string, std::string>> headers;
  for (const std::string& text : texts) {
    const size_t split = text.find('=');
    if (split == std::string::npos || split == 0) {
      return InvalidArgument(
          fmt::format("'{}' is not a header; use KEY=VALUE", TerminalText(text)));
    }
    headers.emplace_back(text.substr(0, split), text.substr(split + 1));
  }
  return headers;
}

StatusOr<uint64_t> ParseEnd(std::string_view text) {
  constexpr std::string_view kOffset = "offset:";
  const auto offset = NumberIn(text.starts_with(kOffset) ? text.substr(kOffset.size()) : text);
  if (offset.value_or(0) > 0) return *offset;
  return InvalidArgument(fmt::format(
      "--to '{}' is not an offset; specify the offset to stop before, such as offset:100",
      TerminalText(text)));
}

StatusOr<Duration> ParseRetainAge(std::string_view text) {
  if (IsNoLimit(text)) return Duration(0);
  auto age = ParseDuration(text);
  // The protocol carries the age in milliseconds.
  if (age.ok() && *age % std::chrono::milliseconds(1) != Duration(0)) {
    return InvalidArgument(
        "--retain-age is finer than a millisecond; use a whole number of milliseconds");
  }
  return age;
}

StatusOr<uint64_t> ParseRetainBytes(std::string_view text) {
  return IsNoLimit(text) ? uint64_t{0} : ParseSize(text);
}

StatusOr<uint64_t> ParseRetainMessages(std::string_view text) {
  if (IsNoLimit(text)) return uint64_t{0};
  const auto count = NumberIn(text);
  if (count && *count <= kRetainMessagesMax) return *count;
  return InvalidArgument(
      fmt::format("--retain-messages '{}' is not a number of messages; use an integer or none",
                  TerminalText(text)));
}

StatusOr<uint32_t> ParseKeys(std::string_view text) {
  if (text == "none") return uint32_t{0};
  const auto count = NumberIn(text);
  if (count && *count <= kKeysMax) return static_cast<uint32_t>(*count);
  return InvalidArgument(
      fmt::format("--keys '{}' is not a valid number of keys; use an integer up to {}, or none",
                  TerminalText(text), kKeysMax));
}

StatusOr<int64_t> ParseAddend(std::string_view text) {
  int64_t number = 0;
  const std::string_view digits = text.starts_with("+") ? text.substr(1) : text;
  const char* const end = digits.data() + digits.size();
  const auto [rest, error] = std::from_chars(digits.data(), end, number);
  if (error == std::errc() && rest == end) return number;
  return InvalidArgument(fmt::format(
      "--add '{}' is not a 64-bit integer; use a number such as 1 or -5", TerminalText(text)));
}

StatusOr<Position> ParseValueId(std::string_view text) {
  if (const auto position = ParseMessageId<Position>(text)) return *position;
  return InvalidArgument(fmt::format(
      "--if '{}' is not a value id; use an id printed by belfry put or belfry get --json",
      TerminalText(text)));
}

StatusOr<Position> ParseBeforeId(std::string_view text) {
  if (const auto position = ParseMessageId<Position>(text)) return *position;
  return InvalidArgument(
      fmt::format("--before '{}' is not a message id; use an id printed by belfry fetch --json",
                  TerminalText(text)));
}

StatusOr<uint64_t> ParseReplicas(std::string_view text) {
  const auto count = NumberIn(text);
  if (count && (*count == 1 || *count == 3 || *count == 5)) return *count;
  return InvalidArgument(
      fmt::format("'{}' is not a valid replication factor; use 1, 3 or 5", TerminalText(text)));
}

StatusOr<std::string> ParseSessionId(const std::string& text) {
  const auto is_digit = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  if (text.size() == 16 && std::all_of(text.begin(), text.end(), is_digit)) return text;
  return InvalidArgument(
      fmt::format("'{}' is not a session id; copy one from: belfry sessions", TerminalText(text)));
}

StatusOr<Duration> ParseInterval(std::string_view text) {
  auto interval = ParseDuration(text);
  if (interval.ok() && *interval < kIntervalMin) {
    return InvalidArgument("--interval must be at least 100ms; use a longer interval");
  }
  return interval;
}

StatusOr<uint64_t> ParsePayloadBytes(std::string_view text) {
  auto size = ParseSize(text);
  if (size.ok() && (*size < bench::kPayloadBytesMin || *size > bench::kPayloadBytesMax)) {
    return InvalidArgument(
        fmt::format("--size is out of range; use {} bytes to 64MiB", bench::kPayloadBytesMin));
  }
  return size;
}

}  // namespace belfry::cli
