// SPDX-License-Identifier: Apache-2.0
//
// Why a filter that was probably meant for a topic does not match it.
//
// Threads: Thread-safe, pure functions. Expects a filter that does not match the topic.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/topic/filter.h"

namespace belfry {

struct NearMiss {
  // The lower, the nearer.
  size_t distance = 0;
  // For people. Both are empty if the two have no more in common than their beginning.
  std::string problem{};
  std::string fix{};
};
NearMiss NearMissOf(FilterView filter, std::string_view topic);

// Topics that are often written in place of this one.
std::vector<std::string> MisspellingsOf(std::string_view topic);

}  // namespace belfry
