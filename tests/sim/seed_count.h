// SPDX-License-Identifier: Apache-2.0
//
// How many seeds a test of a simulation runs. CMakeLists.txt gives each program its number, and
// registers the test a second time with BELFRY_FEW_SEEDS in its environment.
//
// Threads: Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

namespace belfry::sim {

inline uint64_t SeedCount(uint64_t all) {
  return std::getenv("BELFRY_FEW_SEEDS") == nullptr ? all : std::max<uint64_t>(2, all / 10);
}

}  // namespace belfry::sim
