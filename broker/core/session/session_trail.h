// SPDX-License-Identifier: Apache-2.0
//
// A session's recent failures, for operators who ask why its client misses messages.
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
  // How long a loss counts as recent: long enough for an operator to look.
  static constexpr Duration kRecent = std::chrono::minutes(1);

  static bool IsRecent(Instant loss, Instant now) {
    return loss != Instant() && now - loss <= kRecent;
  }

  // When messages were last lost in the session's lanes, on a link from a peer, and in the client.
  // Zero means never.
  Instant dropped_at{};
  Instant link_loss_at{};
  Instant client_dropped_at{};
  // The counts that the client reports. `client_queued` is empty if the client reports none.
  std::optional<uint64_t> client_queued{};
  uint64_t client_dropped = 0;
  // The latest refused subscriptions, oldest first.
  std::vector<RefusedSubscription> refusals{};
  // Why the connection ended, in words for operators. Empty if it is still open or simply broke.
  std::string left_because{};
};

}  // namespace belfry::core
