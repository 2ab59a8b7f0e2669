// SPDX-License-Identifier: Apache-2.0
//
// Threads: reads the calling thread's affinity.
#pragma once

#include <sched.h>

#include <algorithm>
#include <cstddef>
#include <thread>

namespace belfry {

// The CPUs that this process may run on, which taskset and cpusets limit. At least 1.
inline size_t AllowedProcessors() {
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof(allowed), &allowed) == 0) {
    return static_cast<size_t>(CPU_COUNT(&allowed));
  }
  return std::max(1U, std::thread::hardware_concurrency());
}

}  // namespace belfry
