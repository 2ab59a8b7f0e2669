// SPDX-License-Identifier: Apache-2.0
//
// Parks the lanes that select keys of one topic and would only skip the other messages. A parked
// lane leaves the fan-out's list, so a message's cost depends only on the lanes that want its key.
// A lane is unparked before the first message that it would not simply skip: a message with its
// key, a message that does not follow the previous one, or the message at which it owes its client
// a position.
//
// A lane's keys enter the index after its first delivery, and stay there whether or not it is
// parked. The index also tells a lane that is not parked which records of a delivery are its own.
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

// A lane that can select keys. It has one subscription, with a literal filter.
class KeyedLane : public Lane {
 public:
  struct Wait {
    Position next;
    // The offset of the message that the lane wants in any case.
    Offset until = 0;
  };
  // Called after a delivery that has left the lane idle(). Returns nullopt if the lane has more to
  // do than skip messages.
  virtual std::optional<Wait> WaitsFor() const = 0;
  // The messages that the lane skipped, up to `next`, had other keys.
  virtual void OnUnparked(Offset next) = 0;

 protected:
  using Lane::Lane;

  bool parked() const { return ticket_.has_value(); }
  bool indexed() const { return parking_ != nullptr; }
  // Returns the indexes of the records with selected keys, in a delivery with consecutive offsets.
  // Returns nullopt if the lane has to check each record.
  std::optional<std::span<const uint32_t>> OwnRecords(const Delivery& delivery) const;
  // Call before the keys or the cursor change.
  void Unpark();
  // Returns nullopt if the lane takes all messages.
  const std::optional<TopicSet>& selected() const { return keys_; }
  void SelectKeys(std::span<const std::string> more, std::span<const std::string> fewer);

 private:
  friend class KeyParking;
  // Wait::until, and the lane's number.
  using Ticket = std::pair<Offset, uint64_t>;

  std::optional<TopicSet> keys_;
  // Set while the keys are in the index. `number_` orders the lanes deterministically.
  KeyParking* parking_ = nullptr;
  Subscription* subscription_ = nullptr;
  uint64_t number_ = 0;
  std::optional<Ticket> ticket_;
  // The result of OwnRecords (`marks_`), valid for the delivery with the number `marked_in_`.
  uint64_t marked_in_ = 0;
  std::vector<uint32_t> marks_;
};

class KeyParking {
 public:
  // `on_unparked` returns a subscription to the fan-out's list.
  explicit KeyParking(std::function<void(Subscription&)> on_unparked)
      : on_unparked_(std::move(on_unparked)) {}

  bool empty() const { return topics_.empty(); }
  // The subscription's lane must be a KeyedLane. Returns false if the lane is busy, or is at
  // another position than the parked lanes. Indexes its keys in either case.
  bool Park(Subscription& subscription);
  void Unpark(KeyedLane& lane);
  // Call before a subscription leaves the fan-out. A lane that is parked returns to the list first.
  void Forget(const Subscription& subscription);
  void UnparkAll(std::string_view topic);
  // Unparks the lanes that have to see this delivery. The other lanes skip it.
  void Before(std::string_view topic, const Delivery& delivery);
  // Returns true if test(const Subscription&) holds for every subscription parked in the topic.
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
    // The next position of all parked lanes.
    Position next;
    std::map<KeyedLane::Ticket, KeyedLane*> parked{};
    // All indexed lanes, parked or not.
    absl::flat_hash_map<const Subscription*, KeyedLane*> lanes{};
    TopicMap<std::map<uint64_t, KeyedLane*>> by_key{};
  };

  Topic& TopicOf(const KeyedLane& lane);
  static void Index(Topic& topic, KeyedLane& lane, const std::string& key);
  static void Unindex(Topic& topic, const KeyedLane& lane, const std::string& key);
  void Unpark(Topic& topic, KeyedLane& lane);

  const std::function<void(Subscription&)> on_unparked_;
  TopicMap<Topic> topics_;
  uint64_t lanes_ = 0;
  // The number of the last delivery whose records were looked up.
  uint64_t marked_in_ = 0;
};

}  // namespace belfry::core
