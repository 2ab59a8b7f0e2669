// SPDX-License-Identifier: Apache-2.0
//
// Where to begin in a topic's history, as --from says it: now, earliest, state, last:N,
// offset:N, time:RFC3339, age:DUR.
//
// Threads: pure functions, but for age, which counts back from this machine's clock. Errors:
// INVALID_ARGUMENT with a text that says what is wrong and what to write.
#pragma once

#include <cstdint>
#include <string_view>

#include "belfry/start.h"
#include "common/status.h"

namespace belfry::cli {

StatusOr<Start> ParseStart(std::string_view text);

// 2026-11-25T20:00:00Z, with fractions of a second, or with +01:00 instead of Z: microseconds since
// the epoch.
StatusOr<int64_t> ParseTime(std::string_view text);

}  // namespace belfry::cli
