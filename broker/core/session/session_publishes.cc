// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/session_publishes.h"

#include "broker/core/node/mutant.h"
#include "broker/core/session/sent_frames.h"
#include "broker/core/session/session_sink.h"

namespace belfry::core {
namespace {

// belfry.v1.AckLevel.
constexpr uint32_t kAckNone = 0;

}  // namespace

bool SessionPublishes::TakeProducer(std::string_view producer_id) {
  if (producer_id_.empty()) producer_id_ = producer_id;
  return producer_id_ == producer_id;
}

bool SessionPublishes::Note(const wire::PublishView& publish, const PublishOutcome& outcome) {
  through_ = outcome.sequence;
  if (outcome.pending && !Mutated(Mutant::kToldBeforeCommit)) {
    pending_.Add(outcome.sequence);
    if (publish.want_outcome || publish.has_idempotency_key()) {
      outcomes_wanted_.Add(outcome.sequence);
    }
    return false;
  }
  const bool is_unasked = outcome.delivered_in_doubt() && publish.ack == kAckNone;
  const bool failed = !outcome.ok() && !is_unasked && !Mutated(Mutant::kFailureToldAsSuccess);
  const bool overtakes = !pending_.empty() && publish.ack != kAckNone;
  const bool stands_alone = failed || publish.want_outcome || overtakes;
  if (pending_.empty()) results_.ok_through = through_;
  if (stands_alone) results_.Add(outcome);
  // Nobody waits for what was sent with ACK_LEVEL_NONE; the next result that is due covers it.
  if (stands_alone || publish.ack != kAckNone) due_ = true;
  return due_;
}

bool SessionPublishes::Settle(const SettledAppend& settled) {
  for (const AppendPart& part : settled.parts) {
    const uint64_t first = part.first_sequence;
    const uint64_t end = first + part.count;
    const auto tell = [&](uint64_t begin, uint64_t stop) {
      results_.Add(OutcomeOf(settled, part, static_cast<uint32_t>(begin - first),
                             static_cast<uint32_t>(stop - begin)));
    };
    pending_.Remove(first, end);
    if (part.error == ErrorCode::kNone) {
      outcomes_wanted_.Take(first, end, tell);
    } else {
      outcomes_wanted_.Remove(first, end);
      tell(first, end);
    }
  }
  results_.ok_through = pending_.empty() ? through_ : pending_.lowest() - 1;
  return due_ = true;
}

void SessionPublishes::Flush(SentFrames& sent, SessionSink& sink) {
  std::vector<PublishOutcome>& outcomes = results_.outcomes;
  while (due_ && sink.writable()) {
    if (outcomes.size() <= kResultsPerFrame) {
      sent.SendPublishResults(sink, results_);
      told_through_ = results_.ok_through;
      outcomes.clear();
      due_ = false;
      return;
    }
    // The cumulative number may only cover what has no outcome still to come.
    const auto end = outcomes.begin() + static_cast<ptrdiff_t>(kResultsPerFrame);
    PublishResults part;
    part.ok_through = told_through_;
    part.outcomes.assign(outcomes.begin(), end);
    outcomes.erase(outcomes.begin(), end);
    sent.SendPublishResults(sink, part);
  }
}

void SessionPublishes::Trim() {
  if (results_.outcomes.empty()) results_.outcomes = std::vector<PublishOutcome>();
}

}  // namespace belfry::core
