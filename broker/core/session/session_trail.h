// SPDX-License-Identifier: Apache-2.0
//
// What has gone wrong for a session, for operators who ask why its client misses messages.
//
// Threads: Confined to its session's reactor.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/error_code.h"
#include "common/topic/filter.h"

namespace belfry::core {

struct RefusedSubscription {
  Filter filter;
  ErrorCode error = ErrorCode::kNone;
};

struct SessionTrail {
  static constexpr size_t kRefusalsMax = 8;
  // For so long a loss is recent: long enough for a person to look.
  static constexpr Duration kRecent = std::chrono::minutes(1);

  static bool IsRecent(Instant loss, Instant now) {
    return loss != Instant() && now - loss <= kRecent;
  }

  // When messages were last lost in its lanes, on a link from a peer, and in the client. Zero:
  // never.
  Instant dropped_at{};
  Instant link_loss_at{};
  Instant client_dropped_at{};
  // As the client reports them. None: it does not.
  std::optional<uint64_t> client_queued{};
  uint64_t client_dropped = 0;
  // The latest last.
  std::vector<RefusedSubscription> refusals{};
  // Why its connection has ended, for people. Empty: it has not, or it has broken.
  std::string left_because{};
};

}  // namespace belfry::core
