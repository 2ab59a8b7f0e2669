// SPDX-License-Identifier: Apache-2.0
#include "common/topic/near_miss.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "common/spelling.h"
#include "common/topic/mqtt_wildcard.h"
#include "common/topic/topic.h"
#include "common/trimmed.h"

namespace belfry {
namespace {

using Levels = std::vector<std::string_view>;
using Guess = std::optional<NearMiss>;

// Longer names and deeper topics are only compared by their beginnings.
constexpr size_t kGuessedBytesMax = 256;
constexpr size_t kGuessedLevelsMax = 16;
constexpr size_t kTyposMax = 2;
constexpr std::string_view kSeparators = ".:/";

Levels LevelsOf(std::string_view text) {
  Levels levels;
  for (size_t at = 0; at <= text.size(); at = SegmentEnd(text, at) + 1) {
    levels.push_back(text.substr(at, SegmentEnd(text, at) - at));
  }
  return levels;
}

std::string WithoutLevel(Levels levels, size_t level) {
  levels.erase(levels.begin() + static_cast<ptrdiff_t>(level));
  return fmt::format("{}", fmt::join(levels, "."));
}

std::string WithSeparator(std::string_view text, char separator) {
  std::string changed(text);
  const auto separates = [](char c) { return kSeparators.find(c) != std::string_view::npos; };
  std::ranges::replace_if(changed, separates, separator);
  return changed;
}

std::string LowerCase(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

Guess Miss(std::string problem, std::string fix) {
  return NearMiss{0, std::move(problem), std::move(fix)};
}

std::string SubscribeTo(std::string_view filter) { return fmt::format("subscribe to {}", filter); }

Guess OfKind(FilterView filter, std::string_view topic) {
  const bool is_literal = filter.kind == FilterKind::kLiteral;
  if (is_literal && Matches({FilterKind::kGlob, filter.text}, topic)) {
    return Miss("it is a literal topic name, in which * and ? are ordinary characters",
                "subscribe to it as a glob: PSUBSCRIBE, belfry sub --glob, or the library's glob");
  }
  if (is_literal && Matches({FilterKind::kWildcard, filter.text}, topic)) {
    return Miss("it is a literal topic name, in which > is an ordinary character",
                "subscribe to it as a wildcard filter");
  }
  const bool is_glob = !is_literal && filter.kind != FilterKind::kWildcard;
  if (!is_glob || !Matches({FilterKind::kWildcard, filter.text}, topic)) return std::nullopt;
  return Miss("it is a glob, in which > is an ordinary character", "write * instead of >");
}

Guess OfMqtt(FilterView filter, std::string_view topic) {
  std::string text = WithSeparator(filter.text, '.');
  if (!HasMqttWildcard(text)) return std::nullopt;
  std::ranges::replace(text, '+', '*');
  std::ranges::replace(text, '#', '>');
  if (!Matches({FilterKind::kWildcard, text}, WithSeparator(topic, '.'))) return std::nullopt;
  return Miss("+ and # are not wildcards", "write * for one level and > for the rest");
}

Guess OfCase(FilterView filter, std::string_view topic) {
  if (!Matches({filter.kind, LowerCase(filter.text)}, LowerCase(topic))) return std::nullopt;
  return Miss("it differs in letter case", "use the same case in the filter and in the topic");
}

Guess OfSpaces(FilterView filter, std::string_view topic) {
  if (!Matches({filter.kind, Trimmed(filter.text)}, Trimmed(topic))) return std::nullopt;
  return Miss("it differs by a space at the start or the end", "remove the space");
}

Guess OfSeparators(FilterView filter, std::string_view topic) {
  const size_t at = topic.find_first_of(kSeparators);
  if (at == std::string_view::npos) return std::nullopt;
  if (!Matches({filter.kind, WithSeparator(filter.text, '.')}, WithSeparator(topic, '.'))) {
    return std::nullopt;
  }
  std::string same = WithSeparator(filter.text, topic[at]);
  if (Matches({filter.kind, same}, topic)) {
    return Miss(fmt::format("the topic separates its parts with '{}'", topic[at]),
                SubscribeTo(same));
  }
  if (same.ends_with('>')) same.back() = '*';
  return Miss("the topic has another separator, and only dots separate levels",
              Matches({FilterKind::kGlob, same}, topic) ? SubscribeTo("the glob " + same)
                                                        : SubscribeTo(topic));
}

Guess OfLevels(FilterView filter, std::string_view topic) {
  const bool is_wildcard = filter.kind == FilterKind::kWildcard;
  const std::string_view stem = filter.text.substr(0, filter.text.size() - 1);
  const std::string deeper = std::string(stem) + ">";
  if (is_wildcard && filter.text.ends_with('*') && Matches({filter.kind, deeper}, topic)) {
    return Miss("* matches exactly one level, and the topic has more", SubscribeTo(deeper));
  }
  const Levels own = LevelsOf(filter.text);
  const Levels wanted = LevelsOf(topic);
  if (std::max(own.size(), wanted.size()) > kGuessedLevelsMax) return std::nullopt;
  for (size_t level = own.size(); level-- > 0 && own.size() > 1;) {
    const std::string shorter = WithoutLevel(own, level);
    if (shorter == "*" || shorter == ">" || !Matches({filter.kind, shorter}, topic)) continue;
    return Miss(fmt::format("it needs the level {}, which the topic lacks", own[level]),
                SubscribeTo(shorter));
  }
  for (size_t level = wanted.size(); level-- > 0 && wanted.size() > 1;) {
    if (!Matches(filter, WithoutLevel(wanted, level))) continue;
    return Miss(fmt::format("it lacks the topic's level {}", wanted[level]), SubscribeTo(topic));
  }
  return std::nullopt;
}

Guess OfTypo(FilterView filter, std::string_view topic) {
  const bool is_glob = filter.kind == FilterKind::kGlob || filter.kind == FilterKind::kChannelGlob;
  const std::string own_text = is_glob ? WithSeparator(filter.text, '.') : std::string(filter.text);
  const std::string topic_text = is_glob ? WithSeparator(topic, '.') : std::string(topic);
  const Levels own = LevelsOf(own_text);
  const Levels wanted = LevelsOf(topic_text);
  for (size_t level = 0; level < std::min(own.size(), wanted.size()); ++level) {
    if (own[level] == wanted[level] || own[level] == "*") continue;
    std::string fixed(filter.text);
    fixed.replace(static_cast<size_t>(own[level].data() - own_text.data()), own[level].size(),
                  wanted[level]);
    if (!Matches({filter.kind, fixed}, topic)) break;
    const size_t typos = EditDistance(own[level], wanted[level]);
    if (own.size() - (own.back() == ">" || own.back() == "*" ? 1 : 0) == 1 && typos > kTyposMax) {
      break;
    }
    return NearMiss{typos,
                    fmt::format("it has {} where the topic has {}", own[level], wanted[level]),
                    SubscribeTo(fixed)};
  }
  return std::nullopt;
}

}  // namespace

NearMiss NearMissOf(FilterView filter, std::string_view topic) {
  size_t rank = 0;
  const bool is_short = std::max(filter.text.size(), topic.size()) <= kGuessedBytesMax;
  for (const auto guess : {OfKind, OfCase, OfSpaces, OfSeparators, OfMqtt, OfLevels, OfTypo}) {
    ++rank;
    if (Guess miss = is_short && !filter.text.empty() ? guess(filter, topic) : std::nullopt) {
      miss->distance += rank;
      return *std::move(miss);
    }
  }
  const auto shared = std::ranges::mismatch(filter.text, topic).in2 - topic.begin();
  return {.distance = rank + kGuessedBytesMax + topic.size() - static_cast<size_t>(shared)};
}

std::vector<std::string> MisspellingsOf(std::string_view topic) {
  std::vector<std::string> others = {LowerCase(topic), std::string(Trimmed(topic)),
                                     std::string(topic.substr(0, topic.rfind('.')))};
  for (const char separator : kSeparators) others.push_back(WithSeparator(topic, separator));
  std::erase(others, topic);
  return others;
}

}  // namespace belfry
