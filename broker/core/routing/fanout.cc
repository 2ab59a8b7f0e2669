// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/fanout.h"

#include <optional>

#include "broker/core/routing/lane.h"
#include "common/check.h"

namespace belfry::core {

Fanout::Fanout()
    : parking_([this](Subscription& subscription) {
        subscription.place_ = Subscription::Place::kFilterList;
        Add(subscription, subscription.since_);
      }) {}

void Fanout::Link(Subscription& subscription, Subscription** place) {
  subscription.next_ = *place;
  subscription.previous_next_ = place;
  if (*place != nullptr) (*place)->previous_next_ = &subscription.next_;
  *place = &subscription;
}

void Fanout::Unlink(Subscription& subscription) {
  *subscription.previous_next_ = subscription.next_;
  if (subscription.next_ != nullptr) {
    subscription.next_->previous_next_ = subscription.previous_next_;
  }
}

Fanout::ByLane* Fanout::LongList(const SubscriptionList& list) {
  if (long_lists_.empty()) return nullptr;
  const auto found = long_lists_.find(&list);
  return found == long_lists_.end() ? nullptr : &found->second;
}

Subscription* Fanout::FindOfLane(SubscriptionList& list, const Lane& lane) {
  if (const ByLane* by_lane = LongList(list); by_lane != nullptr) {
    const auto found = by_lane->find(&lane);
    return found == by_lane->end() ? nullptr : found->second;
  }
  size_t length = 0;
  for (Subscription* s = list.first; s != nullptr; s = s->next_) {
    if (&s->lane_ == &lane) return s;
    ++length;
  }
  if (length < kShortList) return nullptr;
  ByLane& by_lane = long_lists_[&list];
  for (Subscription* s = list.first; s != nullptr; s = s->next_) by_lane.emplace(&s->lane_, s);
  return nullptr;
}

void Fanout::Add(Subscription& subscription, uint64_t since) {
  subscription.since_ = since;
  SubscriptionList& list = *index_.FindOrInsert(subscription.filter());
  if (Subscription* elder = FindOfLane(list, subscription.lane_); elder != nullptr) {
    subscription.place_ = Subscription::Place::kTwins;
    Link(subscription, &elder->twins_);
    return;
  }
  Link(subscription, &list.first);
  if (ByLane* by_lane = LongList(list); by_lane != nullptr) {
    by_lane->emplace(&subscription.lane_, &subscription);
  }
}

void Fanout::Remove(Subscription& subscription) {
  if (!parking_.empty()) parking_.Forget(subscription);
  TakeOut(subscription);
}

void Fanout::TakeOut(Subscription& subscription) {
  if (subscription.place_ == Subscription::Place::kTwins) return Unlink(subscription);
  SubscriptionList* const list = index_.Find(subscription.filter());
  BELFRY_CHECK(list != nullptr);
  if (subscription.twins_ != nullptr) return Promote(*subscription.twins_, subscription, *list);
  Unlink(subscription);
  if (ByLane* by_lane = LongList(*list); by_lane != nullptr) {
    by_lane->erase(&subscription.lane_);
    if (by_lane->size() < kShortList / 2) long_lists_.erase(list);
  }
  if (list->first == nullptr) index_.Erase(subscription.filter());
}

// The first twin takes its elder's place, and the other twins.
void Fanout::Promote(Subscription& twin, Subscription& elder, SubscriptionList& list) {
  twin.place_ = Subscription::Place::kFilterList;
  // Their lane has had all that the elder got.
  twin.since_ = elder.since_;
  twin.twins_ = twin.next_;
  if (twin.twins_ != nullptr) twin.twins_->previous_next_ = &twin.twins_;
  Subscription** const place = elder.previous_next_;
  Unlink(elder);
  Link(twin, place);
  if (ByLane* by_lane = LongList(list); by_lane != nullptr) (*by_lane)[&twin.lane_] = &twin;
}

void Fanout::Deliver(std::span<const RoutedParcel> run, Instant now, bool is_last) {
  const RoutedParcel& first = run.front();
  const uint64_t number = ++fanout_number_;
  std::optional<RefLoan<const RecordGroup>> group;
  if (first.parcel.is_group()) {
    group.emplace(first.parcel.group());
  } else {
    for (const RoutedParcel& routed : run) loans_.emplace_back(routed.parcel.record());
  }
  const Delivery delivery{loans_, group ? &*group : nullptr, number, first.cut, is_last};
  if (!parking_.empty()) parking_.Before(first.parcel.topic(), delivery);
  index_.Match(first.parcel.topic(), [&](SubscriptionList& list) {
    for (Subscription* s = list.first; s != nullptr; s = s->next_) {
      if (s->since_ > first.interest_version) continue;
      Lane& lane = s->lane_;
      if (!lane.FirstMatch(number)) continue;
      lane.Deliver(delivery, now);
      if (lane.idle()) idle_.push_back(s);
    }
  });
  loans_.clear();
  if (!idle_.empty()) ParkIdle();
}

void Fanout::ParkIdle() {
  for (Subscription* const subscription : idle_) {
    if (!parking_.Park(*subscription)) continue;
    TakeOut(*subscription);
    subscription->place_ = Subscription::Place::kParked;
  }
  idle_.clear();
}

bool Fanout::ForEachMatch(std::string_view topic, size_t most,
                          const std::function<void(const Subscription&)>& visit) const {
  size_t count = 0;
  const auto take = [&](const Subscription& subscription) {
    if (++count > most) return false;
    if (!subscription.lane_.closed()) visit(subscription);
    return true;
  };
  index_.Match(topic, [&](const SubscriptionList& list) {
    for (const Subscription* s = list.first; s != nullptr && take(*s); s = s->next_) {
      const Subscription* twin = s->twins_;
      while (twin != nullptr && take(*twin)) twin = twin->next_;
    }
  });
  return parking_.All(topic, take) && count <= most;
}

void Fanout::Lose(std::string_view topic, uint64_t count, uint64_t interest_version,
                  uint64_t told_through) {
  const uint64_t number = ++fanout_number_;
  parking_.UnparkAll(topic);
  index_.Match(topic, [&](SubscriptionList& list) {
    for (Subscription* s = list.first; s != nullptr; s = s->next_) {
      if (s->since_ > interest_version || s->since_ <= told_through) continue;
      Lane& lane = s->lane_;
      if (lane.FirstMatch(number)) lane.OnLoss(topic, count, number);
    }
  });
}

}  // namespace belfry::core
