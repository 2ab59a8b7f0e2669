// SPDX-License-Identifier: Apache-2.0
//
// The orders in which operators list topics, and their names.
//
// Threads: Immutable.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace belfry {

enum class TopicSort : uint8_t { kName, kSize, kRate, kSubscribers, kIdle };

inline constexpr std::array<std::pair<std::string_view, TopicSort>, 5> kTopicSorts = {{
    {"name", TopicSort::kName},
    {"size", TopicSort::kSize},
    {"rate", TopicSort::kRate},
    {"subscribers", TopicSort::kSubscribers},
    {"idle", TopicSort::kIdle},
}};

}  // namespace belfry
