// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/session.h"

#include <algorithm>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/move_in.h"
#include "broker/core/session/move_out.h"
#include "common/topic/client_topics.h"

namespace belfry::core {
namespace {

// After three silent intervals the other side is dead.
constexpr int kSilentHeartbeatsMax = 3;

std::optional<ClientTopic> ClientTopicOf(FilterView filter) {
  return filter.kind == FilterKind::kLiteral ? ClientTopic::Parse(filter.text) : std::nullopt;
}

}  // namespace

std::unique_ptr<Session> SessionSink::Yield() { return nullptr; }

Session::Session(SessionHost& host, SessionSink* sink, SessionOptions options, SessionId id)
    : host_(host),
      sink_(sink),
      id_(id),
      options_(std::move(options)),
      opened_at_(host.context.now()),
      guard_(options_.login),
      owed_gaps_{options_.reconnected ? OwedGaps::kAllLanes : 0},
      sent_(options_.resume_token.empty() ? 0 : host.context.limits.resume_window_bytes),
      heard_at_(opened_at_),
      sent_at_(opened_at_) {
  slot_ = host_.sessions.size();
  host_.sessions.push_back(this);
  if (!options_.internal) host_.context.counters.sessions.Add();
}

Session::~Session() {
  Retire();
  host_.sessions.back()->slot_ = slot_;
  host_.sessions[slot_] = host_.sessions.back();
  host_.sessions.pop_back();
  if (!options_.internal) host_.context.counters.sessions.Subtract();
  if (!touched_) return;
  for (std::vector<Session*>* list : {&host_.touched, &host_.flushing}) {
    std::replace(list->begin(), list->end(), this, static_cast<Session*>(nullptr));
  }
}

SessionDirectory::Client Session::client() const {
  return {options_.principal, options_.client_id, options_.incarnation, options_.resume_token};
}

// ---- lanes

LiveLane& Session::LaneFor(OverflowPolicy policy) {
  const auto number = static_cast<uint32_t>(policy);
  std::unique_ptr<LiveLane>& lane = lanes_[number];
  if (lane == nullptr) {
    LiveLane::Owner& owner = *this;
    lane = std::make_unique<LiveLane>(owner, number, policy, host_.lane_bounds);
    lane->Accept(accepted_);
  }
  return *lane;
}

LiveLane& Session::BeginLive(OverflowPolicy policy, uint64_t since) {
  LiveLane& lane = LaneFor(policy);
  if (owed_gaps_.TakeLane(lane.id()) && !Mutated(Mutant::kReconnectGapForgotten)) {
    lane.PushGap(Gap::OfUnknownCount(GapCause::kReconnect));
  }
  lane.NoteJoined(since);
  return lane;
}

size_t Session::queued_bytes() const {
  size_t bytes = queued_for_replay().bytes;
  ForEachLane([&](const LiveLane& lane) { bytes += lane.queued_bytes(); });
  return bytes;
}

size_t Session::queued_messages() const {
  size_t messages = queued_for_replay().messages;
  ForEachLane([&](const LiveLane& lane) { messages += lane.queued_messages(); });
  return messages;
}

size_t Session::state_bytes() const {
  // With its place in the router and in the interest table.
  constexpr size_t kSubscriptionBytes = 256;
  size_t bytes = subscriptions_.size() * kSubscriptionBytes + sent_.kept_bytes();
  if (replay_ != nullptr) {
    replay_->ForEach([&bytes](const ReplayLane& lane) { bytes += lane.state_bytes(); });
  }
  return bytes;
}

uint64_t Session::dropped() const {
  uint64_t dropped = 0;
  ForEachLane([&](const LiveLane& lane) { dropped += lane.dropped_total(); });
  return dropped;
}

uint64_t Session::lost_on_links() const {
  uint64_t lost = 0;
  ForEachLane([&](const LiveLane& lane) { lost += lane.lost_on_links(); });
  return lost;
}

void Session::OnClientReport(uint64_t queued, uint64_t dropped) {
  BrokerCounters& counters = host_.context.counters;
  counters.client_queued.Add(queued - trail_.client_queued.value_or(0));
  counters.client_dropped.Add(dropped);
  trail_.client_queued = queued;
  trail_.client_dropped += dropped;
  if (dropped != 0) trail_.client_dropped_at = host_.context.now();
}

Duration Session::oldest_age(Instant now) const {
  Duration oldest{0};
  ForEachLane([&](const LiveLane& lane) { oldest = std::max(oldest, lane.oldest_age(now)); });
  return oldest;
}

bool Session::slow(Instant now) const {
  if (SessionTrail::IsRecent(std::max(trail_.dropped_at, trail_.client_dropped_at), now)) {
    return true;
  }
  bool half_full = false;
  ForEachLane([&](const LiveLane& lane) { half_full = half_full || lane.half_full(now); });
  return half_full;
}

void Session::set_lane_bounds(const LaneBounds& bounds) {
  ForEachLane([&](LiveLane& lane) { lane.set_bounds(bounds); });
}

// ---- operations

ErrorCode Session::CheckSubscribe(uint32_t id, FilterView filter, OverflowPolicy overflow,
                                  bool replay, const Subscription** known) {
  if (static_cast<size_t>(overflow) >= kLiveLanes) return ErrorCode::kUnsupportedPolicy;
  // What is stored can be read, though the limit may be lower by now.
  const size_t bytes_max = replay ? kTopicBytesMax : host_.context.limits.topic_bytes_max;
  const bool is_of_a_client = !replay && ClientTopicOf(filter);
  if (!options_.knows_hidden && !is_of_a_client && !ValidateFilter(filter, bytes_max).ok()) {
    return ErrorCode::kBadFilter;
  }
  if (!MaySubscribe(filter, replay)) return ErrorCode::kPermissionDenied;
  // Mailboxes and holders work only if they count.
  if (is_of_a_client && options_.observes) return ErrorCode::kUnsupported;
  if (const auto found = subscriptions_.find(id); found != subscriptions_.end()) {
    const Subscription& there = **found;
    if (there.filter() != filter || there.lane().policy() != overflow ||
        there.lane().is_replay() != replay) {
      return ErrorCode::kSubscriptionIdInUse;
    }
    *known = &there;
    return ErrorCode::kNone;
  }
  if (subscriptions_.size() >= host_.context.limits.subscriptions_max) {
    return ErrorCode::kTooManySubscriptions;
  }
  if (host_.context.memory_level >= MemoryLevel::kRefuseSubscribers) return ErrorCode::kNodeMemory;
  return share_.TryAdd(options_.login) ? ErrorCode::kNone : ErrorCode::kRateLimited;
}

bool Session::MaySubscribe(FilterView filter, bool replay) {
  if (const std::optional<ClientTopic> own = ClientTopicOf(filter)) {
    if (own->kind != ClientTopic::Kind::kKey) return own->owner == options_.principal;
    // Requests to a key are for clients that can hold it.
    const FilterView topic{FilterKind::kLiteral, own->owner};
    return guard_.Authorize(Right::kSubscribe, topic) && guard_.Authorize(Right::kPublish, topic);
  }
  return guard_.Authorize(Right::kSubscribe, filter) &&
         (!replay || guard_.Authorize(Right::kRead, filter));
}

void Session::EndForbidden() {
  std::vector<const Subscription*> forbidden;
  for (const auto& subscription : subscriptions_) {
    if (!MaySubscribe(subscription->filter(), subscription->lane().is_replay())) {
      forbidden.push_back(subscription.get());
    }
  }
  for (const Subscription* subscription : forbidden) {
    Refuse(subscription->id(), ErrorCode::kPermissionDenied, subscription->filter());
    EraseSubscription(*subscription);
  }
}

void Session::set_login(std::shared_ptr<const rights::Login> login) {
  options_.login = std::move(login);
  guard_ = rights::Guard(options_.login);
  if (host_.by_id.contains(id_)) IndexNames();
  if (!parked_) share_.Follow(options_.login);
  EndForbidden();
  Touch();
}

void Session::NoteRefusal(FilterView filter, ErrorCode error) {
  if (filter.text.empty() || filter.text.size() > kTopicBytesMax) return;
  std::vector<RefusedSubscription>& refusals = trail_.refusals;
  if (refusals.size() == SessionTrail::kRefusalsMax) refusals.erase(refusals.begin());
  refusals.push_back({Filter(filter), error});
}

void Session::Refuse(uint32_t id, ErrorCode error, FilterView filter) {
  NoteRefusal(filter, error);
  SubscribeResult result{id, Verdict::kRefused};
  result.error = error;
  if (error == ErrorCode::kNodeMemory) host_.context.counters.subscribers_refused.Add();
  subscribe_results_.push_back(std::move(result));
  Touch();
}

const Subscription& Session::AddSubscription(uint32_t id, FilterView filter, Lane& lane) {
  Subscription& subscription = **subscriptions_.insert(Subscription::Make(id, filter, lane)).first;
  std::erase_if(trail_.refusals, [&](const auto& one) { return one.filter.view() == filter; });
  if (options_.observes) {
    host_.router.AddUncounted(subscription);
  } else if (move_in_ == nullptr || !move_in_->Repeat(subscription)) {
    host_.router.Add(subscription, options_.delivers_early && !lane.is_replay());
  }
  const std::optional<ClientTopic> own = ClientTopicOf(filter);
  if (own && own->kind == ClientTopic::Kind::kHolder) holders_.push_back(&subscription);
  return subscription;
}

const Subscription* Session::Subscribe(uint32_t id, FilterView filter, OverflowPolicy overflow) {
  ForgetRefused();
  if (Defers(id)) {
    move_out_->Defer(id, [=, this, own = Filter(filter)] { Subscribe(id, own, overflow); });
    return nullptr;
  }
  const Subscription* known = nullptr;
  const ErrorCode error = CheckSubscribe(id, filter, overflow, /*replay=*/false, &known);
  if (error != ErrorCode::kNone) {
    Refuse(id, error, filter);
    return nullptr;
  }
  if (known == nullptr) return &AddSubscription(id, filter, LaneFor(overflow));
  // Otherwise its result is still to come.
  if (!known->pending()) known->lane().OnJoined(*known);
  return known;
}

void Session::SubscribeReplay(uint32_t id, FilterView filter, OverflowPolicy overflow,
                              ReplayStart start, const KeySelection& keys) {
  if (host_.context.node.replay == nullptr) return Refuse(id, ErrorCode::kNoReplay, filter);
  if (!keys.more.empty() && filter.kind != FilterKind::kLiteral) {
    return Refuse(id, ErrorCode::kBadStart, filter);
  }
  ForgetRefused();
  if (Defers(id)) {
    return move_out_->Defer(
        id, [=, this, own = Filter(filter)] { SubscribeReplay(id, own, overflow, start, keys); });
  }
  const Subscription* known = nullptr;
  const ErrorCode error = CheckSubscribe(id, filter, overflow, /*replay=*/true, &known);
  if (error != ErrorCode::kNone) return Refuse(id, error, filter);
  if (known != nullptr) {
    ReplayLane& lane = replay_->Get(known->lane().id());
    lane.Select(keys);
    if (lane.keys() > host_.context.limits.subscriptions_max) {
      EraseSubscription(*known);
      return Refuse(id, ErrorCode::kTooManySubscriptions, filter);
    }
    // Otherwise its result is still to come.
    if (lane.resolved()) subscribe_results_.push_back(ResultOf(lane));
    return Touch();
  }
  if (replay_ == nullptr) replay_ = std::make_unique<SessionReplay>();
  ReplayLane& lane =
      replay_->Add(host_.replay_lanes, *this, overflow, id, filter, std::move(start));
  lane.Select(keys);
  AddSubscription(id, filter, lane);
}

void Session::OnJoined(LiveLane& lane, const Subscription& subscription) {
  BeginLive(lane.policy(), subscription.since());
  TellIfLate(subscription);
  subscribe_results_.push_back({subscription.id(), Verdict::kNew, lane.id()});
  Touch();
}

void Session::OnJoined(ReplayLane& lane, const Subscription& subscription) {
  lane.NoteJoined(subscription.since());
  // Messages of live topics that match come in the live lane of its policy. After a break it has
  // one in any case: there may have been such topics before.
  if (options_.reconnected || lane.live_too()) BeginLive(lane.policy(), subscription.since());
  TellIfLate(subscription);
  // Its interest is known, so nothing falls between that and where it begins.
  const ErrorCode refused = lane.Begin();
  if (refused == ErrorCode::kNone) return;
  Refuse(subscription.id(), refused, subscription.filter());
  EraseSubscription(subscription);
}

SubscribeResult Session::ResultOf(const ReplayLane& lane) const {
  SubscribeResult result{lane.subscription_id(), lane.verdict(), lane.id()};
  result.as_of = lane.as_of();
  result.live_too = lane.live_too();
  result.begins_with_gap = lane.begins_with_gap();
  result.nothing_left_out = !lane.left_out();
  result.topics_with_values = lane.topics_with_values();
  return result;
}

void Session::OnReplayResolved(ReplayLane& lane, ErrorCode error) {
  if (move_in_ != nullptr) move_in_->OnResolved(lane.subscription_id());
  if (error == ErrorCode::kNone) {
    subscribe_results_.push_back(ResultOf(lane));
    return Touch();
  }
  const auto refused = subscriptions_.find(lane.subscription_id());
  Refuse(lane.subscription_id(), error,
         refused == subscriptions_.end() ? FilterView() : (*refused)->filter());
  // The lane is in the middle of something.
  refused_replay_.push_back(lane.subscription_id());
}

void Session::OnReplayReady(ReplayLane& lane) {
  replay_->NoteReady(lane);
  if (sink_ != nullptr) Touch();
}

void Session::OnReplayTrouble(ReplayLane& lane, ErrorCode error) {
  lane_notices_.emplace_back(lane.id(), error);
  Touch();
}

void Session::ForgetRefused() {
  for (const uint32_t id : std::exchange(refused_replay_, {})) {
    if (const auto found = subscriptions_.find(id); found != subscriptions_.end()) {
      EraseSubscription(**found);
    }
  }
}

void Session::SkipDamaged(uint32_t id) {
  const auto found = subscriptions_.find(id);
  if (found != subscriptions_.end()) replay_->Get((*found)->lane().id()).SkipDamaged();
}

void Session::HurryCheckpoints() {
  if (replay_ != nullptr) replay_->ForEach([](ReplayLane& lane) { lane.HurryCheckpoint(); });
}

void Session::EraseSubscription(const Subscription& subscription) {
  const Lane& lane = subscription.lane();
  const auto found = subscriptions_.find(subscription.id());
  if (move_in_ != nullptr) move_in_->OnResolved(subscription.id());
  if (move_out_ != nullptr) move_out_->OnSubscriptionEnded(subscription.id());
  const bool is_holder = std::erase(holders_, &subscription) != 0;
  host_.router.Remove(**found, is_holder ? !parked_ : is_counted());
  subscriptions_.erase(found);
  share_.Return();
  if (lane.is_replay()) replay_->Remove(lane.id());
}

void Session::Unsubscribe(uint32_t id) {
  ForgetRefused();
  if (move_out_ != nullptr) move_out_->OnUnsubscribe(id);
  if (const auto found = subscriptions_.find(id);
      found != subscriptions_.end() && !Mutated(Mutant::kUnsubscribeIgnored)) {
    EraseSubscription(**found);
  }
  subscribe_results_.push_back(SubscribeResult{id, Verdict::kRemoved});
  Touch();
}

PublishOutcome Session::Publish(const wire::PublishView& publish, uint64_t sequence) {
  PublishOutcome outcome;
  outcome.sequence = sequence;
  if (sequence <= publishes_.through()) {
    // Its outcome was told, or waits in a frame or for a log.
    if (Mutated(Mutant::kRetryPublishedTwice)) {
      host_.ingress.Publish(publish, {options_.principal, guard_});
    }
    if (publishes_.NoteRetry()) Touch();
    return outcome;
  }
  if (tally_ == nullptr && id_ != 0) [[unlikely]] {
    tally_ = host_.ingress.OpenTally({id_, options_.client_id, user(), options_.address});
  }
  outcome = host_.ingress.Publish(publish, {options_.principal, guard_, tally_.get()}, sequence);
  outcome.sequence = sequence;
  if (publishes_.Note(publish, outcome)) Touch();
  return outcome;
}

void Session::EndPublishBatch(uint64_t abandoned_through) {
  const bool may_be_resent = publishes_.CountBatch() && options_.reconnected;
  if (!host_.ingress.has_appends()) return;
  if (waiter_ == 0) waiter_ = host_.ingress.AddWaiter(*this);
  host_.ingress.SendAppends(waiter_, publishes_.producer_id(), /*tenure=*/0, may_be_resent,
                            abandoned_through);
}

void Session::OnSettled(const SettledAppend& settled) {
  if (publishes_.Settle(settled)) Touch();
  if (sink_ != nullptr && !listening_) sink_->OnPublishesSettled();
}

bool Session::Acknowledge(uint64_t frames_through) { return sent_.Acknowledge(frames_through); }

void Session::Touch() {
  if (touched_) return;
  touched_ = true;
  host_.touched.push_back(this);
}

void Session::OnQueued(LiveLane& lane, const LiveLane::Pushed& pushed, Instant now) {
  host_.replay_lanes.pace().NoteLive(now);
  Count(pushed, now);
  if (sink_ == nullptr && !pushed.overflowed) return;
  Warn(lane, now);
  Touch();
}

bool Session::MayCutThrough(const LiveLane& lane, const Delivery& delivery) {
  // The queue costs little beside more bytes, and may have to part a larger group.
  constexpr size_t kBytesMax = 4096;
  const bool is_one_parcel = delivery.group == nullptr ? delivery.records.size() == 1
                                                       : lane.TakesGroup(delivery.group->object());
  if (!options_.cuts_through || !is_one_parcel || delivery.first_bytes() > kBytesMax) return false;
  if (sink_ == nullptr || retired_ || move_in_ != nullptr || move_out_ != nullptr) return false;
  const bool is_idle = !touched_ && lane.empty() && subscribe_results_.empty();
  return (is_idle || Mutated(Mutant::kCutThroughOvertakes)) && !sent_.HasUnwritten() &&
         host_.unwritten_bytes < host_.context.pools.unwritten_deliveries && sink_->writable() &&
         !guard_.Ended(host_.context.clock);
}

bool Session::CutThrough(const LiveLane& lane, const Delivery& delivery, Instant now) {
  if (!MayCutThrough(lane, delivery)) return false;
  const Parcel& parcel = delivery.group == nullptr
                             ? host_.scratch.emplace_back(delivery.records.front().Take())
                             : host_.scratch.emplace_back(delivery.group->Take());
  host_.replay_lanes.pace().NoteLive(now);
  host_.unwritten_bytes += parcel.framed_bytes();
  delivered_ += parcel.messages();
  host_.context.counters.deliveries_out.Add(parcel.messages());
  sent_at_ = now;
  sent_.SendDeliver(*sink_, Mutated(Mutant::kWrongLane) ? 0 : lane.id(), host_.scratch);
  return true;
}

void Session::Count(const LiveLane::Pushed& pushed, Instant now) {
  if (pushed.dropped != 0) trail_.dropped_at = now;
  host_.context.counters.dropped.Add(pushed.dropped);
  host_.context.counters.conflated.Add(pushed.conflated);
  // In the middle of a fan-out nothing may be unlinked.
  if (pushed.overflowed) doom_ = ErrorCode::kSlowSubscriber;
}

void Session::Warn(LiveLane& lane, Instant now) {
  if (lane.TakeWarning(now)) warnings_due_[lane.id()] = true;
}

void Session::OnGap() {
  trail_.link_loss_at = host_.context.now();
  // It is unknown on which side of the cut the lost messages were.
  if (move_out_ != nullptr && is_cut_off()) move_out_->Fail(MoveResult::kLoss);
  if (move_in_ != nullptr) move_in_->Spoil();
  Touch();
}

std::optional<std::vector<uint32_t>> Session::ReplicatedSubscriptions(uint32_t lane) const {
  constexpr size_t kSearchedMax = 10'000;
  const ReplayCatalog* const catalog = host_.context.node.replay;
  if (catalog == nullptr || subscriptions_.size() > kSearchedMax) return std::nullopt;
  // The ids of placeholders may not be those of the client.
  if (move_in_ != nullptr) return std::nullopt;
  std::vector<uint32_t> ids;
  for (const auto& subscription : subscriptions_) {
    if (subscription->lane().id() != lane) continue;
    const FilterView filter = subscription->filter();
    if (ClientTopicOf(filter)) continue;
    const ReplayCatalog::Placement placement = catalog->PlacementOf(filter);
    const bool has_replicas = !placement.replicas.empty() && *placement.replicas.rbegin() > 1;
    if (has_replicas || !placement.decided || !host_.context.IsInformed()) {
      ids.push_back(subscription->id());
    }
  }
  return ids;
}

void Session::OnUnknownLoss(const PeerLoss& loss) {
  if (subscriptions_.empty() && move_in_ == nullptr) return;
  if (move_in_ != nullptr && Mutated(Mutant::kStandbyIgnoresLoss)) return;
  Gap gap = Gap::OfUnknownCount(GapCause::kPeerLink);
  gap.from_upstream = loss.gap.from_upstream;
  gap.of_replicated_topics = loss.gap.of_replicated_topics;
  ForEachLane([&](LiveLane& lane) {
    if (lane.youngest_since() <= loss.known_through) return;
    if (gap.of_replicated_topics) {
      const auto affected = ReplicatedSubscriptions(lane.id());
      if (affected && affected->empty()) return;
    }
    lane.PushGap(gap);
    OnGap();
  });
  // What the upstream has lost never reached a log.
  if (replay_ == nullptr || gap.from_upstream) return;
  replay_->ForEach([&](ReplayLane& lane) {
    if (lane.youngest_since() > loss.known_through) lane.OnHintsMissed();
  });
}

// ---- what the broker calls

void Session::Flush(Instant now) {
  host_.router.DeliverAll();
  if (retired_) return;
  if (doom_ != ErrorCode::kNone) return End(doom_);
  ForgetRefused();
  if (move_in_ != nullptr && move_in_->Finish(now)) move_in_.reset();
  if (sink_ != nullptr) FlushFrames(now);
  if (move_out_ != nullptr) move_out_->OnFlushed(now);
}

void Session::FlushFrames(Instant now) {
  const uint64_t sent_before = sent_.sent();
  while (sent_.HasUnwritten() && sink_->writable()) {
    sent_.WriteNext(*sink_);
    sent_at_ = now;
  }
  FlushNotices();
  // What is new must not overtake what is sent again, nor a message the result of its subscription.
  if (!sent_.HasUnwritten()) FlushSubscribeResults();
  if (!retired_ && !sent_.HasUnwritten()) {
    publishes_.Flush(sent_, *sink_);
    // The next tick ends a session whose token has ended, unless a new token comes first.
    if (subscribe_results_.empty() && !guard_.Ended(host_.context.clock)) FlushLanes(now);
  }
  if (sent_.sent() != sent_before) sent_at_ = now;
}

void Session::FlushNotices() {
  for (uint32_t lane = 0; lane < kLiveLanes; ++lane) {
    if (warnings_due_[lane] && sink_->writable()) {
      warnings_due_[lane] = false;
      sink_->SendNotice(ErrorCode::kLaneHalfFull, lane);
    }
  }
  while (!lane_notices_.empty() && sink_->writable()) {
    sink_->SendNotice(lane_notices_.back().second, lane_notices_.back().first);
    lane_notices_.pop_back();
  }
}

void Session::FlushSubscribeResults() {
  std::span<const SubscribeResult> results = subscribe_results_;
  while (!results.empty() && sink_->takes_results()) {
    const size_t count = std::min(results.size(), kResultsPerFrame);
    sent_.SendSubscribeResults(*sink_, results.first(count));
    // A plain call of which nothing works ends itself here.
    if (retired_) return;
    results = results.subspan(count);
  }
  subscribe_results_.erase(subscribe_results_.begin(),
                           subscribe_results_.end() - static_cast<ptrdiff_t>(results.size()));
}

// A frame of each lane in turn, as long as the wire takes them. The replay lanes are one among the
// live ones, and take turns there.
void Session::FlushLanes(Instant now) {
  ForEachLane([&](LiveLane& lane) { Count(lane.DropExpired(now), now); });
  if (doom_ != ErrorCode::kNone) return End(doom_);
  const size_t turns = kLiveLanes + (replay_ == nullptr ? 0 : 1);
  const bool holds = move_in_ != nullptr && !Mutated(Mutant::kLanesNotHeld);
  for (size_t idle = 0; idle < turns && sink_->writable();) {
    const size_t turn = next_lane_;
    next_lane_ = (next_lane_ + 1) % turns;
    LiveLane* const lane = turn < kLiveLanes && !holds ? lanes_[turn].get() : nullptr;
    const bool sent = turn == kLiveLanes ? FlushReplayOnce() : lane != nullptr && FlushOnce(*lane);
    idle = sent ? 0 : idle + 1;
  }
}

bool Session::FlushReplayOnce() {
  const size_t bytes_before = queued_for_replay().bytes;
  const auto sent = replay_->SendNext(sent_, *sink_, host_.scratch);
  if (!sent) return false;
  host_.unwritten_bytes += bytes_before - std::min(bytes_before, queued_for_replay().bytes);
  delivered_ += sent->messages;
  host_.context.counters.deliveries_out.Add(sent->messages);
  host_.context.counters.gaps_out.Add(sent->gaps);
  return true;
}

// The gaps at the front of the lane and one frame of messages. False: there is nothing.
bool Session::FlushOnce(LiveLane& lane) {
  if (lane.empty()) return false;
  std::vector<Parcel>& parcels = host_.scratch;
  if (Mutated(Mutant::kGapAfterTheFrame)) {
    lane.TakeParcels(kFrameRecordBytesMax, &parcels);
    if (!parcels.empty()) sent_.SendDeliver(*sink_, lane.id(), parcels);
  }
  while (std::optional<Gap> gap = lane.TakeGap()) {
    sent_.SendGap(*sink_, lane.id(), *std::move(gap));
    host_.context.counters.gaps_out.Add();
  }
  const size_t before = lane.queued_messages();
  const size_t bytes_before = lane.queued_bytes();
  lane.TakeParcels(kFrameRecordBytesMax, &parcels);
  if (parcels.empty()) return true;
  host_.unwritten_bytes += bytes_before - lane.queued_bytes();
  const size_t messages = before - lane.queued_messages();
  delivered_ += messages;
  host_.context.counters.deliveries_out.Add(messages);
  sent_.SendDeliver(*sink_, Mutated(Mutant::kWrongLane) ? 0 : lane.id(), parcels);
  return true;
}

ErrorCode Session::Tick(Instant now) {
  if (retired_) return ErrorCode::kNone;
  Trim();
  if (guard_.TakeChange()) {
    if (!parked_) share_.Follow(options_.login);
    EndForbidden();
  }
  if (sink_ == nullptr) return ErrorCode::kNone;
  if (guard_.nobody()) return ErrorCode::kUnauthenticated;
  if (guard_.Ended(host_.context.clock)) return ErrorCode::kLoginEnded;
  ForEachLane([&](LiveLane& lane) {
    const LiveLane::Pushed pushed = lane.DropExpired(now);
    Count(pushed, now);
    Warn(lane, now);
    if (pushed.dropped != 0 || pushed.overflowed || warnings_due_[lane.id()]) Touch();
  });
  if (host_.context.node.partitioned && sink_->LeavesPartition()) return ErrorCode::kOwnerAway;
  if (options_.heartbeat.count() == 0) return ErrorCode::kNone;
  // While we do not read, the silence is ours; HTTP/2's own keepalive finds a dead peer meanwhile.
  if (!listening_) heard_at_ = now;
  if (now - heard_at_ > options_.heartbeat * kSilentHeartbeatsMax) {
    return Mutated(Mutant::kSilenceTolerated) ? ErrorCode::kNone : ErrorCode::kHeartbeatTimeout;
  }
  if (Mutated(Mutant::kNoHeartbeat)) return ErrorCode::kNone;
  const bool partitioned = host_.context.node.partitioned;
  if ((now - sent_at_ >= options_.heartbeat || partitioned != partitioned_) && sink_->writable()) {
    partitioned_ = partitioned;
    sink_->SendHeartbeat();
    sent_at_ = now;
  }
  return ErrorCode::kNone;
}

// Gives memory of bursts back.
void Session::Trim() {
  ForEachLane([](LiveLane& lane) { lane.Trim(); });
  sent_.Trim();
  if (subscribe_results_.empty()) subscribe_results_ = std::vector<SubscribeResult>();
  publishes_.Trim();
}

void Session::ShedHalf() {
  ForEachLane([&](LiveLane& lane) {
    const uint64_t lost = lane.ShedHalf();
    host_.context.counters.dropped.Add(lost);
    host_.context.counters.shed.Add(lost);
    if (lost != 0) trail_.dropped_at = host_.context.now();
    if (lost == 0 || sink_ == nullptr) return;
    // Whoever cannot hear of it is cut.
    if (!sink_->tells_gaps()) doom_ = ErrorCode::kNodeMemory;
    Touch();
  });
  if (replay_ != nullptr) replay_->ForEach([](ReplayLane& lane) { lane.ReturnToLog(); });
}

}  // namespace belfry::core
