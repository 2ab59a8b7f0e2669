// SPDX-License-Identifier: Apache-2.0
//
// Finds where the last messages with certain keys begin. A log can only be read forwards, so the
// search reads windows of it, each before the last and twice as large:
//
//     floor ... | window 3 | window 2 | 1 | before
//
// Threads: the search goes on in the callbacks of the log, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "broker/core/replay/message_log.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

struct LastMessages {
  Ref<const ReplayTopic> topic{};
  // Exclusive.
  Offset before = 0;
  uint64_t count = 0;
  TopicSet keys{};
  bool skip_damaged = false;
  // The search ends, without an answer, when this is gone.
  std::weak_ptr<const void> asker{};
  // Called now and then during a long search, on any thread.
  std::function<void()> on_progress{};
};

// The offset of the oldest of them; `before`, if the log has none. `count` is not 0.
void FindLast(LastMessages wanted, std::function<void(ErrorCode, Offset)> done);

}  // namespace belfry::core
