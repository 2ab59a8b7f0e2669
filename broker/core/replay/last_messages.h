// SPDX-License-Identifier: Apache-2.0
//
// Finds where the last messages with certain keys begin. A log can only be read forwards, so the
// search steps backwards in windows, each twice as large as the previous one:
//
//     floor ... | window 3 | window 2 | 1 | before
//
// Threads: the search runs in the callbacks of the log, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "broker/core/replay/message_log.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

struct LastMessages {
  Ref<const ReplayTopic> topic{};
  // The exclusive end of the search.
  Offset before = 0;
  uint64_t count = 0;
  TopicSet keys{};
  bool skip_damaged = false;
  // The search stops without calling `done` when this pointer expires.
  std::weak_ptr<const void> asker{};
  // Called now and then during a long search, on any thread.
  std::function<void()> on_progress{};
};

// Calls `done` with the offset of the oldest wanted message, or with `before` if the log has none.
// `count` must not be 0.
void FindLast(LastMessages wanted, std::function<void(ErrorCode, Offset)> done);

}  // namespace belfry::core
