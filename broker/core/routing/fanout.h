// SPDX-License-Identifier: Apache-2.0
//
// The last step of a message on its reactor: from a record to the lanes of the sessions that match.
//
//     index: filter → list → subscription → subscription → …   (one of each lane with that filter)
//                                 ↓ twins
//                            subscription → …                  (of the same lane, with the same
//                            filter)
//
// A record may have been under way to this reactor, for the sake of others, when a subscription is
// made. It is not for that one: what was published behind it was perhaps not routed here any more,
// and would be missing in silence. So a subscription gets records that were matched when the
// interest table knew it, and each publisher's from then on without a hole.
//
// Threads: Confined to its reactor. Ownership: links subscriptions, owns none.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "broker/core/message/record.h"
#include "broker/core/message/routed_parcel.h"
#include "broker/core/routing/key_parking.h"
#include "broker/core/routing/subscription.h"
#include "common/clock.h"
#include "common/ref_counted.h"
#include "common/topic/filter_index.h"

namespace belfry::core {

// All subscriptions of a reactor with one filter. One pointer, for there may be a million lists.
struct SubscriptionList {
  Subscription* first = nullptr;
};

class Fanout {
 public:
  Fanout();
  Fanout(const Fanout&) = delete;
  Fanout& operator=(const Fanout&) = delete;

  // `since`: the version of the interest table that first knew the subscription.
  void Add(Subscription& subscription, uint64_t since);
  void Remove(Subscription& subscription);

  // Queues these messages once in each lane that matches: a group, or records. They are of one
  // topic and cut number, matched by one version of the interest table, and all have a position or
  // none has. `is_last`: see Delivery.
  void Deliver(std::span<const RoutedParcel> run, Instant now, bool is_last = false);
  // So many messages of the topic, matched by that version of the interest table, were lost on the
  // way here: tells each lane that matches, once. Subscriptions up to `told_through` know already.
  void Lose(std::string_view topic, uint64_t count, uint64_t interest_version,
            uint64_t told_through = 0);

  // For operators: visits the subscriptions of open lanes that match. False: it has stopped,
  // because there are more than `most`.
  bool ForEachMatch(std::string_view topic, size_t most,
                    const std::function<void(const Subscription&)>& visit) const;

  size_t filters() const { return index_.size(); }

 private:
  // A list with more lanes than this is looked through by hash when one is added.
  static constexpr size_t kShortList = 32;
  using ByLane = absl::flat_hash_map<const Lane*, Subscription*>;

  static void Link(Subscription& subscription, Subscription** place);
  static void Unlink(Subscription& subscription);

  Subscription* FindOfLane(SubscriptionList& list, const Lane& lane);
  ByLane* LongList(const SubscriptionList& list);
  void Promote(Subscription& twin, Subscription& elder, SubscriptionList& list);
  // Of the lists.
  void TakeOut(Subscription& subscription);
  void ParkIdle();

  FilterIndex<SubscriptionList> index_;
  // Of the long lists only.
  absl::flat_hash_map<const SubscriptionList*, ByLane> long_lists_;
  // Numbers what is delivered, so that a lane knows what it has seen already.
  uint64_t fanout_number_ = 0;
  // Kept for its capacity.
  std::vector<RefLoan<const Record>> loans_;
  KeyParking parking_;
  // Those that the delivery under way has left idle.
  std::vector<Subscription*> idle_;
};

}  // namespace belfry::core
