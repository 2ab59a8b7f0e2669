// SPDX-License-Identifier: Apache-2.0
//
// The services and state that all listeners of a node share.
//
// Threads: Thread-safe once the listeners serve. Ownership: everything referred to outlives the
// context.
#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include "broker/auth/authenticator.h"
#include "broker/core/broker.h"
#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "net/reactor/reactor.h"

namespace belfry::api {

struct Context {
  auth::Authenticator& authenticator;
  observability::Log& log;
  const Clock& clock;
  // Both are indexed by reactor.
  std::vector<core::Broker*> brokers{};
  std::vector<reactor::Reactor*> reactors{};
  mutable observability::RepeatedWarning refused_logins{log, clock};
  mutable observability::RepeatedWarning session_cuts{log, clock};
  mutable observability::RepeatedWarning webhook_rules{log, clock};
  mutable observability::RepeatedWarning refused_batches{log, clock};
  // limits.frame_bytes, and the decoded size of the batches in progress (admission.h).
  size_t request_bytes_max = 8 << 20;
  mutable std::atomic<size_t> admitted_bytes{0};
  // See trace_log.h.
  std::atomic<bool> log_traces{false};
  // kNodeJoining or kNodeDrained while the node serves only operators; otherwise kNone.
  std::atomic<ErrorCode> closed{ErrorCode::kNone};

  core::Broker& broker(const reactor::Reactor& reactor) const {
    return *brokers[static_cast<size_t>(reactor.index())];
  }
};

}  // namespace belfry::api
