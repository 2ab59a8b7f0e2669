// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/move_in.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/session.h"
#include "broker/core/session/standbys.h"

namespace belfry::core {
namespace {

// How long to wait for the client's first subscription, and for a replay subscription to start.
constexpr Duration kFirstPatience = std::chrono::seconds(2);
// How long to wait for each further subscription. The client never repeats a subscription that it
// has cancelled meanwhile.
constexpr Duration kNextPatience = std::chrono::milliseconds(250);

}  // namespace

// Forwards the messages that the placeholders of one policy match to the session's live lane.
class MoveIn::PlaceholderLane final : public Lane {
 public:
  PlaceholderLane(MoveIn& move, LiveLane& live, bool is_of_replay)
      : Lane(live.id(), live.policy()), move_(move), live_(live), is_of_replay_(is_of_replay) {}

  bool is_of_replay() const { return is_of_replay_; }

  void OnJoined(const Subscription& placeholder) override {
    move_.session_.BeginLive(policy(), placeholder.since());
    if (--move_.unknown_ == 0) move_.standbys_.OnKnown();
  }
  void Deliver(const Delivery& delivery, Instant now) override {
    if (is_of_replay_ && delivery.has_position()) return;
    if (live_.FirstMatch(delivery.number)) live_.Deliver(delivery, now);
  }
  void OnLoss(std::string_view topic, uint64_t count, uint64_t fanout_number) override {
    if (live_.FirstMatch(fanout_number)) live_.OnLoss(topic, count, fanout_number);
  }
  SessionId session() const override { return live_.session(); }

 private:
  MoveIn& move_;
  LiveLane& live_;
  const bool is_of_replay_;
};

MoveIn::MoveIn(Session& session, Standbys& standbys) : session_(session), standbys_(standbys) {
  // To operators, a standby is a session that waits for its client.
  if (!session_.options_.internal) session_.host_.context.counters.sessions_parked.Add();
}

MoveIn::~MoveIn() {
  if (!session_.options_.internal && claimed_at_ == Instant::max()) {
    session_.host_.context.counters.sessions_parked.Subtract();
  }
  for (const auto& placeholder : placeholders_) {
    session_.host_.router.Remove(*placeholder, is_counted_);
  }
  standbys_.OnArrived(*this);
}

MoveIn::PlaceholderLane& MoveIn::LaneFor(OverflowPolicy policy, bool is_replay) {
  auto& lane = lanes_.at(2 * static_cast<size_t>(policy) + (is_replay ? 1 : 0));
  if (lane == nullptr) {
    lane = std::make_unique<PlaceholderLane>(*this, session_.LaneFor(policy), is_replay);
  }
  return *lane;
}

bool MoveIn::IsReplayPlaceholder(const Subscription& placeholder) {
  return static_cast<const PlaceholderLane&>(placeholder.lane()).is_of_replay();
}

uint64_t MoveIn::KeyOf(const Subscription& placeholder) {
  return SubscriptionKey(placeholder.filter(), placeholder.lane().policy(),
                         IsReplayPlaceholder(placeholder));
}

// ---- as a standby

bool MoveIn::Begin(SessionImage image) {
  const auto& login = session_.options_.login;
  if (image.subscriptions.size() > session_.host_.context.limits.subscriptions_max) return false;
  if (!connection_.TryAdd(login)) return false;
  session_.owed_gaps_ = std::move(image.owed_gaps);
  if (!Mutated(Mutant::kStandbyTakesAll)) session_.Accept(CutRange::From(image.id.cut));
  for (const SessionImage::Subscription& each : image.subscriptions) {
    if (placeholders_.contains(each.id) || !subscriptions_.TryAdd(login)) return false;
    Lane& lane = LaneFor(each.policy, each.is_replay);
    Subscription& placeholder =
        **placeholders_.insert(Subscription::Make(each.id, each.filter, lane)).first;
    ids_by_key_.emplace(KeyOf(placeholder), each.id);
    ++unknown_;
    session_.host_.router.AddUncounted(placeholder);
  }
  return true;
}

void MoveIn::Release(std::span<const uint32_t> unsubscribed) {
  session_.host_.router.DeliverAll();
  is_released_ = true;
  // A node that joins later begins with a lower cut number.
  if (!Mutated(Mutant::kStandbyKeepsFiltering)) session_.Accept(CutRange());
  for (const uint32_t id : unsubscribed) {
    const auto placeholder = placeholders_.find(id);
    if (placeholder == placeholders_.end()) continue;
    session_.host_.router.Remove(**placeholder, is_counted_);
    Forget(placeholder);
  }
  SetCounted(true);
}

void MoveIn::Forget(Placeholder placeholder) {
  auto entry = ids_by_key_.lower_bound(KeyOf(**placeholder));
  while (entry->second != (*placeholder)->id()) ++entry;
  ids_by_key_.erase(entry);
  placeholders_.erase(placeholder);
}

void MoveIn::SetCounted(bool is_counted) {
  if (std::exchange(is_counted_, is_counted) == is_counted) return;
  for (const auto& placeholder : placeholders_) {
    session_.host_.router.ChangeActive(placeholder->filter(), is_counted ? +1 : -1);
  }
}

// ---- after the claim

bool MoveIn::Claim() {
  // The lanes hold the messages of all placeholders, whether or not the client repeats them.
  const bool is_permitted = std::ranges::all_of(placeholders_, [this](const auto& placeholder) {
    return session_.MaySubscribe(placeholder->filter(), IsReplayPlaceholder(*placeholder));
  });
  if (!is_permitted) return false;
  // The connection and the repeated subscriptions count from here on.
  connection_.Clear();
  subscriptions_.Clear();
  SetCounted(true);
  claimed_at_ = session_.host_.context.now();
  if (!session_.options_.internal) session_.host_.context.counters.sessions_parked.Subtract();
  return true;
}

bool MoveIn::Repeat(Subscription& subscription) {
  const Lane& lane = subscription.lane();
  repeated_at_ = session_.host_.context.now();
  const auto entry =
      ids_by_key_.find(SubscriptionKey(subscription.filter(), lane.policy(), lane.is_replay()));
  if (entry == ids_by_key_.end()) return false;
  const auto found = placeholders_.find(entry->second);
  Subscription& placeholder = **found;
  if (placeholder.filter() != subscription.filter()) return false;
  keeps_ids_ = keeps_ids_ || placeholder.id() == subscription.id();
  if (lane.is_replay()) unresolved_.emplace(subscription.id(), lane.policy());
  session_.host_.router.Replace(placeholder, subscription);
  Forget(found);
  // Call OnJoined last, because a refusal ends the subscription.
  subscription.lane().OnJoined(subscription);
  return true;
}

Instant MoveIn::deadline() const {
  if (claimed_at_ == Instant::max()) return Instant::max();
  const Instant first = claimed_at_ + kFirstPatience;
  if (repeated_at_ == Instant::max()) return first;
  // New subscriptions must not hold the lanes back for ever.
  const Instant next = std::min(repeated_at_ + kNextPatience, first + kFirstPatience);
  return unresolved_.empty() ? next : std::max(first, next);
}

void MoveIn::Tick(Instant now) {
  if (now >= deadline()) session_.Touch();
}

bool MoveIn::Finish(Instant now) {
  const bool is_complete =
      claimed_at_ != Instant::max() && placeholders_.empty() && unresolved_.empty();
  if (!is_complete && now < deadline()) return false;
  for (const auto& placeholder : placeholders_) {
    const bool has_id = keeps_ids_ && !IsReplayPlaceholder(*placeholder);
    session_.owed_gaps_.AddLate(KeyOf(*placeholder),
                                has_id ? std::optional(placeholder->id()) : std::nullopt);
  }
  for (const auto& [id, policy] : unresolved_) session_.TellLate(session_.LaneFor(policy));
  return true;
}

}  // namespace belfry::core
