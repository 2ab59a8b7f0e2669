// SPDX-License-Identifier: Apache-2.0
//
// Whether a wildcard filter has a segment by which MQTT and AMQP mean any: "log.#", "log/+/x". Here
// that is a topic's name like any other, and hardly ever meant.
//
// Threads: pure functions.
#pragma once

#include <algorithm>
#include <string_view>

namespace belfry {

inline bool HasMqttWildcard(std::string_view filter) {
  while (true) {
    const size_t end = std::min(filter.find_first_of("./"), filter.size());
    const std::string_view segment = filter.substr(0, end);
    if (segment == "#" || segment == "+") return true;
    if (end == filter.size()) return false;
    filter.remove_prefix(end + 1);
  }
}

inline constexpr std::string_view kMqttWildcardAdvice =
    "# and + are literal characters here; write * for one segment, or a final > for one or more";

}  // namespace belfry
