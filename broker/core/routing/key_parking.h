// SPDX-License-Identifier: Apache-2.0
//
// Lanes that select a few keys of one topic and have nothing to do but skip the other messages.
// They leave the fan-out's list, so that a message costs by the lanes that want its key. A lane
// returns before the first message that it would not simply skip: one with its key, one that does
// not follow the last, or the one at which it owes its client a position.
//
// Threads: Confined to its reactor. Ownership: by the fan-out; it links subscriptions, owns none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "broker/core/routing/delivery.h"
#include "broker/core/routing/lane.h"
#include "broker/core/routing/subscription.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

class KeyParking;

// Has one subscription, with a literal filter.
class KeyedLane : public Lane {
 public:
  // Parking costs by the lane's keys.
  static constexpr size_t kKeysMax = 64;

  struct Wait {
    // They do not change while the lane is parked.
    const TopicSet* keys = nullptr;
    Position next;
    // The offset of the message that the lane wants in any case.
    Offset until = 0;
  };
  // Asked after a delivery that has left the lane idle().
  virtual Wait WaitsFor() const = 0;
  // The messages before this offset had other keys.
  virtual void OnUnparked(Offset next) = 0;

 protected:
  using Lane::Lane;

  bool parked() const { return parking_ != nullptr; }
  // Call before the keys or the cursor change.
  void Unpark();

 private:
  friend class KeyParking;
  // Wait::until, and a number that orders lanes the same way in each run.
  using Ticket = std::pair<Offset, uint64_t>;

  KeyParking* parking_ = nullptr;
  Subscription* subscription_ = nullptr;
  Ticket ticket_;
};

class KeyParking {
 public:
  // `back` puts a subscription into the fan-out's list again.
  explicit KeyParking(std::function<void(Subscription&)> back) : back_(std::move(back)) {}

  bool empty() const { return topics_.empty(); }
  // The subscription's lane is a KeyedLane. False: it stands elsewhere than those that are parked.
  bool Park(Subscription& subscription);
  void Unpark(KeyedLane& lane);
  void UnparkAll(std::string_view topic);
  // Unparks those that have to see this delivery. The others skip it.
  void Before(std::string_view topic, const Delivery& delivery);
  // test(const Subscription&) for those that are parked in the topic, until it returns false.
  template <class Test>
  bool All(std::string_view topic, const Test& test) const {
    const auto found = topics_.find(topic);
    return found == topics_.end() || std::ranges::all_of(found->second.lanes, [&](const auto& one) {
             return test(*one.second->subscription_);
           });
  }

 private:
  struct Topic {
    Position next;
    std::map<KeyedLane::Ticket, KeyedLane*> lanes{};
    TopicMap<std::set<KeyedLane::Ticket>> by_key{};
  };

  // Leaves the topic in place.
  void Unpark(Topic& topic, KeyedLane& lane);

  const std::function<void(Subscription&)> back_;
  TopicMap<Topic> topics_;
  uint64_t tickets_ = 0;
};

}  // namespace belfry::core
