// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/key_parking.h"

#include <string>

namespace belfry::core {
namespace {

bool IsConsecutive(const Delivery& delivery) {
  if (!delivery.has_position()) return false;
  Position next = delivery.records.front().object().position();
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

std::optional<std::span<const uint32_t>> KeyedLane::OwnRecords(const Delivery& delivery) const {
  if (!indexed() || parking_->marked_in_ != delivery.number) return std::nullopt;
  return marked_in_ == delivery.number ? marks_ : std::span<const uint32_t>();
}

void KeyedLane::SelectKeys(std::span<const std::string> more, std::span<const std::string> fewer) {
  if (!keys_) keys_.emplace();
  KeyParking::Topic* const topic = parking_ == nullptr ? nullptr : &parking_->TopicOf(*this);
  for (const std::string& key : more) {
    if (keys_->insert(key).second && topic != nullptr) KeyParking::Index(*topic, *this, key);
  }
  for (const std::string& key : fewer) {
    if (keys_->erase(key) != 0 && topic != nullptr) KeyParking::Unindex(*topic, *this, key);
  }
}

// ---- the index

KeyParking::Topic& KeyParking::TopicOf(const KeyedLane& lane) {
  return topics_.find(lane.subscription_->filter().text)->second;
}

void KeyParking::Index(Topic& topic, KeyedLane& lane, const std::string& key) {
  topic.by_key[key].emplace(lane.number_, &lane);
}

void KeyParking::Unindex(Topic& topic, const KeyedLane& lane, const std::string& key) {
  const auto lanes = topic.by_key.find(key);
  lanes->second.erase(lane.number_);
  if (lanes->second.empty()) topic.by_key.erase(lanes);
}

void KeyParking::Forget(const Subscription& subscription) {
  const auto found = topics_.find(subscription.filter().text);
  if (found == topics_.end()) return;
  Topic& topic = found->second;
  const auto known = topic.lanes.extract(&subscription);
  if (known.empty()) return;
  KeyedLane& lane = *known.mapped();
  if (lane.parked()) Unpark(topic, lane);
  for (const std::string& key : *lane.keys_) Unindex(topic, lane, key);
  lane.parking_ = nullptr;
  if (topic.lanes.empty()) topics_.erase(found);
}

// ---- parking

bool KeyParking::Park(Subscription& subscription) {
  auto& lane = static_cast<KeyedLane&>(subscription.lane());
  Topic& topic = topics_.try_emplace(subscription.filter().text).first->second;
  if (!lane.indexed()) {
    lane.parking_ = this;
    lane.subscription_ = &subscription;
    lane.number_ = ++lanes_;
    topic.lanes.emplace(&subscription, &lane);
    for (const std::string& key : *lane.keys_) Index(topic, lane, key);
  }
  const std::optional<KeyedLane::Wait> wait = lane.WaitsFor();
  if (!wait) return false;
  if (topic.parked.empty()) topic.next = wait->next;
  if (topic.next != wait->next) return false;
  lane.ticket_ = {wait->until, lane.number_};
  topic.parked.emplace(*lane.ticket_, &lane);
  return true;
}

void KeyParking::Unpark(KeyedLane& lane) { Unpark(TopicOf(lane), lane); }

void KeyParking::Unpark(Topic& topic, KeyedLane& lane) {
  topic.parked.erase(*std::exchange(lane.ticket_, std::nullopt));
  lane.OnUnparked(topic.next.offset);
  on_unparked_(*lane.subscription_);
}

void KeyParking::UnparkAll(std::string_view topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  Topic& all = found->second;
  while (!all.parked.empty()) Unpark(all, *all.parked.begin()->second);
}

void KeyParking::Before(std::string_view topic, const Delivery& delivery) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  Topic& all = found->second;
  if (!IsConsecutive(delivery)) return UnparkAll(topic);
  if (const Position first = delivery.records.front().object().position(); first != all.next) {
    UnparkAll(topic);
    all.next = first;
  }
  marked_in_ = delivery.number;
  for (uint32_t place = 0; place < delivery.records.size(); ++place) {
    const auto wanted = all.by_key.find(delivery.records[place].object().key());
    if (wanted == all.by_key.end()) continue;
    for (const auto& [number, lane] : wanted->second) {
      if (lane->parked()) Unpark(all, *lane);
      if (std::exchange(lane->marked_in_, marked_in_) != marked_in_) lane->marks_.clear();
      lane->marks_.push_back(place);
    }
  }
  const Offset end = all.next.offset + delivery.records.size();
  while (!all.parked.empty() && all.parked.begin()->first.first < end) {
    Unpark(all, *all.parked.begin()->second);
  }
  all.next.offset = end;
}

}  // namespace belfry::core
