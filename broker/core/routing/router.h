// SPDX-License-Identifier: Apache-2.0
//
// Routes records to the subscriptions of this reactor, and to the other reactors and peers that
// have subscribers. Keeps the node's interest table in step with the subscriptions here.
//
//     a publish here ─▶ gathered ─┬─▶ Receive ─▶ fan-out ─▶ lanes
//                                 └─▶ outboxes ─▶ other reactors, peers
//
// Consecutive messages of one topic are gathered, and are sent as one parcel when anything else
// arrives or the turn ends. One lookup in the interest table serves all of them.
//
// Threads: Confined to its reactor. Ownership: links subscriptions, owns none.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/gap.h"
#include "broker/core/message/parcel_builder.h"
#include "broker/core/message/record.h"
#include "broker/core/message/routed_parcel.h"
#include "broker/core/node/broker_context.h"
#include "broker/core/node/interest_table.h"
#include "broker/core/routing/fanout.h"
#include "broker/core/routing/match_cache.h"
#include "broker/core/routing/outboxes.h"
#include "broker/core/routing/pending_subscriptions.h"
#include "broker/core/routing/record_order.h"
#include "broker/core/routing/subscription.h"
#include "common/ref_counted.h"
#include "common/topic/filter.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class Router {
 public:
  // `on_unknown_loss` is called when unidentified messages were lost on a peer's link.
  Router(BrokerContext& context, std::function<void(const PeerLoss&)> on_unknown_loss,
         RecordOrder& order)
      : context_(context),
        on_unknown_loss_(std::move(on_unknown_loss)),
        order_(order),
        matches_(context.node.interest),
        builder_(context.node.memory),
        outboxes_(context.counters.spills) {}

  Outboxes& outboxes() { return outboxes_; }
  const Outboxes& outboxes() const { return outboxes_; }

  // Routes a client's message to a live topic. `hash` is the topic's TopicHash. Returns the match,
  // which is valid until the next call.
  const InterestTable::Match& Publish(const wire::PublishView& publish, uint64_t hash,
                                      std::string_view publisher);
  // See Broker.
  void Receive(RoutedParcel routed);
  void DeliverAll() {
    SendGathered();
    DeliverRun();
  }
  void ReceiveFromPeer(const Ref<const Record>& record, uint64_t interest_version, Cut cut);
  void SendMarker(const Ref<const Marker>& marker, const DestinationSet& destinations);
  void LoseFromPeer(Gap gap, uint64_t known_through, uint64_t interest_version);
  void LoseMessage(std::string_view topic);
  void LoseUpstreamMessages();
  // Sends the gathered messages, and flushes the outboxes.
  void Flush();

  // Calls Lane::OnJoined at once, or when all peers know the subscription. The subscription enters
  // the fan-out then, or at once with `delivers_early`, which is not allowed if it has a twin.
  void Add(Subscription& subscription, bool delivers_early = false);
  // Like Add, for a subscription that does not count as a subscriber.
  void AddUncounted(Subscription& subscription);
  // `successor` has the same filter, and gets all that `subscription` would have got.
  // `subscription` must be counted, and known to all peers. Does not call Lane::OnJoined.
  void Replace(Subscription& subscription, Subscription& successor);
  // `active` is true if the subscription counts as a subscriber.
  void Remove(Subscription& subscription, bool active);
  void ChangeActive(FilterView filter, int32_t by);
  // Counts subscribers that have no subscription here.
  void ChangeSubscribers(FilterView filter, int32_t by) { ChangeInterest(filter, {by, by}); }
  // A topic's next leader may not have raised its cut number yet. `tell` is called before a record
  // is delivered whose stamp is lower than that of the record before it.
  void OnCutCrossed(std::function<void(Cut stamp, Cut earlier)> tell) {
    on_cut_crossed_ = std::move(tell);
  }
  // Confirms the waiting subscriptions that the node's peers now know.
  void OnInterestKnown() { JoinKnown(kJoinsPerTurn); }
  const Fanout& fanout() const { return fanout_; }
  const PendingSubscriptions& pending() const { return pending_; }

 private:
  // The maximum number of waiting subscriptions to confirm per turn, so that other work can run.
  static constexpr size_t kJoinsPerTurn = 4096;

  // The properties that the gathered messages share.
  struct Gathered {
    std::string topic{};
    // For messages from a peer, the interest version by which the peer matched them.
    std::optional<uint64_t> peer_version{};
    Cut cut = 0;
    // The interest table's version before the lookup. `match` is valid while the version is
    // unchanged.
    uint64_t asked_at = KnownInterest::kEverything;
    InterestTable::Match match{};
    int64_t time_unix_us = 0;
  };

  // Prepares for a message of this topic. Sends the gathered messages first if it cannot join them.
  void Gather(std::string_view topic, uint64_t hash, std::optional<uint64_t> peer_version, Cut cut);
  // Gathers one message. Takes the arguments of ParcelBuilder::Add.
  template <class... Message>
  void Add(const Message&... message);
  void SendGathered();
  void Send(const RoutedParcel& routed, const DestinationSet& destinations);
  void DeliverRun(bool is_last = false);
  // Reports the offsets that a stored record has overtaken. Returns false if the record is late.
  bool CheckOrder(const RoutedParcel& routed);
  void SendLoss(Gap gap, uint64_t known_through, uint64_t interest_version,
                const DestinationSet& destinations);
  void TellLoss(const PeerLoss& loss, uint64_t interest_version);
  void Enter(Subscription& subscription, int32_t active, bool delivers_early);
  void Join(Subscription& subscription, uint64_t since);
  void JoinKnown(size_t joins_max);
  // Each returns false if no waiting subscription of its kind is known to all peers.
  bool JoinNextPending();
  bool ConfirmNextEarly();
  uint64_t ChangeInterest(FilterView filter, InterestDelta delta);

  BrokerContext& context_;
  const std::function<void(const PeerLoss&)> on_unknown_loss_;
  std::function<void(Cut, Cut)> on_cut_crossed_;
  RecordOrder& order_;
  Fanout fanout_;
  MatchCache matches_;
  Gathered gathered_;
  ParcelBuilder builder_;
  // Records of one topic that arrived separately and will enter the fan-out together.
  std::vector<RoutedParcel> run_;
  PendingSubscriptions pending_;
  // Subscriptions that are in the fan-out before all peers know them, by Subscription::since.
  absl::btree_map<uint64_t, const Subscription*> early_;
  Outboxes outboxes_;
};

}  // namespace belfry::core
