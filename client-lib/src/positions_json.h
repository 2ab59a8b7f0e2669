// SPDX-License-Identifier: Apache-2.0
//
// Positions as JSON, in the format of the library for Node.js. Epochs and stores are hexadecimal:
//
//   {"topics":{"orders.eu":{"epoch":"9f3c11d2a4b5e607","offset":1000}},
//    "othersFromEarliest":true,"after":[{"store":"c5a80f3b9e2d17","sequence":42}]}
//
// Only "topics" is required, and unknown fields are ignored.
// Threads: Thread-safe, pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "belfry/position.h"

namespace belfry::client {

std::string PositionsToJson(const Positions& positions);
// Returns nullopt if the text is not in this format.
std::optional<Positions> PositionsFromJson(std::string_view text);

}  // namespace belfry::client
