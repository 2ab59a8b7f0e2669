// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/batch_writer.h"

#include <string>
#include <utility>

namespace belfry::groups {

void BatchWriter::Write(std::vector<v1::Publish> messages, Done done) {
  outcomes_.clear();
  for (v1::Publish& message : messages) {
    message.set_ack(v1::ACK_LEVEL_STORED);
    const std::string bytes = message.SerializeAsString();
    wire::PublishView view;
    wire::PublishView::Parse(bytes, &view);
    outcomes_.push_back(broker_.PublishNamed(view, {}, outcomes_.size()));
    if (outcomes_.back().pending) ++pending_;
  }
  if (pending_ == 0) return done(outcomes_);
  done_ = std::move(done);
  broker_.SendAppends(waiter_, {});
}

void BatchWriter::OnSettled(const core::SettledAppend& settled) {
  for (const core::AppendPart& part : settled.parts) {
    for (uint32_t i = 0; i < part.count; ++i) {
      outcomes_[part.first_sequence + i] = core::OutcomeOf(settled, part, i);
    }
    pending_ -= part.count;
  }
  if (pending_ == 0) std::exchange(done_, nullptr)(outcomes_);
}

}  // namespace belfry::groups
