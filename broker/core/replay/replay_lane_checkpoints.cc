// SPDX-License-Identifier: Apache-2.0
//
// The part of ReplayLane that reports on all its topics at once, when its cursors have reached the
// heads of a listing: the caught-up notice, and checkpoints.
//
//     complete listing ─▶ review_ ─ its logs have cursors ─▶ waiting_ ─ heads reached ─▶ Checkpoint
//
// While a checkpoint waits, later listings only drop the topics that are gone.
#include <algorithm>
#include <functional>
#include <utility>

#include "broker/core/replay/replay_lane.h"
#include "broker/core/replay/replay_lanes.h"

namespace belfry::core {
namespace {

// A checkpoint lists the lane's logs. The interval doubles while checkpoints drop nothing.
constexpr Duration kCheckpointFirst = std::chrono::seconds(2);
constexpr Duration kCheckpointPerCursor = std::chrono::microseconds(200);
constexpr Duration kCheckpointOfManyMax = std::chrono::seconds(15);
constexpr Duration kCheckpointOfFewMax = std::chrono::minutes(5);
constexpr size_t kFewCursors = 16;
constexpr size_t kForgottenPerFrame = 1000;

// Whether a resume from these commits finds no loss in this empty log.
bool IsSettled(const ReplayTopic& log, const std::vector<StorePosition>& committed) {
  const uint64_t sequence = SequenceOf(committed, log.log().StoreOf(log)).value_or(0);
  return log.removed().since <= sequence && log.last_commit() <= sequence;
}

}  // namespace

// ---- heads

ReplayLane::Heads ReplayLane::HeadsAhead() const {
  Heads heads;
  for (const auto& [name, cursor] : cursors_) {
    if (cursor.locating || cursor.is_owed() || cursor.values_complete_at != 0) {
      heads.emplace_back(cursor.topic, std::max(cursor.head_seen, cursor.topic->head()));
    }
  }
  return heads;
}

bool ReplayLane::Reach(Heads& heads) {
  for (; !heads.empty(); heads.pop_back()) {
    const auto& [log, head] = heads.back();
    const Cursor* const cursor = Find(log->name());
    if (cursor == nullptr || cursor->topic->epoch() != log->epoch()) continue;
    const bool is_behind = cursor->next < std::min(head, cursor->head_seen);
    if (cursor->locating || is_behind || cursor->values_complete_at != 0) return false;
  }
  return true;
}

void ReplayLane::BeginCatchingUp() {
  if (std::exchange(start_.wants_caught_up, false)) catching_up_ = HeadsAhead();
}

void ReplayLane::TellProgress() {
  if (waiting_ != nullptr) {
    const size_t before = waiting_->heads.size();
    if (Reach(waiting_->heads) || Mutated(Mutant::kCheckpointPassesUnread)) {
      SendCheckpoint(*std::exchange(waiting_, nullptr), /*advances=*/true);
    } else if (start_.sweeps && waiting_->heads.size() != before) {
      TellSweep();
    }
  }
  if (!catching_up_ || !Reach(*catching_up_)) return;
  catching_up_.reset();
  PushItem(TopicAttached{.caught_up = true});
}

// ---- sweeps

// A sweep continues where the reader's last sweep ended, and wraps around.
void ReplayLane::BeginSweep() {
  if (!start_.sweeps) return;
  waiting_->has_wrapped = false;
  const auto order = [first = start_.swept.below](const Ref<const ReplayTopic>& log) {
    return static_cast<uint32_t>(SweepOrder(log->name()) - first);
  };
  std::ranges::sort(behind_, {}, order);
  std::ranges::sort(waiting_->heads, std::greater(), [&](auto& head) { return order(head.first); });
}

void ReplayLane::TellSweep() {
  const auto push = [this](Checkpoint checkpoint) {
    PushItem(
        TopicAttached{.checkpoint = std::make_shared<const Checkpoint>(std::move(checkpoint))});
  };
  const uint64_t below = SweepOrder(waiting_->heads.back().first->name()) +
                         (Mutated(Mutant::kSweepSkipsTopic) ? 1 : 0);
  Sweep& swept = start_.swept;
  if (below < swept.below && !waiting_->has_wrapped) {
    // The reader's sweep now holds for all topics. Its time is not known, so the reader keeps its
    // own.
    push({.as_of = swept.as_of, .advances = true});
    waiting_->has_wrapped = true;
  }
  const bool goes_on = swept.below != 0 && !waiting_->has_wrapped;
  if (below != 0) push({.as_of = goes_on ? swept.as_of : waiting_->committed, .below = below});
}

// ---- checkpoints

void ReplayLane::PlanCheckpoint(bool was_useful) {
  if (!start_.checkpoints || hurried_) return;
  const bool is_literal = filter_.kind == FilterKind::kLiteral;
  const Duration longest =
      cursors_.size() > kFewCursors ? kCheckpointOfManyMax : kCheckpointOfFewMax;
  checkpoint_every_ = is_literal   ? kCheckpointOfFewMax
                      : was_useful ? kCheckpointFirst
                                   : std::min(2 * checkpoint_every_, longest);
  lanes_.PlanCheckpoint(key_, lanes_.now() + checkpoint_every_ +
                                  kCheckpointPerCursor * static_cast<int64_t>(cursors_.size()));
}

void ReplayLane::HurryCheckpoint() {
  if (!start_.checkpoints || std::exchange(hurried_, true)) return;
  lanes_.PlanCheckpoint(key_, lanes_.now());
}

bool ReplayLane::OnCheckpointDue() {
  const bool was_hurried = std::exchange(hurried_, false);
  // The position of a single topic does not grow, but a mirror may have missed a deletion.
  const bool is_needed = was_hurried || !HasExactPosition();
  if (!is_needed && !start_.values) return false;
  PlanCheckpoint(/*was_useful=*/false);
  if (!owner_.attended() || (!was_hurried && (asking_ || review_ != nullptr))) return false;
  owes_checkpoint_ = owes_checkpoint_ || is_needed;
  ListAgain();
  return true;
}

void ReplayLane::BeginReview(const Listing& listing) {
  if (!listing.complete()) return;
  reviewed_.clear();
  has_reviewed_ = true;
  for (const StorePosition& one : listing.committed) {
    if (SequenceOf(reviewed_, one.store)) continue;
    reviewed_.push_back({one.store, SequenceOf(listing.committed, one.store).value_or(0)});
  }
  has_backlog_ = false;
  review_ = std::make_unique<Review>(listings_, reviewed_, asked_unix_us_);
  if (!start_.checkpoints) return;
  for (const Ref<const ReplayTopic>& log : listing.topics) {
    const Offset head = log->head();
    if (log->empty() && IsSettled(*log, reviewed_) && log->head() == head) {
      review_->empty[log->name()] = head;
    }
  }
}

void ReplayLane::FinishReviewIfDone() {
  if (review_ == nullptr || locating_ + looking_up_ + listings_under_way_ != 0) return;
  std::unique_ptr<Review> review = std::move(review_);
  // The listing that TellUnlisted has asked for replaces this one.
  if (incomplete_ && ask_again_ && filter_.kind == FilterKind::kLiteral) return;
  incomplete_ = false;
  BeginCatchingUp();
  const bool is_owed = std::exchange(owes_checkpoint_, false);
  if (!start_.checkpoints || (HasExactPosition() && !is_owed)) return;
  if (waiting_ != nullptr) return SendCheckpoint(*review, /*advances=*/false);
  waiting_ = std::move(review);
  waiting_->heads = HeadsAhead();
  BeginSweep();
}

void ReplayLane::SendCheckpoint(const Review& review, bool advances) {
  std::vector<std::string> forgotten;
  const size_t before = cursors_.size();
  std::vector<Ref<const ReplayTopic>> logs;
  for (const auto& [name, cursor] : cursors_) {
    if (filter_.kind != FilterKind::kLiteral && IsOver(cursor, review, advances)) {
      logs.push_back(cursor.topic);
    }
  }
  // Sort by name to keep simulations deterministic.
  std::ranges::sort(logs, {}, [](const auto& log) { return std::string_view(log->name()); });
  for (const Ref<const ReplayTopic>& log : logs) {
    Cursor& cursor = *Find(log->name());
    TellRest(cursor, review);
    if (cursor.attached) forgotten.push_back(log->name());
    cursors_.erase(log->name());
  }
  if (cursors_.size() != before) PlanCheckpoint(/*was_useful=*/true);
  if (cursors_.size() < cursors_.capacity() / 8) cursors_.rehash(0);
  if (!advances) {
    // Otherwise a stalled reader would keep the handles of all topics that come and go.
    std::erase_if(behind_, [this](const auto& log) { return Find(log->name()) == nullptr; });
    if (forgotten.empty()) return;
  } else {
    // From now on the lane begins in other topics as its reader would after a resume.
    as_of_ = review.committed;
    start_.swept = {};
    if (start_.at == ReplayStart::At::kTime) {
      start_.at = ReplayStart::At::kResume;
      start_.others_from_earliest = true;
    }
  }
  size_t told = 0;
  do {
    const size_t end = std::min(told + kForgottenPerFrame, forgotten.size());
    Checkpoint part;
    if (advances) part = {.as_of = as_of_, .advances = true, .unix_us = review.unix_us};
    for (; told < end; ++told) part.forgotten.push_back(std::move(forgotten[told]));
    PushItem(TopicAttached{.checkpoint = std::make_shared<const Checkpoint>(std::move(part))});
  } while (told < forgotten.size());
}

bool ReplayLane::IsGone(const Cursor& cursor, const Review& review) {
  const ReplayTopic& log = *cursor.topic;
  const std::optional<uint64_t> sequence = SequenceOf(review.committed, log.log().StoreOf(log));
  return cursor.listing < review.listing && (!sequence || *sequence >= log.last_commit());
}

bool ReplayLane::IsOver(const Cursor& cursor, const Review& review, bool advances) {
  const ReplayTopic& log = *cursor.topic;
  if (log.forgotten()) {
    return IsSettled(log, review.committed) && !cursor.locating && !cursor.reads_values() &&
           cursor.head_seen <= log.head();
  }
  if (IsGone(cursor, review)) return true;
  const auto empty = review.empty.find(log.name());
  return advances && empty != review.empty.end() && cursor.next == empty->second &&
         !cursor.locating && !cursor.is_owed() && cursor.values_complete_at == 0;
}

void ReplayLane::TellRest(Cursor& cursor, const Review& review) {
  const ReplayTopic& log = *cursor.topic;
  if (!log.forgotten()) {
    if (IsGone(cursor, review) && (cursor.is_owed() || start_.values)) TellGone(cursor);
    return;
  }
  if (cursor.next < log.head()) {
    QueueAttached(cursor);
    PushItem(Gap::OfRetention(log.name(), log.epoch(), cursor.next, log.head()));
    cursor.next = log.head();
    // The mirror has missed the deletions that emptied the topic.
    if (start_.values) TellGone(cursor);
  }
  TellValuesSent(cursor);
}

}  // namespace belfry::core
