// SPDX-License-Identifier: Apache-2.0
//
// The one designed end: a write or sync of the store failed, so what is on disk is
// unknown, and nobody may be told an outcome. One line says why, then the process ends at once; it
// is restarted and recovers from what is there.
//
// Threads: Thread-safe.
#pragma once

#include <cstdlib>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/store/log/simulation_hooks.h"

namespace belfry::store {

[[noreturn]] inline void FailStop(observability::Log& log, std::string_view what,
                                  std::string_view file, std::string_view error) {
  if (end_process) end_process();
  log.Error(
      "the store failed, and the process exits immediately so that it cannot report a wrong "
      "publish result; free space on the disk or repair it, and the store recovers at the next "
      "start",
      {{"what", what}, {"file", file}, {"error", error}});
  log.Flush();
  std::abort();
}

}  // namespace belfry::store
