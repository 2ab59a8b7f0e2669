// SPDX-License-Identifier: Apache-2.0
//
// The one designed end: a write or sync of the store failed, so what is on disk is
// unknown, and nobody may be told an outcome. One line says why, then the process ends at once; it
// is restarted and recovers from what is there.
//
// Threads: Thread-safe.
#pragma once

#include <cstdlib>
#ifdef BELFRY_MUTANTS
#include <functional>
#endif
#include <string_view>

#include "broker/observability/logging.h"

namespace belfry::store {

#ifdef BELFRY_MUTANTS
// For simulations, whose processes are objects: throws if one of them may end here.
inline std::function<void()> end_process;
#endif

[[noreturn]] inline void FailStop(observability::Log& log, std::string_view what,
                                  std::string_view file, std::string_view error) {
#ifdef BELFRY_MUTANTS
  if (end_process) end_process();
#endif
  log.Error(
      "the store failed, and the process exits immediately so that it cannot report a wrong "
      "publish result; free space on the disk or repair it, and the store recovers at the next "
      "start",
      {{"what", what}, {"file", file}, {"error", error}});
  log.Flush();
  std::abort();
}

}  // namespace belfry::store
