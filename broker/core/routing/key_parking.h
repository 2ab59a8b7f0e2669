// SPDX-License-Identifier: Apache-2.0
//
// Lanes that select keys of one topic and have nothing to do but skip the other messages.
// They leave the fan-out's list, so that a message costs by the lanes that want its key. A lane
// returns before the first message that it would not simply skip: one with its key, one that does
// not follow the last, or the one at which it owes its client a position.
//
// A lane's keys enter the index after its first delivery, and stay there while it comes and goes.
// The index also tells a lane that is not parked which records of a delivery are its own.
//
// Threads: Confined to its reactor. Ownership: by the fan-out; it links subscriptions, owns none.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/routing/delivery.h"
#include "broker/core/routing/lane.h"
#include "broker/core/routing/subscription.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

class KeyParking;

// Has one subscription, with a literal filter.
class KeyedLane : public Lane {
 public:
  struct Wait {
    Position next;
    // The offset of the message that the lane wants in any case.
    Offset until = 0;
  };
  // Asked after a delivery that has left the lane idle().
  // None: the lane has more to do than to skip messages.
  virtual std::optional<Wait> WaitsFor() const = 0;
  // The messages before this offset had other keys.
  virtual void OnUnparked(Offset next) = 0;

 protected:
  using Lane::Lane;

  bool parked() const { return ticket_.has_value(); }
  bool indexed() const { return parking_ != nullptr; }
  // The places of the records with selected keys, in a delivery whose offsets are consecutive.
  // None: the lane has to look at each record.
  std::optional<std::span<const uint32_t>> OwnRecords(const Delivery& delivery) const;
  // Call before the keys or the cursor change.
  void Unpark();
  // None: the lane takes all messages.
  const std::optional<TopicSet>& selected() const { return keys_; }
  void SelectKeys(std::span<const std::string> more, std::span<const std::string> fewer);

 private:
  friend class KeyParking;
  // Wait::until, and the lane's number.
  using Ticket = std::pair<Offset, uint64_t>;

  std::optional<TopicSet> keys_;
  // While the keys are in the index. The number orders lanes the same way in each run.
  KeyParking* parking_ = nullptr;
  Subscription* subscription_ = nullptr;
  uint64_t number_ = 0;
  std::optional<Ticket> ticket_;
  // For OwnRecords, in the delivery with this number.
  uint64_t marked_in_ = 0;
  std::vector<uint32_t> marks_;
};

class KeyParking {
 public:
  // `back` puts a subscription into the fan-out's list again.
  explicit KeyParking(std::function<void(Subscription&)> back) : back_(std::move(back)) {}

  bool empty() const { return topics_.empty(); }
  // The subscription's lane is a KeyedLane. False: it is busy, or stands elsewhere than those that
  // are parked; its keys are in the index in any case.
  bool Park(Subscription& subscription);
  void Unpark(KeyedLane& lane);
  // Call before a subscription leaves the fan-out. A lane that is parked returns to the list first.
  void Forget(const Subscription& subscription);
  void UnparkAll(std::string_view topic);
  // Unparks those that have to see this delivery. The others skip it.
  void Before(std::string_view topic, const Delivery& delivery);
  // test(const Subscription&) for those that are parked in the topic, until it returns false.
  template <class Test>
  bool All(std::string_view topic, const Test& test) const {
    const auto found = topics_.find(topic);
    return found == topics_.end() ||
           std::ranges::all_of(found->second.parked,
                               [&](const auto& one) { return test(*one.second->subscription_); });
  }

 private:
  friend class KeyedLane;

  struct Topic {
    // Of the lanes that are parked.
    Position next;
    std::map<KeyedLane::Ticket, KeyedLane*> parked{};
    // Parked or not.
    absl::flat_hash_map<const Subscription*, KeyedLane*> lanes{};
    TopicMap<std::map<uint64_t, KeyedLane*>> by_key{};
  };

  Topic& TopicOf(const KeyedLane& lane);
  static void Index(Topic& topic, KeyedLane& lane, const std::string& key);
  static void Unindex(Topic& topic, const KeyedLane& lane, const std::string& key);
  void Unpark(Topic& topic, KeyedLane& lane);

  const std::function<void(Subscription&)> back_;
  TopicMap<Topic> topics_;
  uint64_t lanes_ = 0;
  // The number of the last delivery whose records were looked up.
  uint64_t marked_in_ = 0;
};

}  // namespace belfry::core
