// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/router.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/routing/lane.h"
#include "common/check.h"
#include "common/topic/topic.h"

namespace belfry::core {
namespace {

// The maximum number of records that are delivered to the sessions together.
constexpr size_t kRunMax = 256;

}  // namespace

// ---- messages

void Router::Gather(std::string_view topic, uint64_t hash, std::optional<uint64_t> peer_version,
                    Cut cut) {
  const InterestTable& interest = context_.node.interest;
  const uint64_t version = interest.version();
  const bool can_join = gathered_.asked_at == version && gathered_.peer_version == peer_version &&
                        gathered_.cut == cut && gathered_.topic == topic;
  if (can_join) return;
  SendGathered();
  gathered_.topic = topic;
  gathered_.peer_version = peer_version;
  gathered_.cut = cut;
  gathered_.asked_at = version;
  gathered_.match = matches_.Find(topic, hash);
  if (!peer_version) return;
  // The sending peer has already routed the message to the other peers.
  gathered_.match.destinations = gathered_.match.destinations.Below(interest.reactors());
}

template <class... Message>
void Router::Add(const Message&... message) {
  if (builder_.Add(message...)) return;
  SendGathered();
  BELFRY_CHECK(builder_.Add(message...));
}

const InterestTable::Match& Router::Publish(const wire::PublishView& publish, uint64_t hash,
                                            std::string_view publisher) {
  // The stamp is read before the match, which therefore has the standbys of that cut.
  Gather(publish.topic, hash, std::nullopt, context_.node.cut.Get());
  // A message without subscribers is not even encoded.
  if (gathered_.match.destinations.empty()) return gathered_.match;
  Ref<const DeliveryTimer> timer;
  // Messages that are gathered together share one arrival time.
  if (builder_.empty()) {
    gathered_.time_unix_us = context_.clock.WallUnixMicros();
    timer = context_.sampler.Next(gathered_.time_unix_us);
  }
  Add(publish, Record::Stamp{.time_unix_us = gathered_.time_unix_us,
                             .publisher = publisher,
                             .budget = &context_.node.memory,
                             .timer = timer.get()});
  return gathered_.match;
}

void Router::SendGathered() {
  if (builder_.empty()) return;
  const InterestTable::Match& match = gathered_.match;
  Send({builder_.Take(), gathered_.peer_version.value_or(match.version), gathered_.cut},
       match.destinations);
}

void Router::Send(const RoutedParcel& routed, const DestinationSet& destinations) {
  destinations.ForEach([&](DestinationId id) {
    if (id == context_.self) {
      Receive(routed);
    } else {
      outboxes_.Push(id, routed);
    }
  });
}

void Router::Receive(RoutedParcel routed) {
  // Send the gathered messages first, because they arrived earlier.
  SendGathered();
  if (!routed.parcel) {
    DeliverRun();
    return routed.loss ? TellLoss(*routed.loss, routed.interest_version) : routed.marker->Arrive();
  }
  const bool is_stored = !routed.parcel.is_group() && routed.parcel.record().has_position();
  if (is_stored && !CheckOrder(routed)) return;
  const auto can_join = [&routed](const RoutedParcel& last) {
    const Parcel& parcel = last.parcel;
    return !parcel.is_group() && !routed.parcel.is_group() &&
           last.interest_version == routed.interest_version && last.cut == routed.cut &&
           parcel.record().has_position() == routed.parcel.record().has_position() &&
           parcel.topic() == routed.parcel.topic();
  };
  if (!run_.empty() && (run_.size() == kRunMax || !can_join(run_.back()))) DeliverRun();
  run_.push_back(std::move(routed));
}

bool Router::CheckOrder(const RoutedParcel& routed) {
  const uint64_t version = std::min(routed.interest_version, context_.node.interest.version());
  const RecordOrder::Verdict verdict = order_.Check(routed.parcel.record(), version, routed.cut);
  if (verdict.earlier_cut > routed.cut && on_cut_crossed_ && !Mutated(Mutant::kCrossedCutIgnored)) {
    DeliverRun();
    on_cut_crossed_(routed.cut, verdict.earlier_cut);
  }
  if (verdict.lost != 0) {
    DeliverRun();
    fanout_.Lose(routed.parcel.topic(), verdict.lost, verdict.through, verdict.after);
  }
  return !verdict.is_late;
}

void Router::DeliverRun(bool is_last) {
  if (run_.empty()) return;
  fanout_.Deliver(run_, context_.now(), is_last);
  run_.clear();
}

void Router::Flush() {
  SendGathered();
  outboxes_.Flush();
  DeliverRun(/*is_last=*/true);
  // The number of subscribers may change without a new version, so discard the match.
  gathered_.asked_at = KnownInterest::kEverything;
}

void Router::SendMarker(const Ref<const Marker>& marker, const DestinationSet& destinations) {
  SendGathered();
  destinations.ForEach([&marker](DestinationId) { marker->Expect(); });
  Send({.parcel = {}, .marker = marker}, destinations);
  marker->Arrive();
}

// ---- from peers

void Router::ReceiveFromPeer(const Ref<const Record>& record, uint64_t interest_version, Cut cut) {
  const std::string_view topic = record->topic();
  Gather(topic, TopicHash(topic), interest_version, cut);
  const DestinationSet& destinations = gathered_.match.destinations;
  if (destinations.empty()) return;
  if (!record->has_position()) return Add(record);
  SendGathered();
  Send({record, interest_version, cut}, destinations);
}

void Router::LoseFromPeer(Gap gap, uint64_t known_through, uint64_t interest_version) {
  DestinationSet all;
  for (DestinationId id = 0; id < context_.node.interest.reactors(); ++id) all.Add(id);
  SendLoss(std::move(gap), known_through, interest_version, all);
}

void Router::LoseMessage(std::string_view topic) {
  const InterestTable::Match match = context_.node.interest.Find(topic);
  if (match.destinations.empty()) return;
  // Names of any length could make a gap larger than a frame.
  if (topic.size() > kTopicBytesMax) return LoseUpstreamMessages();
  Gap gap{GapCause::kPeerLink};
  gap.Add(topic, 1);
  SendLoss(std::move(gap), /*known_through=*/0, match.version, match.destinations);
}

void Router::LoseUpstreamMessages() {
  DestinationSet all = outboxes_.connected();
  all.Add(context_.self);
  Gap gap = Gap::OfUnknownCount(GapCause::kPeerLink);
  gap.from_upstream = true;
  SendLoss(std::move(gap), /*known_through=*/0, KnownInterest::kEverything, all);
}

void Router::SendLoss(Gap gap, uint64_t known_through, uint64_t interest_version,
                      const DestinationSet& destinations) {
  // A loss takes the same path as the records, so that it stays in order with them.
  RoutedParcel routed;
  routed.interest_version = interest_version;
  routed.loss = Ref<const PeerLoss>::Adopt(new PeerLoss(std::move(gap), known_through));
  SendGathered();
  Send(routed, destinations);
}

void Router::TellLoss(const PeerLoss& loss, uint64_t interest_version) {
  if (Mutated(Mutant::kPeerLossUntold)) return;
  for (const TopicGap& topic : loss.gap.topics) {
    fanout_.Lose(topic.topic, topic.count, interest_version);
    order_.OnReported(topic.topic, topic.count);
  }
  if (!loss.gap.topics.empty()) return;
  // The peer counts subscriptions that it knows as members of the fan-out, though some may still
  // wait for their turn.
  JoinKnown(std::numeric_limits<size_t>::max());
  on_unknown_loss_(loss);
}

// ---- subscriptions

void Router::Add(Subscription& subscription, bool delivers_early) {
  Enter(subscription, /*active=*/1, delivers_early);
}

void Router::AddUncounted(Subscription& subscription) {
  Enter(subscription, /*active=*/0, /*delivers_early=*/false);
}

void Router::Replace(Subscription& subscription, Subscription& successor) {
  DeliverAll();
  fanout_.Add(successor, subscription.since());
  if (subscription.pending()) return pending_.Remove(subscription);
  fanout_.Remove(subscription);
}

void Router::Enter(Subscription& subscription, int32_t active, bool delivers_early) {
  const uint64_t version = ChangeInterest(subscription.filter(), {.routed = 1, .active = active});
  context_.counters.subscriptions.Add();
  KnownInterest& known = context_.node.known_interest;
  if (known.Covers(version) || Mutated(Mutant::kPeersNotAwaited)) {
    return Join(subscription, version);
  }
  known.Await(context_.self);
  if (known.Covers(version)) return Join(subscription, version);
  if (!delivers_early || Mutated(Mutant::kNoEarlyDelivery)) {
    return pending_.Push(subscription, version);
  }
  DeliverAll();
  fanout_.Add(subscription, version);
  subscription.lane().NoteJoined(version);
  early_.emplace(version, &subscription);
}

void Router::Join(Subscription& subscription, uint64_t since) {
  DeliverAll();
  fanout_.Add(subscription, Mutated(Mutant::kOldRecordsDelivered) ? 0 : since);
  if (!subscription.lane().closed()) subscription.lane().OnJoined(subscription);
}

void Router::JoinKnown(size_t joins_max) {
  for (size_t left = joins_max; left > 0; --left) {
    if (pending_.front() == nullptr && early_.empty()) {
      return context_.node.known_interest.Leave(context_.self);
    }
    if (!ConfirmNextEarly() && !JoinNextPending()) return;
  }
  context_.Later([this] { OnInterestKnown(); });
}

bool Router::JoinNextPending() {
  Subscription* const next = pending_.front();
  if (next == nullptr || !context_.node.known_interest.Covers(next->since())) return false;
  pending_.Remove(*next);
  Join(*next, next->since());
  return true;
}

bool Router::ConfirmNextEarly() {
  if (early_.empty() || !context_.node.known_interest.Covers(early_.begin()->first)) return false;
  const Subscription& next = *early_.begin()->second;
  early_.erase(early_.begin());
  if (!next.lane().closed()) next.lane().OnJoined(next);
  return true;
}

void Router::Remove(Subscription& subscription, bool active) {
  DeliverAll();
  const int32_t routed = Mutated(Mutant::kInterestStays) ? 0 : -1;
  ChangeInterest(subscription.filter(), {.routed = routed, .active = active ? -1 : 0});
  if (subscription.pending()) {
    pending_.Remove(subscription);
  } else {
    early_.erase(subscription.since());
    fanout_.Remove(subscription);
  }
  context_.counters.subscriptions.Subtract();
}

void Router::ChangeActive(FilterView filter, int32_t by) {
  ChangeInterest(filter, {.routed = 0, .active = by});
}

uint64_t Router::ChangeInterest(FilterView filter, InterestDelta delta) {
  InterestTable& interest = context_.node.interest;
  if (Mutated(Mutant::kSubscribedTooEarly)) {
    context_.Later([this, filter = Filter(filter), by = delta.routed] {
      context_.node.interest.Change(filter, context_.self, {.routed = by, .active = 0});
    });
    delta.routed = 0;
  }
  return interest.Change(filter, context_.self, delta);
}

}  // namespace belfry::core
