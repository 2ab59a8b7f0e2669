// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/key_parking.h"

#include <string>

namespace belfry::core {
namespace {

bool Follows(const Delivery& delivery, Position next) {
  if (!delivery.has_position()) return false;
  for (const RefLoan<const Record>& record : delivery.records) {
    if (record.object().position() != next) return false;
    ++next.offset;
  }
  return true;
}

}  // namespace

void KeyedLane::Unpark() {
  if (parked()) parking_->Unpark(*this);
}

bool KeyParking::Park(Subscription& subscription) {
  auto& lane = static_cast<KeyedLane&>(subscription.lane());
  const KeyedLane::Wait wait = lane.WaitsFor();
  Topic& topic =
      topics_.try_emplace(std::string(subscription.filter().text), Topic{wait.next}).first->second;
  if (topic.next != wait.next) return false;
  lane.parking_ = this;
  lane.subscription_ = &subscription;
  lane.ticket_ = {wait.until, ++tickets_};
  topic.lanes.emplace(lane.ticket_, &lane);
  for (const std::string& key : *wait.keys) topic.by_key[key].insert(lane.ticket_);
  return true;
}

void KeyParking::Unpark(KeyedLane& lane) {
  const auto topic = topics_.find(lane.subscription_->filter().text);
  Unpark(topic->second, lane);
  if (topic->second.lanes.empty()) topics_.erase(topic);
}

void KeyParking::Unpark(Topic& topic, KeyedLane& lane) {
  for (const std::string& key : *lane.WaitsFor().keys) {
    const auto waiting = topic.by_key.find(key);
    waiting->second.erase(lane.ticket_);
    if (waiting->second.empty()) topic.by_key.erase(waiting);
  }
  topic.lanes.erase(lane.ticket_);
  lane.parking_ = nullptr;
  lane.OnUnparked(topic.next.offset);
  back_(*lane.subscription_);
}

void KeyParking::UnparkAll(std::string_view topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  Topic& all = found->second;
  while (!all.lanes.empty()) Unpark(all, *all.lanes.begin()->second);
  topics_.erase(found);
}

void KeyParking::Before(std::string_view topic, const Delivery& delivery) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  Topic& parked = found->second;
  if (!Follows(delivery, parked.next)) return UnparkAll(topic);
  for (const RefLoan<const Record>& record : delivery.records) {
    const std::string_view key = record.object().key();
    for (auto wanted = parked.by_key.find(key); wanted != parked.by_key.end();
         wanted = parked.by_key.find(key)) {
      Unpark(parked, *parked.lanes.at(*wanted->second.begin()));
    }
  }
  const Offset end = parked.next.offset + delivery.records.size();
  while (!parked.lanes.empty() && parked.lanes.begin()->first.first < end) {
    Unpark(parked, *parked.lanes.begin()->second);
  }
  parked.next.offset = end;
  if (parked.lanes.empty()) topics_.erase(found);
}

}  // namespace belfry::core
