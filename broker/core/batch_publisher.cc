// SPDX-License-Identifier: Apache-2.0
#include "broker/core/batch_publisher.h"

#include <utility>

namespace belfry::core {

BatchPublisher::~BatchPublisher() {
  if (waiter_ != 0) broker_.RemoveWaiter(waiter_);
}

const PublishOutcome& BatchPublisher::Add(const wire::PublishView& publish,
                                          const Publisher& publisher) {
  return Collect(broker_.Publish(publish, publisher, next_sequence()));
}

const PublishOutcome& BatchPublisher::AddNamed(const wire::PublishView& publish,
                                               const Publisher& publisher) {
  return Collect(broker_.PublishNamed(publish, publisher, next_sequence()));
}

const PublishOutcome& BatchPublisher::Collect(PublishOutcome outcome) {
  outcome.sequence = next_sequence();
  if (outcome.pending) ++pending_;
  return outcomes_.emplace_back(outcome);
}

void BatchPublisher::Send(Done done, uint64_t tenure) {
  if (pending_ == 0) return done(std::exchange(outcomes_, {}));
  done_ = std::move(done);
  if (waiter_ == 0) waiter_ = broker_.AddWaiter(*this);
  broker_.SendAppends(waiter_, producer_id_, tenure);
}

void BatchPublisher::OnSettled(const SettledAppend& settled) {
  for (const AppendPart& part : settled.parts) {
    for (uint32_t i = 0; i < part.count; ++i) {
      outcomes_[part.first_sequence - first_sequence_ + i] = OutcomeOf(settled, part, i);
    }
    pending_ -= part.count;
  }
  if (pending_ == 0) std::exchange(done_, nullptr)(std::exchange(outcomes_, {}));
}

}  // namespace belfry::core
