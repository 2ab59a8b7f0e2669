// SPDX-License-Identifier: Apache-2.0
//
// Reports which limit is rejecting connections, and how to fix it: in the log, and for one minute
// among the node's problems.
//
// Threads: Thread-safe. Ownership: the log and the clock outlive it.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "net/reactor/acceptor.h"

namespace belfry::daemon {

class ConnectionLimitWatch {
 public:
  static constexpr Duration kShownFor = std::chrono::minutes(1);

  ConnectionLimitWatch(observability::Log& log, const Clock& clock)
      : clock_(clock), warnings_(log, clock) {}

  // The callback for reactor::Acceptor::Options::on_full.
  void OnFull(const reactor::Acceptor::Full& full);
  // Returns nullopt if no connection was rejected in the last minute.
  std::optional<std::string> Problem() const;

 private:
  const Clock& clock_;
  observability::RepeatedWarning warnings_;
  mutable Mutex mutex_;
  Instant last_ BELFRY_GUARDED_BY(mutex_);
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::daemon
