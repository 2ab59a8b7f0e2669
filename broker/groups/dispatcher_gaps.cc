// SPDX-License-Identifier: Apache-2.0
//
// The gap side of Dispatcher. A reply can be lost, so gaps stay in Progress until a worker
// acknowledges them. They are repeated to the worker that has them, and go to another worker once
// that one is gone, silent or past the deadline. After a pull, only the deadline counts.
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
  if (now >= gap_delivery_->due) return true;
  if (gap_delivery_->is_pulled) return false;
  const auto holder = workers_.find(gap_delivery_->mailbox);
  return holder == workers_.end() || holder->second.state == Worker::State::kSilent;
}

void Dispatcher::AttachGaps(const Worker& worker, Instant now, v1::GroupReply& reply) {
  if (!HasGapsFor(worker, now)) return;
  for (const core::Gap& gap : progress_.GapsToSend()) reply.add_gaps(EncodeGap(gap));
  if (!worker.acknowledges_gaps) return OnGapsDone();
  if (!gap_delivery_) gap_delivery_ = {.receipt = NextId()};
  const bool is_pull = worker.state == Worker::State::kPulling;
  reply.set_gaps_receipt(gap_delivery_->receipt + (is_pull ? ++gap_delivery_->pulls : 0));
  gap_delivery_->sent_at = now;
  if (gap_delivery_->mailbox == worker.mailbox && now < gap_delivery_->due) return;
  if (progress_.CountGapAttempt() == kGapAttemptsMax) return OnGapsDone();
  gap_delivery_->mailbox = worker.mailbox;
  gap_delivery_->is_pulled = is_pull;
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

uint32_t Dispatcher::TakeGapResults(const v1::GroupRequest& request, Instant now) {
  if (!gap_delivery_) return 0;
  const uint64_t first = gap_delivery_->receipt;
  const uint64_t pulls = gap_delivery_->pulls;
  // As for messages, a late acknowledgement counts, but other results only during their attempt.
  const bool is_done =
      std::ranges::any_of(request.done(), [=](uint64_t done) { return done - first <= pulls; });
  // A pull's client has received the gaps if it acknowledges a message of the same response.
  const auto came_with_gaps = [this](uint64_t done) {
    const auto task = FindInFlight(done);
    return task && (*task)->queue->worker->mailbox == gap_delivery_->mailbox;
  };
  if (is_done ||
      (gap_delivery_->is_pulled && std::ranges::any_of(request.done(), came_with_gaps))) {
    OnGapsDone();
    return is_done ? 1 : 0;
  }
  if (now >= gap_delivery_->due) return 0;
  const uint64_t receipt = first + (gap_delivery_->is_pulled ? pulls : 0);
  const auto is_ours = [receipt](const auto& result) { return result.id() == receipt; };
  const auto extension = std::ranges::find_if(request.extend(), is_ours);
  if (extension != request.extend().end()) {
    gap_delivery_->due = now + DurationOf(*extension);
  } else if (std::ranges::any_of(request.failed(), is_ours) ||
             std::ranges::count(request.returned(), receipt) != 0) {
    gap_delivery_->due = now;
  } else {
    return 0;
  }
  return 1;
}

void Dispatcher::OnGapsDone() {
  gap_delivery_.reset();
  progress_.OnGapsDone();
}

}  // namespace belfry::groups
