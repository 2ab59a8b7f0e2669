// SPDX-License-Identifier: Apache-2.0
//
// A session's connections come and go: attended, parked, moved, over.
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/move_in.h"
#include "broker/core/session/move_out.h"
#include "broker/core/session/session.h"
#include "common/check.h"

namespace belfry::core {
namespace {

// Only more are worth several turns.
constexpr size_t kLeaveAtOnceMax = 4 * Leftovers::kPerTurn;
// The subscriptions of a parked session are not counted as subscribers. To take more than this out
// of the count would hold up the reactor when the connection breaks, and again when it is back.
constexpr size_t kUncountedMax = 7000;

}  // namespace

void Session::Enter() {
  host_.by_id.emplace(id_, this);
  IndexNames();
}

std::string Session::user() const {
  return options_.login == nullptr ? options_.principal : options_.login->Current()->user();
}

void Session::IndexNames() {
  host_.by_name.Remove(id_, names_);
  names_ = host_.by_name.Add(id_, options_.client_id, options_.address, user());
}

void Session::NoteLeaving(std::string_view because) {
  if (trail_.left_because.empty()) trail_.left_because = because;
}

void Session::NoteLeaving(ErrorCode reason) {
  if (reason == ErrorCode::kNone) return;
  NoteLeaving(std::string(ErrorCodeName(reason)).append(": ").append(ErrorCodeText(reason)));
}

void Session::Retire() {
  if (retired_) return;
  host_.router.DeliverAll();
  retired_ = true;
  if (move_out_ != nullptr) std::exchange(move_out_, nullptr)->OnSessionEnds();
  move_in_.reset();
  LeaveSubscriptions();
  share_.Clear();
  replay_.reset();
  refused_replay_.clear();
  subscribe_results_.clear();
  publishes_.Clear();
  if (waiter_ != 0) host_.ingress.RemoveWaiter(std::exchange(waiter_, 0));
  ForEachLane([](LiveLane& lane) { lane.Clear(); });
  if (parked_) host_.context.counters.sessions_parked.Subtract();
  sent_.Clear();
  LeaveDirectory();
}

void Session::LeaveDirectory() {
  host_.context.counters.client_queued.Subtract(trail_.client_queued.value_or(0));
  if (host_.by_id.erase(id_) == 0) return;
  host_.context.node.sessions.Leave(id_, client());
  host_.by_name.Remove(id_, names_);
  const auto& refusals = trail_.refusals;
  host_.departures.Add(
      {.session = id_,
       .client_id = options_.client_id,
       .user = user(),
       .address = options_.address,
       .at = parked_ ? parked_at_ : host_.context.now(),
       .because = trail_.left_because,
       .last_refusal = refusals.empty() ? std::nullopt : std::optional(refusals.back())},
      /*of_library=*/!options_.resume_token.empty());
}

void Session::LeaveSubscriptions() {
  while (!holders_.empty()) EraseSubscription(*holders_.back());
  const bool at_once = subscriptions_.size() <= kLeaveAtOnceMax;
  const bool active = is_counted();
  // Those with a start have lanes of their own, which go with the session.
  if (at_once || replay_ != nullptr) {
    absl::erase_if(subscriptions_, [&](const std::unique_ptr<Subscription>& subscription) {
      if (!at_once && !subscription->lane().is_replay()) return false;
      host_.router.Remove(*subscription, active);
      return true;
    });
  }
  if (subscriptions_.empty()) return;
  ForEachLane([](LiveLane& lane) {
    lane.Clear();
    lane.Close();
  });
  host_.leftovers.Take(std::move(subscriptions_), std::move(lanes_), active);
}

void Session::End(ErrorCode reason) {
  if (retired_) return;
  NoteLeaving(reason);
  Retire();
  if (sink_ != nullptr) sink_->Close(reason);
}

void Session::SetParked(bool parked) {
  parked_ = parked;
  if (parked) stays_counted_ = subscriptions_.size() > kUncountedMax;
  if (Mutated(Mutant::kParkedIsActive)) return;
  if (!stays_counted_ && !options_.observes) {
    for (const auto& subscription : subscriptions_) {
      host_.router.ChangeActive(subscription->filter(), parked ? -1 : +1);
    }
  } else {
    for (const Subscription* const holder : holders_) {
      host_.router.ChangeActive(holder->filter(), parked ? -1 : +1);
    }
  }
  host_.context.counters.sessions_parked.Add(parked ? 1 : static_cast<uint64_t>(-1));
}

void Session::Park(Instant now) {
  BELFRY_CHECK(!parked_ && !retired_);
  sink_ = nullptr;
  parked_at_ = now;
  // Until its client is back, nobody uses them.
  share_.Follow(nullptr);
  SetParked(true);
  if (Mutated(Mutant::kParkedLanesAge)) return;
  ForEachLane([&](LiveLane& lane) { lane.Rest(now); });
}

void Session::Attach(SessionSink& sink, uint64_t received_through, Instant now) {
  BELFRY_CHECK(sink_ == nullptr && CanResume(received_through));
  sink_ = &sink;
  heard_at_ = sent_at_ = now;
  trail_.left_because.clear();
  share_.Follow(options_.login);
  listening_ = true;
  if (parked_) {
    SetParked(false);
    ForEachLane([&](LiveLane& lane) { lane.Wake(now); });
  }
  sent_.Rewind(received_through);
  if (replay_ != nullptr) replay_->PumpAll();
  if (!Mutated(Mutant::kAttachDoesNotTouch)) Touch();
}

// ---- moves between nodes

void Session::Adopt(SessionOptions options, std::string cargo) {
  options_ = std::move(options);
  guard_ = rights::Guard(options_.login);
  cargo_ = std::move(cargo);
}

void Session::Begin(SessionSink& sink, SessionId id) {
  sink_ = &sink;
  id_ = id;
  heard_at_ = sent_at_ = host_.context.now();
  ForEachLane([this](LiveLane& lane) { lane.Wake(heard_at_); });
  Touch();
}

void Session::Accept(CutRange stamps) {
  accepted_ = stamps;
  ForEachLane([stamps](LiveLane& lane) { lane.Accept(stamps); });
}

void Session::set_cargo(std::string cargo) {
  if (move_out_ != nullptr) move_out_->set_cargo(std::move(cargo));
}

bool Session::Defers(uint32_t id) const {
  // A node that is short of memory refuses the subscription instead.
  return move_out_ != nullptr && move_out_->DefersSubscriptions() && !subscriptions_.contains(id) &&
         host_.context.memory_level < MemoryLevel::kRefuseSubscribers;
}

void Session::TellIfLate(const Subscription& subscription) {
  if (owed_gaps_.late.empty()) return;
  const Lane& lane = subscription.lane();
  const uint64_t key = SubscriptionKey(subscription.filter(), lane.policy(), lane.is_replay());
  if (owed_gaps_.TakeLate(key, subscription.id())) TellLate(LaneFor(lane.policy()));
}

void Session::TellLate(LiveLane& lane) {
  if (!std::exchange(owed_gaps_.is_late_counted, true)) {
    host_.context.node.moves.Count(MoveResult::kLateSubscription);
  }
  if (Mutated(Mutant::kLateSubscriptionGetsNoGap)) return;
  // The client has dropped what the lane has sent, and the rest ends before the subscription
  // begins.
  const Gap gap = Gap::OfUnknownCount(GapCause::kReconnect);
  lane.PushGapAtFront(gap);
  lane.PushGap(gap);
}

}  // namespace belfry::core
