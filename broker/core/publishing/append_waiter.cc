// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/append_waiter.h"

namespace belfry::core {

PublishOutcome OutcomeOf(const SettledAppend& settled, const AppendPart& part, uint32_t index,
                         uint32_t count) {
  PublishOutcome outcome;
  outcome.sequence = part.first_sequence + index;
  outcome.count = count;
  outcome.error = part.error;
  outcome.unknown = part.error == ErrorCode::kSequenceTooOld || part.error == ErrorCode::kOwnerLost;
  if (part.error == ErrorCode::kConditionFailed && part.base != kNoOffset) {
    outcome.position = {settled.epoch, part.base + index};
  }
  if (!outcome.ok()) return outcome;
  outcome.sum = part.sum;
  outcome.stored = settled.stored;
  outcome.replicated = settled.replicated;
  outcome.idempotency = part.idempotency;
  // A duplicate reaches no subscriber.
  if (part.idempotency != Idempotency::kDuplicate) {
    outcome.subscribers = settled.subscribers;
    outcome.nodes = settled.nodes;
  }
  outcome.position = {settled.epoch, part.base + index};
  return outcome;
}

}  // namespace belfry::core
