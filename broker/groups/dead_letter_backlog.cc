// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/dead_letter_backlog.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/api/messages.h"
#include "broker/groups/dead_letter.h"
#include "broker/groups/retry_reader.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

// Polling is needed because retention, deletion and other publishers change the topic unnoticed.
constexpr Duration kRefreshLettersEvery = std::chrono::seconds(5);
constexpr Duration kRefreshNoLettersEvery = std::chrono::minutes(1);
// Both lists are bounded because they are stored in the group's definition.
constexpr size_t kSettledRangesMax = 10'000;
constexpr int kPickedLettersMax = 10'000;
constexpr core::Offset kNoEnd = std::numeric_limits<core::Offset>::max();

}  // namespace

bool DeadLetterBacklog::is_shared() const {
  return topic() != std::string(kDeadLetterPrefix) + name_;
}

void DeadLetterBacklog::Step() {
  if (is_listing_ || is_reading_ || broker_.now() < due_) return;
  is_listing_ = true;
  due_ = Instant::max();
  core::Node& node = broker_.node();
  node.replay->List({FilterKind::kLiteral, topic()}, core::ReplayCatalog::Want::kLogs,
                    [&node, reactor = broker_.self(),
                     weak = std::weak_ptr(self_)](core::ReplayCatalog::Listing listing) {
                      node.control(reactor, [weak, listing = std::move(listing)](core::Broker&) {
                        const auto self = weak.lock();
                        if (self == nullptr) return;
                        (*self)->is_listing_ = false;
                        (*self)->OnListed(listing);
                        (*self)->owner_.OnReaderEvent();
                      });
                    });
}

void DeadLetterBacklog::OnListed(const core::ReplayCatalog::Listing& listing) {
  const auto log = listing.topics.empty() ? Ref<const core::ReplayTopic>() : listing.topics.front();
  const bool is_same = log && log_ && log->epoch() == log_->epoch();
  if (!is_same) {
    history_.reset();
    is_reading_ = false;
    foreign_ = {};
    read_until_ = head_ = 0;
  }
  is_known_ = listing.complete();
  log_ = log;
  floor_ = log ? log->floor() : 0;
  head_ = log ? std::max(head_, log->head()) : 0;
  Count();
  const bool may_change = count_ != uint64_t{0} || is_shared();
  due_ =
      std::min(due_, broker_.now() + (may_change ? kRefreshLettersEvery : kRefreshNoLettersEvery));
}

OffsetRanges DeadLetterBacklog::Waiting() const {
  OffsetRanges waiting;
  if (!log_) return waiting;
  const v1::StoredGroup& group = store_.group();
  // The stored offsets may belong to an earlier epoch, or to another log.
  const core::Offset marked_until =
      group.retry_epoch() == log_->epoch() ? kNoEnd : log_->EndOf(group.retry_epoch()).value_or(0);
  OffsetRanges settled = OffsetRanges::Decode(group.settled_letters());
  settled.Add(0, group.retry_end());
  settled.Remove(marked_until, kNoEnd);
  waiting.Add(floor_, head_);
  waiting.Remove(settled);
  return waiting;
}

void DeadLetterBacklog::Count() {
  if (!is_known_) return count_.reset();
  OffsetRanges waiting = Waiting();
  if (!is_shared() || waiting.ranges().empty() || read_until_ >= head_) {
    foreign_.Remove(0, waiting.ranges().empty() ? head_ : waiting.ranges().begin()->first);
    waiting.Remove(foreign_);
    count_ = waiting.count();
    return;
  }
  if (std::exchange(is_reading_, true)) return;
  const core::Offset from = std::max(read_until_, waiting.ranges().begin()->first);
  history_.emplace(
      broker_, static_cast<core::History::Reader&>(*this),
      core::History::Request{
          .topic = topic(),
          .start = {.at = core::ReplayStart::At::kOffset, .value = from, .skip_damaged = true},
          .to = head_});
  reading_until_ = head_;
  history_->Begin();
}

void DeadLetterBacklog::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  api::ForEachMessage(*chunk, [this](const wire::MessageView& letter, const core::Position& at) {
    if (!IsDeadLetterOf(letter, name_, store_.group().filter())) {
      foreign_.Add(at.offset, at.offset + 1);
    }
  });
}

void DeadLetterBacklog::OnEnd(ErrorCode error) {
  is_reading_ = false;
  if (error != ErrorCode::kNone) {
    count_.reset();
  } else if ((read_until_ = reading_until_) >= head_) {
    Count();
  } else {
    Refresh();
  }
  owner_.OnReaderEvent();
}

void DeadLetterBacklog::Describe(v1::GroupReply& reply) const {
  if (!is_known_) return;
  reply.mutable_waiting_letters()->set_epoch(log_ ? log_->epoch() : 0);
  Waiting().Encode(*reply.mutable_waiting_letters()->mutable_ranges());
}

bool DeadLetterBacklog::IsAhead(const v1::GroupRequest& request) const {
  const auto is_unread = [this](const v1::DeadLetterId& id) { return id.offset() >= read_until_; };
  return is_reading_ && std::ranges::any_of(request.letters(), is_unread);
}

std::optional<uint64_t> DeadLetterBacklog::RetryAll() {
  const std::optional<uint64_t> before = is_reading_ ? std::nullopt : count_;
  if (!log_) return before;
  RetryReader::FollowEpoch(store_, *log_);
  // Letters that retention has already removed were not waiting, so they cause no gap.
  if (!RetryReader::IsNeeded(store_)) RetryReader::SkipTo(store_, floor_);
  store_.Change().set_retry_end(std::max(head_, store_.group().retry_end()));
  Count();
  return before;
}

std::optional<uint64_t> DeadLetterBacklog::DiscardAll() {
  const std::optional<uint64_t> before = is_reading_ ? std::nullopt : count_;
  if (!log_) return before;
  RetryReader::FollowEpoch(store_, *log_);
  OffsetRanges settled = OffsetRanges::Decode(store_.group().settled_letters());
  settled.Add(store_.group().retry_end(), head_);
  StoreSettled(std::move(settled));
  return before;
}

StatusOr<uint64_t> DeadLetterBacklog::Settle(const v1::GroupRequest& request) {
  OffsetRanges waiting = Waiting();
  waiting.Remove(foreign_);
  OffsetRanges chosen;
  for (const v1::DeadLetterId& id : request.letters()) {
    const bool is_in_log = log_ && (id.epoch() == 0 || id.epoch() == log_->epoch() ||
                                    id.offset() < log_->EndOf(id.epoch()).value_or(0));
    if (!is_in_log || !waiting.Contains(id.offset())) {
      return FailedPrecondition(
          fmt::format("nothing was changed, because dead letter {} is not waiting; belfry group "
                      "dead {} lists those that are",
                      id.offset(), name_));
    }
    chosen.Add(id.offset(), id.offset() + 1);
  }
  const bool retries = request.kind() == v1::GroupRequest::KIND_RETRY_LETTERS;
  if (Waiting().ranges().size() > kSettledRangesMax ||
      (retries && store_.group().picked_letters_size() >= kPickedLettersMax)) {
    return FailedPrecondition(
        "nothing was changed, because too many dead letters were picked one by one; let the "
        "workers finish them, and retry or discard all others at once");
  }
  RetryReader::FollowEpoch(store_, *log_);
  OffsetRanges settled = OffsetRanges::Decode(store_.group().settled_letters());
  for (const auto& [from, to] : chosen.ranges()) {
    settled.Add(from, to);
    for (core::Offset at = from; retries && at < to; ++at) store_.Change().add_picked_letters(at);
  }
  StoreSettled(std::move(settled));
  return chosen.count();
}

// Unless a bulk retry is in progress, advances retry_end over the settled range that follows it.
void DeadLetterBacklog::StoreSettled(OffsetRanges settled) {
  v1::StoredGroup& group = store_.Change();
  if (!RetryReader::IsNeeded(store_)) {
    settled.Add(0, std::max(floor_, group.retry_end()));
    if (settled.Contains(0)) RetryReader::SkipTo(store_, settled.ranges().begin()->second);
    settled.Remove(0, group.retry_end());
  }
  settled.Encode(*group.mutable_settled_letters());
  Count();
}

}  // namespace belfry::groups
