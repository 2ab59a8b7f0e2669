// SPDX-License-Identifier: Apache-2.0
//
// What an append comes to: which of its records are new and where they go, and what is told of each
// sequence. A pure rule, the same for every log.
//
// Threads: Immutable; a function of its arguments.
#pragma once

#include <span>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/store/entries/latest_values.h"
#include "broker/store/log/idempotency_entry.h"
#include "broker/store/log/producer_window.h"

namespace belfry::store {

struct AppendPlan {
  core::Settled settled{};
  // What is to be stored, in order: the first at the base that was given.
  std::vector<Ref<core::Record>> records{};
  // For the producer's window. Without sequences, the window does not change.
  ProducerWindow::Batch batch{};
  // Messages that the log has stored before.
  size_t duplicates = 0;
};

// `base` is the topic's next offset. Window none: nothing is known about the producer. Values none:
// the topic keeps none. `lacks_memory`: new messages are refused, except for removals of entries.
// `keys` has the entries of each of the append's idempotency keys, and records those that the
// append uses; it is empty if the log keeps no keys.
AppendPlan PlanAppend(core::Append append, const ProducerWindow* window, core::Offset base,
                      LatestValues* values = nullptr, bool lacks_memory = false,
                      std::span<const IdempotencyEntries> keys = {});

// All of it ends with this error: certainly nothing of it is stored.
core::Settled RefuseAppend(const core::Append& append, ErrorCode error);
// Tells so within the call of Append; see CommitListener.
void RefuseAtOnce(const core::Append& append, ErrorCode error, core::CommitListener& listener);

}  // namespace belfry::store
