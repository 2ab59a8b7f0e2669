// SPDX-License-Identifier: Apache-2.0
//
// Sizes and durations as people write them, the same on a command line and in a configuration. The
// table of units stands in docs/operate/configuration.md.
//
// Threads: pure functions. Units: bytes. How they fail: no value for text that has another form or
// overflows; the caller knows what it is for and says what to write.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"

namespace belfry {

// "65536", "64KiB", "64 KB", "1.5g". All units are powers of 1024.
std::optional<uint64_t> ParseSize(std::string_view text);
// With the largest unit that divides it: "64KiB".
std::string FormatSize(uint64_t bytes);

// "250ms", "10 min", "1.5 h", "1h30m". Only zero may go without a unit.
std::optional<Duration> ParseDuration(std::string_view text);
// With the largest unit that divides it, up to days: "90s".
std::string FormatDuration(Duration duration);

}  // namespace belfry
