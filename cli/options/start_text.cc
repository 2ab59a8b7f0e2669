// SPDX-License-Identifier: Apache-2.0
#include "cli/options/start_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>

#include "cli/options/option_values.h"
#include "cli/text/text.h"
#include "common/rfc3339.h"

namespace belfry::cli {
namespace {

// What a Start cannot name is before, or behind, all that any log has.
Start::Time TimeOf(int64_t unix_micros) {
  using std::chrono::duration_cast;
  using std::chrono::microseconds;
  const auto earliest = duration_cast<microseconds>(Start::Time::min().time_since_epoch()).count();
  const auto latest = duration_cast<microseconds>(Start::Time::max().time_since_epoch()).count();
  return Start::Time(microseconds(std::clamp<int64_t>(unix_micros, earliest, latest)));
}

Status Wrong(std::string_view text) {
  return InvalidArgument(
      fmt::format("--from '{}' is not a start position; use now, earliest, state, last:N, "
                  "last-matching:N, offset:N, time:2026-11-25T20:00:00Z or age:15m",
                  TerminalText(text)));
}

}  // namespace

StatusOr<int64_t> ParseTime(std::string_view text) {
  bool lacks_zone = false;
  if (const auto micros = ParseRfc3339(text, &lacks_zone)) return *micros;
  if (lacks_zone) {
    return InvalidArgument(fmt::format(
        "'{}' has no time zone; add Z for UTC, or an offset such as +01:00", TerminalText(text)));
  }
  return InvalidArgument(
      fmt::format("'{}' is not a time; use the form 2026-11-25T20:00:00Z, or an offset such as "
                  "+01:00 in place of Z",
                  TerminalText(text)));
}

StatusOr<Start> ParseStart(std::string_view text) {
  if (text == "now") return Start::Now();
  if (text == "earliest") return Start::Earliest();
  if (text == "state") return Start::State();
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return Wrong(text);
  const std::string_view kind = text.substr(0, colon);
  const std::string_view value = text.substr(colon + 1);
  if (kind == "time") {
    const auto micros = ParseTime(value);
    if (!micros.ok()) return micros.status();
    return Start::AtTime(TimeOf(*micros));
  }
  if (kind == "age") {
    const auto age = ParseDuration(value);
    if (!age.ok()) return age.status();
    return Start::Age(*age);
  }
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  const bool whole = error == std::errc() && end == value.data() + value.size();
  if (kind == "offset" && whole) return Start::AtOffset(number);
  if (kind == "last" && whole && number > 0) return Start::Last(number);
  if (kind == "last-matching" && whole && number > 0) return Start::LastMatching(number);
  return Wrong(text);
}

}  // namespace belfry::cli
