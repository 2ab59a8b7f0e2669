// SPDX-License-Identifier: Apache-2.0
//
// The core of one reactor, as the world outside sees it: publishes and sessions come in, and what
// they bring about leaves through sinks and destinations. A pure state machine: time comes from a
// clock, and its driver calls EndTurn and Tick. That is a reactor in the daemon, and the test in
// tests and simulations.
//
//     Ingress      takes messages in, for subscribers and for logs
//     Router       who wants them: fan-out here, outboxes to other reactors and peers
//     ReplayLanes  readers of logs
//     Sessions     one for each client process
//
// Threads: Confined to its reactor, but for counters(), which any thread may read. Ownership: the
// node, the clock and destinations belong to others and outlive it; attended sessions belong to
// their streams and are gone before it; parked sessions are its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/gap.h"
#include "broker/core/node/broker_context.h"
#include "broker/core/publishing/ingress.h"
#include "broker/core/replay/late_records.h"
#include "broker/core/replay/replay_lanes.h"
#include "broker/core/routing/router.h"
#include "broker/core/session/session.h"
#include "broker/core/session/sessions.h"
#include "common/check.h"
#include "common/clock.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class Broker {
 public:
  Broker(DestinationId self, Node& node, const Clock& clock, const BrokerLimits& limits,
         const LaneBounds& lane_bounds);
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  // ---- messages

  // Where records for this destination go. At any time before the interest table has anything for
  // it.
  void Connect(DestinationId id, Destination& destination) {
    BELFRY_CHECK(id != context_.self);
    router_.outboxes().Connect(id, destination);
  }
  // Takes a message in, if its publisher may publish to that topic. If its topic has replay, it is
  // gathered for the topic's log, and the outcome comes after SendAppends, under `sequence`.
  PublishOutcome Publish(const wire::PublishView& publish, const Publisher& publisher,
                         uint64_t sequence = 0) {
    return ingress_.Publish(publish, publisher, sequence);
  }
  // The same, if the frontend knows the topic for good: it may be hidden (channel.h).
  PublishOutcome PublishNamed(const wire::PublishView& publish, const Publisher& publisher,
                              uint64_t sequence = 0) {
    return ingress_.PublishNamed(publish, publisher, sequence);
  }
  // A live message of the broker itself, to a hidden topic. No limit applies, and it is not
  // counted.
  void PublishInternal(std::string_view topic, std::string_view payload) {
    ingress_.PublishInternal(topic, payload);
  }
  // See Ingress.
  PublishOutcome PassOn(const Record& record) { return ingress_.PassOn(record); }
  // What was gathered goes to the logs, as one batch of this producer (empty: of nobody).
  void SendAppends(uint64_t waiter, std::string_view producer_id, uint64_t tenure = 0) {
    ingress_.SendAppends(waiter, producer_id, tenure);
  }
  // See PublisherLedger::Open.
  std::shared_ptr<PublisherTally> OpenTally(PublisherName name) {
    return ingress_.OpenTally(std::move(name));
  }
  // Who waits for outcomes of logs, until it says that it does not any more.
  uint64_t AddWaiter(AppendWaiter& waiter) { return ingress_.AddWaiter(waiter); }
  void RemoveWaiter(uint64_t waiter) { ingress_.RemoveWaiter(waiter); }
  void OnSettled(const SettledAppend& settled) { ingress_.OnSettled(settled); }
  // Too many publishes wait for their logs, and this waiter has many of them. Its client should not
  // be read until the next of them is settled.
  bool IsBacklogged(uint64_t waiter) const { return ingress_.IsBacklogged(waiter); }

  // For this reactor's sessions, from another reactor or a log.
  void Receive(RoutedParcel routed) { router_.Receive(std::move(routed)); }
  // For tests: what was published and received reaches the lanes now, not at the end of the turn.
  void DeliverAll() { router_.DeliverAll(); }
  // From a peer, in its order, for the sessions of this whole node and for nobody else: a record,
  // with the version of this node's interest table by which the peer has matched it, and the peer's stamp.
  void ReceiveFromPeer(const Ref<const Record>& record, uint64_t interest_version, Cut cut = 0) {
    router_.ReceiveFromPeer(record, interest_version, cut);
  }
  // See AwaitRouted.
  void SendMarker(const Ref<const Marker>& marker, const DestinationSet& destinations) {
    router_.SendMarker(marker, destinations);
  }
  // Records that the peer had for this node are lost at this place. See PeerLoss: `gap` with
  // topics, or Gap::OfUnknownCount; then `known_through` may spare older subscriptions.
  // `interest_version`: by which the last of them was matched.
  void LoseFromPeer(Gap gap, uint64_t known_through = 0,
                    uint64_t interest_version = KnownInterest::kEverything) {
    router_.LoseFromPeer(std::move(gap), known_through, interest_version);
  }
  // Messages were lost on their way from redis.upstream to this reactor. Live subscribers
  // on all nodes get a gap at this place: those of `topic` for one message, or all for an unknown
  // number.
  void LoseMessage(std::string_view topic) { router_.LoseMessage(topic); }
  void LoseUpstreamMessages() { router_.LoseUpstreamMessages(); }

  // A publisher's connection takes part in back-pressure from its first publish to its end.
  void JoinIntake(Intake& intake) { router_.outboxes().Join(intake); }
  void LeaveIntake(Intake& intake) { router_.outboxes().Leave(intake); }
  // For a message that comes from a peer now. Null: its deliveries are not timed.
  Ref<const DeliveryTimer> NextTimer() { return context_.sampler.Next(WallUnixMicros()); }

  bool intake_open() const { return router_.outboxes().open(); }

  // ---- sessions

  // A session for a client that has said who it is. An older incarnation of the client loses its
  // own. Null: refused, for the reason left in `*refused`.
  std::unique_ptr<Session> Open(SessionSink& sink, SessionOptions options, ErrorCode* refused) {
    return sessions_.Open(sink, std::move(options), refused);
  }
  // A session of the broker itself. It may subscribe to anything, and is neither listed nor
  // counted. It continues the standby that has its client id, if there is one.
  std::unique_ptr<Session> OpenInternal(SessionSink& sink, SessionOptions options) {
    return sessions_.OpenInternal(sink, std::move(options));
  }
  // The session's connection is gone: it waits for another for the grace, if it can be resumed.
  void Park(std::unique_ptr<Session> session) { sessions_.Park(std::move(session)); }
  // The session of this reactor, for a client that has `received_through` of its frames and comes
  // back; taken from its old connection if that is still there. Attach it next. Null: it is gone,
  // or no longer has all later frames; then it has ended, and what it was owed is lost.
  std::unique_ptr<Session> Claim(SessionId id, uint64_t received_through) {
    return sessions_.Claim(id, received_through);
  }
  // Ends the session, if it is here, attended or parked. False: it is not.
  bool EndSession(SessionId id, ErrorCode reason) { return sessions_.End(id, reason); }
  // Asks every session to leave, spread over the window. Those of client libraries move to other
  // nodes if they can.
  void GoAway(ErrorCode reason, Duration window) { sessions_.GoAway(reason, window); }
  // The same for a session that has come since, at once.
  void AskToLeave(Session& session) { sessions_.AskToLeave(session); }
  // Nobody is asked any more.
  void Stay() { sessions_.Stay(); }
  ErrorCode leaving() const { return sessions_.leaving(); }
  // Ends every session now: the window is over.
  void EndAllSessions(ErrorCode reason) { sessions_.EndAll(reason); }

  OutgoingMoves& outgoing_moves() { return sessions_.outgoing_moves(); }
  Standbys& standbys() { return sessions_.standbys(); }

  void set_lane_bounds(const LaneBounds& bounds) { sessions_.set_lane_bounds(bounds); }
  // For tests of sessions that have no number.
  SessionHost& session_host() { return sessions_.host(); }

  // ---- the turn

  // Sends what this turn gathered: records to other destinations, frames to touched sessions.
  void EndTurn();
  // See SessionHost::write_out.
  void WriteOutBy(std::function<bool()> write) { sessions_.host().write_out = std::move(write); }
  ReadGate& read_gate() { return replay_lanes_.gate(); }
  // A turn must come by then, whatever else happens. None: it need not.
  std::optional<Instant> next_turn() const { return replay_lanes_.pace().next_wake(); }
  // About once a second: ages, heartbeats, the grace of parked sessions.
  void Tick();
  void AtNextTick(std::function<void()> function) { at_next_tick_.push_back(std::move(function)); }

  // ---- news from the node (node_news.h)

  void OnInterestKnown() { router_.OnInterestKnown(); }
  void OnLogsBack(std::string_view node_id) { replay_lanes_.OnLogsBack(node_id); }
  void OnLogsAway(std::string_view node_id) { replay_lanes_.OnLogsAway(node_id); }
  void OnLogDeleted(const std::string& topic) { replay_lanes_.OnLogDeleted(topic); }
  // The version of the interest table that first knew the oldest of the subscriptions that wait for
  // the node's peers; 0: none waits.
  uint64_t OldestPendingForTest() const {
    const Subscription* const first = router_.pending().front();
    return first == nullptr ? 0 : first->since();
  }

  // ---- what operators look at

  DestinationId self() const { return context_.self; }
  Node& node() { return context_.node; }
  const BrokerLimits& limits() const { return context_.limits; }
  BrokerCounters& counters() { return context_.counters; }
  const BrokerCounters& counters() const { return context_.counters; }
  const Clock& clock() const { return context_.clock; }
  Instant now() const { return context_.now(); }
  int64_t WallUnixMicros() const { return context_.clock.WallUnixMicros(); }
  // See WallHistory.
  int64_t UnixMicrosAgo(uint64_t micros) const {
    return context_.node.wall_history.UnixMicrosAgo(context_.clock, micros);
  }
  // As of the last turn.
  MemoryLevel memory_level() const { return context_.memory_level; }
  // All that live here, parked ones included, in no order.
  const std::vector<Session*>& sessions() const { return sessions_.host().sessions; }
  // For operators, who walk through them in steps: the session with this number, and the one with
  // the next greater number. Null: there is none. Sessions that are over are not among them.
  const Session* FindSession(SessionId id) const { return sessions_.Find(id); }
  const Session* NextSession(SessionId after) const { return sessions_.Next(after); }
  const SessionNames& session_names() const { return sessions_.host().by_name; }
  const Departures& departures() const { return sessions_.host().departures; }
  const Fanout& fanout() const { return router_.fanout(); }
  const TopicLedger& topics() { return ingress_.topics(); }
  const PublisherLedger& publishers() const { return ingress_.publishers(); }
  // See PublisherLedger::Watch.
  const PublisherLedger::WatchedTopic& WatchPublishers(std::string_view topic) {
    return ingress_.WatchPublishers(topic);
  }
  using Readers = ReplayLanes::Readers;
  Readers ReadersOf(std::string_view topic) const { return replay_lanes_.ReadersOf(topic); }

 private:
  BrokerContext context_;
  LateRecords late_records_;
  Router router_;
  Ingress ingress_;
  ReplayLanes replay_lanes_;
  Sessions sessions_;
  std::vector<std::function<void()>> at_next_tick_;
};

}  // namespace belfry::core
