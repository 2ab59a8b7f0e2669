// SPDX-License-Identifier: Apache-2.0
//
// What a ReplayLane says about all its topics at once: that it has caught up, what may have been in
// logs that were forgotten, and checkpoints.
#include <algorithm>
#include <utility>

#include "broker/core/replay/replay_lane.h"
#include "broker/core/replay/replay_lanes.h"

namespace belfry::core {
namespace {

using Checkpoints = ReplayStart::Checkpoints;

// A checkpoint lists the lane's logs. The interval doubles while checkpoints drop nothing.
constexpr Duration kCheckpointFirst = std::chrono::seconds(2);
constexpr Duration kCheckpointPerCursor = std::chrono::microseconds(200);
constexpr Duration kCheckpointOfManyMax = std::chrono::seconds(15);
constexpr Duration kCheckpointOfFewMax = std::chrono::minutes(5);
constexpr size_t kFewCursors = 16;
constexpr size_t kForgottenPerFrame = 1000;

// None: the store is not among them. Two nodes may speak for a store while its leader changes.
std::optional<uint64_t> LowestOf(const std::vector<StorePosition>& positions, uint64_t store) {
  std::optional<uint64_t> lowest;
  for (const StorePosition& one : positions) {
    if (one.store == store) lowest = std::min(lowest.value_or(one.sequence), one.sequence);
  }
  return lowest;
}

}  // namespace

// ---- caught up

void ReplayLane::BeginCatchingUp() {
  if (!std::exchange(start_.wants_caught_up, false)) return;
  catching_up_.emplace();
  for (const auto& [name, cursor] : cursors_) {
    catching_up_->emplace_back(cursor.topic, cursor.head_seen);
  }
}

void ReplayLane::TellCaughtUp() {
  for (; !catching_up_->empty(); catching_up_->pop_back()) {
    const auto& [log, head] = catching_up_->back();
    const Cursor* const cursor = Find(log->name());
    if (cursor == nullptr || cursor->topic->epoch() != log->epoch()) continue;
    const bool is_behind = cursor->next < std::min(head, cursor->head_seen);
    if (cursor->locating || is_behind || cursor->values_complete_at != 0) return;
  }
  catching_up_.reset();
  PushItem(TopicAttached{.caught_up = true});
}

// ---- logs that were forgotten

void ReplayLane::TellForgotten(const std::vector<Forgotten>& forgotten) {
  // The position says exactly what is missing.
  if (filter_.kind == FilterKind::kLiteral && !(resume_at_.empty() && cursors_.empty())) return;
  const auto is_missed = [this](const Forgotten& one) {
    if (start_.at == ReplayStart::At::kTime && !resolved_) {
      return one.last.time_unix_us >= start_.value;
    }
    return one.last.commit > LowestOf(reviewed_, one.store).value_or(0);
  };
  // A log is forgotten only when it has no values.
  if (start_.values || reviewed_.empty() || std::ranges::none_of(forgotten, is_missed)) return;
  begins_with_gap_ = begins_with_gap_ || !resolved_;
  PushItem(Gap::OfUnknownCount(GapCause::kRetention));
}

bool ReplayLane::FollowsReviewed(const ReplayTopic& log) const {
  // Other lanes count from their last checkpoint anyway.
  if (start_.checkpoints != Checkpoints::kOfGoneLogs) return false;
  if (log.begin() == 0 || log.floor() != log.begin()) return false;
  return log.removed().last.commit <= LowestOf(reviewed_, log.log().StoreOf(log)).value_or(0);
}

// ---- checkpoints

void ReplayLane::PlanCheckpoint(bool was_useful) {
  if (start_.checkpoints == Checkpoints::kNone) return;
  const bool is_literal = filter_.kind == FilterKind::kLiteral;
  const Duration longest =
      cursors_.size() > kFewCursors ? kCheckpointOfManyMax : kCheckpointOfFewMax;
  checkpoint_every_ = is_literal   ? kCheckpointOfFewMax
                      : was_useful ? kCheckpointFirst
                                   : std::min(2 * checkpoint_every_, longest);
  lanes_.PlanCheckpoint(key_, lanes_.now() + checkpoint_every_ +
                                  kCheckpointPerCursor * static_cast<int64_t>(cursors_.size()));
}

void ReplayLane::OnCheckpointDue() {
  // The position of a single topic does not grow.
  if (filter_.kind == FilterKind::kLiteral && !cursors_.empty()) return;
  PlanCheckpoint(/*was_useful=*/false);
  if (!asking_ && review_ == nullptr && owner_.attended()) ListAgain();
}

void ReplayLane::BeginReview(const Listing& listing) {
  if (!listing.complete()) {
    unsure_ = unsure_ || asked_unsure_;
    return;
  }
  if (asked_unsure_) TellForgotten(listing.forgotten);
  reviewed_ = listing.committed;
  if (start_.checkpoints == Checkpoints::kNone || !resolved_ || listings_under_way_ != 0) return;
  review_ = std::make_unique<Review>(Review{listing.committed, asked_unsure_});
  for (StorePosition& one : review_->committed) {
    one.sequence = LowestOf(listing.committed, one.store).value_or(0);
  }
  if (start_.checkpoints != Checkpoints::kOfEmptyLogs) return;
  for (const Ref<const ReplayTopic>& log : listing.topics) {
    const Offset head = log->head();
    const uint64_t sequence = LowestOf(review_->committed, log->log().StoreOf(*log)).value_or(0);
    // Otherwise a resume from this checkpoint would report the last removal as a loss.
    const bool is_settled = log->removed().since <= sequence && log->last_commit() <= sequence;
    if (log->empty() && is_settled && log->head() == head) review_->empty[log->name()] = head;
  }
}

void ReplayLane::FinishReviewIfDone() {
  if (review_ == nullptr || locating_ != 0 || listings_under_way_ != 0) return;
  const std::unique_ptr<Review> review = std::move(review_);
  if (filter_.kind == FilterKind::kLiteral && !(resume_at_.empty() && cursors_.empty())) return;
  std::vector<std::string> forgotten;
  const size_t before = cursors_.size();
  for (auto at = cursors_.begin(); at != cursors_.end();) {
    const auto cursor = at++;
    if (!ReviewCursor(cursor->second, *review)) continue;
    if (cursor->second.attached) forgotten.emplace_back(cursor->first);
    cursors_.erase(cursor);
  }
  if (cursors_.size() != before) PlanCheckpoint(/*was_useful=*/true);
  if (cursors_.size() < cursors_.capacity() / 8) cursors_.rehash(0);
  incomplete_ = false;
  if (start_.checkpoints == Checkpoints::kOfEmptyLogs) {
    // From now on the lane begins in other topics as its client would after a resume.
    as_of_ = review->committed;
    if (start_.at == ReplayStart::At::kTime) {
      start_.at = ReplayStart::At::kResume;
      start_.others_from_earliest = true;
    }
  }
  size_t told = 0;
  do {
    const size_t end = std::min(told + kForgottenPerFrame, forgotten.size());
    Checkpoint part{.as_of = review->committed};
    for (; told < end; ++told) part.forgotten.push_back(std::move(forgotten[told]));
    PushItem(TopicAttached{.checkpoint = std::make_shared<const Checkpoint>(std::move(part))});
  } while (told < forgotten.size());
}

bool ReplayLane::ReviewCursor(Cursor& cursor, const Review& review) {
  const ReplayTopic& log = *cursor.topic;
  const std::optional<uint64_t> sequence = LowestOf(review.committed, log.log().StoreOf(log));
  const bool is_gone = cursor.listing < listings_ && (!sequence || *sequence >= log.last_commit());
  if (!is_gone) {
    // The checkpoint says that topics without a position have nothing to read.
    if (cursor.is_owed()) QueueAttached(cursor);
    const auto empty = review.empty.find(log.name());
    return empty != review.empty.end() && cursor.next == empty->second && !cursor.is_owed() &&
           cursor.values_complete_at == 0;
  }
  // A mirror drops the topic's values before its position forgets the topic.
  const bool has_values = start_.values && cursor.attached && !log.idle();
  // A store that is gone has taken its logs along, whatever was in them.
  const bool may_miss = cursor.attached && (review.unsure || !sequence);
  if (cursor.is_owed() || has_values || may_miss) TellReset(cursor);
  if (has_values) {
    PushItem(TopicAttached{.topic = log.name(), .verdict = Verdict::kReset, .values_sent = true});
  }
  return true;
}

}  // namespace belfry::core
