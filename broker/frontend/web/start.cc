// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/start.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "broker/config/value_text.h"
#include "common/quantity.h"
#include "common/rfc3339.h"

namespace belfry::frontend::web {

using At = core::ReplayStart::At;

StatusOr<core::ReplayStart> ParseStart(std::string_view text, const core::Broker& broker) {
  if (text == "now") return core::ReplayStart{.at = At::kNow};
  if (text == "earliest") return core::ReplayStart{.at = At::kEarliest};
  if (text == "state") return core::ReplayStart{.at = At::kState, .values = true};
  const size_t colon = std::min(text.find(':'), text.size());
  const std::string_view kind = text.substr(0, colon);
  const std::string_view value = text.substr(std::min(text.size(), colon + 1));
  if (kind == "time") {
    // A '+' of the zone is a space in an address.
    std::string time(value);
    if (const size_t space = time.rfind(' '); space != std::string::npos && space > 10) {
      time[space] = '+';
    }
    if (const auto micros = ParseRfc3339(time)) {
      return core::ReplayStart{.at = At::kTime,
                               .value = static_cast<uint64_t>(std::max<int64_t>(*micros, 0))};
    }
  } else if (kind == "age") {
    if (const auto age = ParseDuration(value)) {
      const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(*age).count();
      return core::ReplayStart{
          .at = At::kTime,
          .value = static_cast<uint64_t>(broker.UnixMicrosAgo(static_cast<uint64_t>(micros)))};
    }
  } else if (kind == "last-matching") {
    if (const auto number = config::ParseInteger(value)) {
      return core::ReplayStart{.at = At::kLastMatching, .value = *number};
    }
  } else if (kind == "last" || kind == "offset") {
    if (const auto number = config::ParseInteger(value)) {
      return core::ReplayStart{.at = kind == "last" ? At::kLastN : At::kOffset, .value = *number};
    }
  }
  return InvalidArgument(
      fmt::format("from = \"{}\" is not a start position; use now, earliest, state, last:N, "
                  "last-matching:N, offset:N, time:2026-11-25T20:00:00Z or age:15m",
                  text));
}

}  // namespace belfry::frontend::web
