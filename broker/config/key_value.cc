// SPDX-License-Identifier: Apache-2.0
#include "broker/config/key_value.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "broker/config/address.h"
#include "broker/config/topic_tables.h"
#include "broker/config/upstream_url.h"
#include "broker/config/value_text.h"
#include "common/check.h"
#include "common/quantity.h"
#include "common/topic/filter.h"
#include "common/topic/rule_filter.h"
#include "common/topic/topic.h"
#include "common/topic/topic_pattern.h"
#include "common/trimmed.h"

namespace belfry::config {
namespace {

constexpr size_t kPathBytesMax = 4096;  // Linux's PATH_MAX
constexpr size_t kListItemsMax = 256;

// In the order of the enumerators.
constexpr std::string_view kLevelWords[] = {"debug", "info", "warn", "error"};
constexpr std::string_view kFormatWords[] = {"text", "json"};
constexpr std::string_view kRelayWords[] = {"none", "in", "both"};

template <class Enum>
std::span<const std::string_view> Words() {
  if constexpr (std::is_same_v<Enum, observability::LogLevel>) {
    return kLevelWords;
  } else if constexpr (std::is_same_v<Enum, ReplayKind>) {
    return kReplayKindNames;
  } else if constexpr (std::is_same_v<Enum, Durability>) {
    return kDurabilityNames;
  } else if constexpr (std::is_same_v<Enum, RedisRelay>) {
    return kRelayWords;
  } else {
    static_assert(std::is_same_v<Enum, observability::LogFormat>);
    return kFormatWords;
  }
}

bool TextIsAllowed(const Key& key, std::string_view text) {
  if (text.empty()) return key.may_be_empty;
  switch (key.kind) {
    case KeyKind::kName:
    case KeyKind::kNames:
      return IsName(text);
    case KeyKind::kAddress:
      return ParseAddress(text).ok();
    case KeyKind::kListener: {
      const auto [tcp, path] = ListenAddresses::Of(text);
      return (tcp.empty() || ParseAddress(tcp).ok()) &&
             (!path || (IsUnixPath(*path) && IsPlainText(*path)));
    }
    case KeyKind::kFileMode:
      if (text.size() == 4 && text.front() == '0') text.remove_prefix(1);
      return text.size() == 3 && text.find_first_not_of("01234567") == std::string_view::npos;
    case KeyKind::kHost:
    case KeyKind::kHosts:
      return ParseHostPort(text).ok();
    case KeyKind::kRedis:
      return IsRedisServer(text);
    case KeyKind::kFilter:
      return IsPlainText(text) && ValidateRule(FilterOfMatch(text)).ok();
    case KeyKind::kGlob:
      return ValidateRuleGlob(text).ok();
    case KeyKind::kTopicPatterns:
      return TopicPattern::Parse(text).ok();
    default:
      return text.size() <= kPathBytesMax && IsPlainText(text);
  }
}

bool InBounds(const Key& key, uint64_t value) { return value >= key.min && value <= key.max; }

bool Accepts(Literal::Type given, std::initializer_list<Literal::Type> wanted) {
  return given == Literal::Type::kAny ||
         std::find(wanted.begin(), wanted.end(), given) != wanted.end();
}

// One overload for each type of member.
bool SetMember(const Key& key, const Literal& literal, std::string& member) {
  if (!Accepts(literal.type, {Literal::Type::kString})) return false;
  if (!TextIsAllowed(key, literal.text)) return false;
  member = literal.text;
  return true;
}

// "a,b", or as in the file: ["a", "b"]. No item that is allowed has a comma or a quote in it.
std::vector<std::string> SplitList(std::string_view text) {
  if (text.size() >= 2 && text.front() == '[' && text.back() == ']') {
    text = text.substr(1, text.size() - 2);
  }
  std::vector<std::string> items;
  while (!text.empty()) {
    const size_t comma = std::min(text.find(','), text.size());
    items.emplace_back(Trimmed(text.substr(0, comma), " \"'"));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return items;
}

bool SetMember(const Key& key, const Literal& literal, std::vector<std::string>& member) {
  const bool one = literal.type == Literal::Type::kString &&
                   (key.kind == KeyKind::kTopicPatterns || key.kind == KeyKind::kTexts);
  if (!one && !Accepts(literal.type, {Literal::Type::kStrings})) return false;
  std::vector<std::string> items = literal.items;
  if (literal.type == Literal::Type::kAny) items = SplitList(literal.text);
  if (one) items = {literal.text};
  if (items.size() > kListItemsMax) return false;
  for (const std::string& item : items) {
    if (item.empty() || !TextIsAllowed(key, item)) return false;
  }
  member = std::move(items);
  return true;
}

// A retention without a limit, in the word of belfry topic set.
bool SaysNone(const Key& key, const Literal& literal) {
  return key.zero_is_none && literal.text == "none" &&
         Accepts(literal.type, {Literal::Type::kString});
}

bool SetMember(const Key& key, const Literal& literal, uint64_t& member) {
  if (SaysNone(key, literal)) {
    member = 0;
    return true;
  }
  std::optional<uint64_t> value;
  if (key.kind == KeyKind::kSize) {
    if (!Accepts(literal.type, {Literal::Type::kString, Literal::Type::kInteger})) return false;
    value = ParseSize(literal.text);
  } else {
    if (!Accepts(literal.type, {Literal::Type::kInteger})) return false;
    // As TOML has them: 10_000.
    std::string digits = literal.text;
    std::erase(digits, '_');
    value = ParseInteger(digits);
  }
  if (!value || !InBounds(key, *value)) return false;
  member = *value;
  return true;
}

bool SetMember(const Key& key, const Literal& literal, Duration& member) {
  // Only zero is a whole number.
  if (!Accepts(literal.type, {Literal::Type::kString, Literal::Type::kInteger})) return false;
  const std::optional<Duration> value =
      SaysNone(key, literal) ? Duration(0) : ParseDuration(literal.text);
  if (!value || !InBounds(key, static_cast<uint64_t>(value->count()))) return false;
  // The wire, and those who show it, speak of milliseconds.
  if (*value % std::chrono::milliseconds(1) != Duration(0)) return false;
  member = *value;
  return true;
}

bool SetMember(const Key&, const Literal& literal, bool& member) {
  if (!Accepts(literal.type, {Literal::Type::kBoolean})) return false;
  constexpr std::string_view kTrue[] = {"true", "1", "yes", "on"};
  constexpr std::string_view kFalse[] = {"false", "0", "no", "off"};
  const std::string word = absl::AsciiStrToLower(literal.text);
  const bool is_true = std::ranges::count(kTrue, word) != 0;
  if (!is_true && std::ranges::count(kFalse, word) == 0) return false;
  member = is_true;
  return true;
}

template <class Enum>
bool SetMember(const Key&, const Literal& literal, Enum& member) {
  if (!Accepts(literal.type, {Literal::Type::kString})) return false;
  const auto words = Words<Enum>();
  std::string word = absl::AsciiStrToLower(literal.text);
  if (word == "warning") word = "warn";
  const auto found = std::find(words.begin(), words.end(), word);
  if (found == words.end()) return false;
  member = static_cast<Enum>(found - words.begin());
  return true;
}

std::string MemberText(const Key& key, const std::string& member) {
  return Quoted(key.shown != nullptr ? key.shown(member) : member);
}
std::string MemberText(const Key& key, const std::vector<std::string>& member) {
  if (key.kind == KeyKind::kTexts && member.size() == 1) return Quoted(member.front());
  std::string text = "[";
  for (const std::string& item : member) text += (text.size() > 1 ? ", " : "") + Quoted(item);
  return text + "]";
}
std::string MemberText(const Key& key, uint64_t member) {
  return key.kind == KeyKind::kSize ? Quoted(FormatSize(member)) : fmt::format("{}", member);
}
std::string MemberText(const Key&, Duration member) { return Quoted(FormatDuration(member)); }
std::string MemberText(const Key&, bool member) { return member ? "true" : "false"; }
template <class Enum>
std::string MemberText(const Key&, Enum member) {
  return Quoted(Words<Enum>()[static_cast<size_t>(member)]);
}

template <class Member>
std::string ChoiceText(Member* (*)(Config&)) {
  if constexpr (std::is_enum_v<Member>) {
    return fmt::format("one of \"{}\"", fmt::join(Words<Member>(), "\", \""));
  } else {
    BELFRY_CHECK(false);
    std::unreachable();
  }
}
std::string ChoicesOf(const Key& key) {
  return std::visit([](auto field) { return ChoiceText(field); }, key.field);
}

std::string AllowedNonEmpty(const Key& key) {
  switch (key.kind) {
    case KeyKind::kName:
      return "1 to 64 of the characters A-Z, a-z, 0-9, \".\", \"_\" and \"-\"";
    case KeyKind::kPath:
      return "the path of a file or directory, in UTF-8 without control characters";
    case KeyKind::kAddress:
      return "a numeric address such as \"127.0.0.1:7450\" (use this instead of localhost), "
             "\"[::1]:7450\" or \"0.0.0.0:7450\", port 0 to 65535";
    case KeyKind::kListener:
      return "a numeric address such as \"127.0.0.1:7450\" (use this instead of localhost), "
             "\"[::1]:7450\" or \"0.0.0.0:7450\", port 0 to 65535; or \"unix:PATH\" with a path of "
             "at most 107 bytes; or one of each, separated by a comma";
    case KeyKind::kFileMode:
      return "three octal digits as a string, such as \"660\"";
    case KeyKind::kHost:
      return "an address or host name with a port, such as \"10.0.0.1:7450\" or "
             "\"belfry.internal:7450\"";
    case KeyKind::kRedis:
      return "an address or host name with a port, such as \"10.0.0.1:6379\" or "
             "\"redis.internal:6379\", or a URL of the form "
             "\"redis://USER:PASSWORD@HOST:PORT/DATABASE\" (rediss:// for TLS)";
    case KeyKind::kHosts:
      return fmt::format(
          "a list of at most {} addresses or host names with ports, such as [\"10.0.0.1:7451\", "
          "\"belfry.internal:7451\"]",
          kListItemsMax);
    case KeyKind::kNames:
      return fmt::format(
          "a list of at most {} names, each 1 to 64 of the characters A-Z, a-z, 0-9, \".\", \"_\" "
          "and \"-\"",
          kListItemsMax);
    case KeyKind::kTexts:
      return fmt::format("a string, or a list of at most {} strings, such as [\"web\", \"mobile\"]",
                         kListItemsMax);
    case KeyKind::kSize:
      return fmt::format(
          "a size from {} to {}, such as 65536 or \"64KiB\" (units KiB, MiB, GiB, TiB)",
          FormatSize(key.min), FormatSize(key.max));
    case KeyKind::kDuration:
      return fmt::format(
          "a duration from {} to {}, such as \"250ms\" or \"5s\" (units ms, s, m, h, d)",
          FormatDuration(Duration(static_cast<int64_t>(key.min))),
          FormatDuration(Duration(static_cast<int64_t>(key.max))));
    case KeyKind::kInteger:
      return fmt::format("a whole number from {} to {}", key.min, key.max);
    case KeyKind::kBoolean:
      return "true or false";
    case KeyKind::kChoice:
      return ChoicesOf(key);
    case KeyKind::kFilter:
      return "a wildcard filter such as \"orders.eu\", \"orders.*\" (one segment) or \"orders.>\" "
             "(one or more); write a Redis pattern as glob = \"chat:*\"";
    case KeyKind::kGlob:
      return "a Redis pattern such as \"chat:*\" that does not start with \"belfry.\" or \"$\"";
    case KeyKind::kTopicPatterns:
      return fmt::format(
          "a list of at most {} wildcard filters, such as \"rooms.1\", \"rooms.*\" (one segment) "
          "or \"rooms.>\" (one or more), or Redis patterns, such as \"glob:chat:*\"",
          kListItemsMax);
  }
  BELFRY_CHECK(false);
  std::unreachable();
}

}  // namespace

bool SetValue(Config& config, const Key& key, const Literal& literal) {
  return std::visit([&](auto field) { return SetMember(key, literal, *field(config)); }, key.field);
}

std::string AllowedValues(const Key& key) {
  std::string text = AllowedNonEmpty(key);
  const bool is_list = std::holds_alternative<std::vector<std::string>* (*)(Config&)>(key.field);
  if (key.may_be_empty) text += is_list ? ", or []" : ", or \"\"";
  if (key.zero_is_none) text += ", or \"none\"";
  return text;
}

std::string ValueText(Config config, const Key& key) {
  return std::visit([&](auto field) { return MemberText(key, *field(config)); }, key.field);
}

void CopyValue(Config from, Config& to, const Key& key) {
  std::visit([&](auto field) { *field(to) = *field(from); }, key.field);
}

}  // namespace belfry::config
