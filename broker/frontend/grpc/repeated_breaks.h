// SPDX-License-Identifier: Apache-2.0
//
// Detects that one client's connections repeatedly break at the same age, or after the same number
// of bytes. The cause is usually a proxy that limits requests, because a session is one long
// request. Logs a warning that names the page of the manual with the fix.
//
// Lifecycle: the log and the clock outlive it. Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/topic/topic_map.h"

namespace belfry::frontend::grpc {

class RepeatedBreaks {
 public:
  // The number of similar breaks in a row that triggers the warning.
  static constexpr int kBreaksToWarn = 3;

  RepeatedBreaks(observability::Log& log, const Clock& clock) : warning_(log, clock) {}

  // Records a connection that broke while its session was open. `bytes` is how much the client had
  // sent on that connection.
  void OnBreak(std::string_view client_id, Duration age, uint64_t bytes);

 private:
  struct Last {
    Duration age{};
    uint64_t bytes = 0;
    // The numbers of similar breaks in a row, including this one.
    int same_age = 0;
    int same_bytes = 0;
  };
  // When this many clients are tracked, all records are cleared.
  static constexpr size_t kClientsMax = 1'000;

  observability::RepeatedWarning warning_;
  Mutex mutex_;
  TopicMap<Last> clients_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::frontend::grpc
