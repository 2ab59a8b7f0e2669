// SPDX-License-Identifier: Apache-2.0
//
// The gap side of Dispatcher. A reply can be lost, so gaps stay in Progress until a worker
// acknowledges them. They are repeated to the worker that has them, and go to another worker once
// that one is gone, silent or past the deadline.
#include <algorithm>
#include <chrono>

#include "broker/groups/dispatcher.h"
#include "broker/groups/gap_encoding.h"

namespace belfry::groups {
namespace {

constexpr Duration kRepeatGapsAfter = std::chrono::seconds(2);
// Replaces a shorter deadline, which would use up the attempts before a dead node is noticed.
constexpr Duration kGapAttemptMin = std::chrono::seconds(5);
// A program that exits in its gap callback never acknowledges, and must get to run again.
constexpr uint32_t kGapAttemptsMax = 5;

}  // namespace

void Dispatcher::AddGap(const core::Gap& gap) { Report(progress_.OnGap(gap)); }

void Dispatcher::Report(const core::Gap& gap) {
  if (gap.empty()) return;
  totals_.set_lost(totals_.lost() + gap.count);
  if (progress_.KeepGap(gap)) totals_.set_gaps(totals_.gaps() + 1);
}

bool Dispatcher::HasGapsFor(const Worker& worker, Instant now) const {
  if (!progress_.has_gaps() || worker.IsQuiet(now) || worker.state == Worker::State::kSilent ||
      worker.state == Worker::State::kPulled) {
    return false;
  }
  if (!gap_delivery_) return true;
  if (worker.mailbox == gap_delivery_->mailbox) {
    return now - gap_delivery_->sent_at >= kRepeatGapsAfter;
  }
  const auto holder = workers_.find(gap_delivery_->mailbox);
  return holder == workers_.end() || holder->second.state == Worker::State::kSilent ||
         now >= gap_delivery_->due;
}

void Dispatcher::AttachGaps(const Worker& worker, Instant now, v1::GroupReply& reply) {
  if (!HasGapsFor(worker, now)) return;
  for (const core::Gap& gap : progress_.GapsToSend()) reply.add_gaps(EncodeGap(gap));
  if (!worker.acknowledges_gaps) return OnGapsDone();
  if (!gap_delivery_) gap_delivery_ = {.receipt = NextId()};
  reply.set_gaps_receipt(gap_delivery_->receipt);
  gap_delivery_->sent_at = now;
  if (gap_delivery_->mailbox == worker.mailbox && now < gap_delivery_->due) return;
  if (progress_.CountGapAttempt() == kGapAttemptsMax) return OnGapsDone();
  gap_delivery_->mailbox = worker.mailbox;
  gap_delivery_->due = now + std::max(deadline(), kGapAttemptMin);
}

void Dispatcher::SendGaps(Instant now) {
  const auto offer = [&](Worker& worker) {
    if (HasGapsFor(worker, now) && mailboxes_.IsConnected(worker.mailbox)) Send(worker, now);
  };
  const auto found = gap_delivery_ ? workers_.find(gap_delivery_->mailbox) : workers_.end();
  Worker* const holder = found == workers_.end() ? nullptr : &found->second;
  // The holder comes last, so that its next attempt goes to another worker if there is one.
  for (const Line* line : {&free_workers_, &prefetchers_}) {
    const auto other = std::ranges::find_if(*line, [&](Worker* each) { return each != holder; });
    if (other != line->end()) offer(**other);
  }
  if (holder != nullptr) offer(*holder);
}

void Dispatcher::OnGapsDone() {
  gap_delivery_.reset();
  progress_.OnGapsDone();
}

}  // namespace belfry::groups
