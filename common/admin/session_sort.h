// SPDX-License-Identifier: Apache-2.0
//
// The orders in which operators list sessions, and their names.
//
// Threads: Immutable.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace belfry {

enum class SessionSort : uint8_t { kName, kRate, kQueued, kLost, kSubscriptions, kAge };

inline constexpr std::array<std::pair<std::string_view, SessionSort>, 6> kSessionSorts = {{
    {"name", SessionSort::kName},
    {"rate", SessionSort::kRate},
    {"queued", SessionSort::kQueued},
    {"lost", SessionSort::kLost},
    {"subscriptions", SessionSort::kSubscriptions},
    {"age", SessionSort::kAge},
}};

}  // namespace belfry
