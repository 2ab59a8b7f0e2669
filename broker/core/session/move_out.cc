// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/move_out.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/outgoing_moves.h"
#include "broker/core/session/session.h"

namespace belfry::core {
namespace {

// One attempt per mesh tick. Together they give a node time to finish starting or stopping.
constexpr int kAttemptsMax = 6;
constexpr Duration kDrainPatience = std::chrono::seconds(1);
// A library waits up to a second for its publish results before it leaves.
constexpr Duration kLeavePatience = std::chrono::seconds(3);

}  // namespace

MoveOut::MoveOut(Session& session, OutgoingMoves& moves, MovePlan plan)
    : session_(session), moves_(moves), plan_(std::move(plan)), until_(plan_.latest) {
  const SessionOptions& options = session.options();
  id_ = {options.internal ? options.client_id : options.resume_token, options.internal};
  moves_.Enter(*this);
}

MoveOut::~MoveOut() { moves_.Leave(*this); }

bool MoveOut::IsDue(Instant by) const {
  // A session that has just arrived does not know yet which subscriptions its client repeats.
  return stage_ == Stage::kQueued && !failure_ && plan_.due <= by && session_.move_in_ == nullptr;
}

SessionImage MoveOut::Prepare(Cut cut, MoveTarget target) {
  stage_ = Stage::kPreparing;
  id_.cut = cut;
  target_ = std::move(target);
  unsubscribed_.clear();
  const SessionOptions& options = session_.options();
  SessionImage image{.id = id_,
                     .target = target_.node_id,
                     .principal = options.principal,
                     .client_id = options.client_id,
                     .incarnation = options.incarnation};
  if (!Mutated(Mutant::kOwedGapsStay)) image.owed_gaps = session_.owed_gaps_;
  if (options.login != nullptr) {
    const rights::Identity& names = options.login->identity();
    image.identity = {.user = names.user, .issuer = names.issuer, .certificate = names.certificate};
  }
  for (const auto& subscription : session_.subscriptions_) {
    const Lane& lane = subscription->lane();
    if (lane.is_replay() && !session_.replay_->Get(lane.id()).live_too()) continue;
    image.subscriptions.push_back(
        {subscription->id(), Filter(subscription->filter()), lane.policy(), lane.is_replay()});
  }
  return image;
}

void MoveOut::Retry(MoveResult why) {
  if (failure_) return;
  if (++attempts_ == kAttemptsMax) return Fail(why);
  Report(MoveResult::kCancelled);
  stage_ = Stage::kQueued;
  SubscribeDeferred();
}

void MoveOut::CutOff() {
  if (failure_) return;
  stage_ = Stage::kCut;
  if (!Mutated(Mutant::kOldSessionTakesAll)) session_.Accept(CutRange::Before(id_.cut));
}

void MoveOut::Drain() {
  if (failure_) return;
  stage_ = Stage::kDraining;
  until_ = std::min(until_, session_.host_.context.now() + kDrainPatience);
  session_.Touch();
}

void MoveOut::Fail(MoveResult why) {
  if (failure_ || stage_ == Stage::kSentAway) return;
  failure_ = why;
  // Accept no more messages, because they would follow a hole.
  if (stage_ >= Stage::kCut) session_.Accept(CutRange::None());
  session_.Touch();
}

void MoveOut::Cancel() { session_.move_out_.reset(); }

void MoveOut::Tick(Instant now) {
  if (now < until_) return;
  Fail(stage_ == Stage::kDraining ? MoveResult::kSlowClient : MoveResult::kNodeUnreachable);
  session_.Touch();
}

bool MoveOut::DefersSubscriptions() const {
  if (Mutated(Mutant::kLateSubscribeAnswered)) return false;
  return stage_ != Stage::kQueued;
}

void MoveOut::Defer(uint32_t id, std::function<void()> subscribe) {
  if (deferred_.size() >= session_.host_.context.limits.subscriptions_max) {
    return session_.Refuse(id, ErrorCode::kTooManySubscriptions);
  }
  deferred_[id] = std::move(subscribe);
}

void MoveOut::OnSubscriptionEnded(uint32_t id) {
  if (stage_ != Stage::kQueued) unsubscribed_.push_back(id);
}

bool MoveOut::IsDrained() const {
  if (!session_.attended() || session_.sent_.HasUnwritten()) return false;
  bool is_empty = true;
  session_.ForEachLane([&](const LiveLane& lane) { is_empty = is_empty && lane.empty(); });
  return is_empty || Mutated(Mutant::kGoAwayOvertakes);
}

void MoveOut::OnFlushed(Instant now) {
  if (stage_ == Stage::kSentAway) {
    if (now < until_) return;
    if (!failure_) Report(MoveResult::kSlowClient);
    return Stay();
  }
  if (failure_) return GiveUp(now);
  if (stage_ != Stage::kDraining || !IsDrained()) return;
  stage_ = Stage::kSentAway;
  until_ = now + kLeavePatience;
  frames_ = session_.sent_.sent();
  if (!Mutated(Mutant::kOldSessionTakesAll)) session_.Accept(CutRange::None());
  session_.sink().SendAwayTo(plan_.reason, target_.address);
}

void MoveOut::GiveUp(Instant now) {
  Report(*failure_);
  if (session_.attended()) session_.sink().SendGoAway(plan_.reason, 0);
  if (stage_ < Stage::kCut) return Stay();
  stage_ = Stage::kSentAway;
  until_ = now + kLeavePatience;
}

void MoveOut::Stay() {
  if (stage_ == Stage::kSentAway) {
    session_.host_.router.DeliverAll();
    session_.Accept(CutRange());
    session_.ForEachLane([](LiveLane& lane) {
      // Libraries ignore a gap of the cause RECONNECT for the subscriptions of this session.
      if (lane.youngest_since() != 0 && !Mutated(Mutant::kStayingSessionGetsNoGap)) {
        lane.PushGap(Gap::OfUnknownCount(GapCause::kPeerLink));
      }
    });
    session_.Touch();
  }
  // The session's flush is over, so request another turn for the remaining output.
  session_.host_.context.Later([] {});
  const std::unique_ptr<MoveOut> self = std::move(session_.move_out_);
  SubscribeDeferred();
}

void MoveOut::SubscribeDeferred() {
  for (const auto& [id, subscribe] : std::exchange(deferred_, {})) subscribe();
}

void MoveOut::OnSessionEnds() {
  if (stage_ != Stage::kSentAway) {
    if (failure_ || stage_ != Stage::kQueued) Report(failure_.value_or(MoveResult::kCancelled));
  } else if (!failure_) {
    moves_.KeepCounting(id_.key, session_.subscriptions_);
    Report(MoveResult::kWhole);
  }
}

void MoveOut::Report(MoveResult result) {
  EndedMove ended{.id = id_, .target = std::exchange(target_, {}).node_id, .result = result};
  if (result == MoveResult::kWhole) {
    ended.frames = frames_;
    ended.unsubscribed = std::move(unsubscribed_);
    ended.cargo = std::move(cargo_);
  }
  moves_.Report(std::move(ended));
}

}  // namespace belfry::core
