// SPDX-License-Identifier: Apache-2.0
//
// One connected client process: its subscriptions, its lanes, the frames it has not acknowledged,
// and the outcomes it waits for. It is pure: a protocol feeds it operations and brings a sink; the
// broker flushes it at the end of each turn in which it was touched.
//
//              Sessions::Open              Sessions::Park
//     Hello ───────────────▶ attended ─────────────────────▶ parked ──▶ gone after the grace
//                              ▲  │                            │
//                              │  │ Retire (Goodbye, kicked…)  │ Sessions::Claim, Attach
//                              │  ▼                            │
//                              │ over                          │
//                              └───────────────────────────────┘
//
// A parked session goes on gathering: its subscriptions stay routed, its lanes fill within their
// bounds. A session that moves between nodes has a MoveOut at one end, and a MoveIn at the other.
// Threads: Confined to its reactor. Ownership: by the protocol's stream while attended, by Sessions
// while parked. Errors: by results and sink.Close, never by status.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/message/peer_loss.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/publishing/publish.h"
#include "broker/core/routing/overflow_policy.h"
#include "broker/core/routing/subscription.h"
#include "broker/core/session/live_lane.h"
#include "broker/core/session/owed_gaps.h"
#include "broker/core/session/sent_frames.h"
#include "broker/core/session/session_host.h"
#include "broker/core/session/session_publishes.h"
#include "broker/core/session/session_replay.h"
#include "broker/core/session/session_sink.h"
#include "broker/core/session/session_trail.h"
#include "broker/rights/guard.h"
#include "broker/rights/usage.h"
#include "common/clock.h"
#include "common/topic/filter.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class MoveIn;
class MoveOut;

struct SessionOptions {
  std::string client_id{};
  // As authenticated; stamped into what it publishes.
  std::string principal{};
  // Null: it may do everything.
  std::shared_ptr<const rights::Login> login{};
  // Where it connected from.
  std::string address{};
  // What it connects with, for people. Empty: it does not say.
  std::string library{};
  // See SessionDirectory.
  uint64_t incarnation = 0;
  // Empty: it cannot be resumed, and nothing is kept for that.
  std::string resume_token{};
  // The frontend has found its filters good; they may be of hidden topics (channel.h).
  bool knows_hidden = false;
  // Live subscriptions receive messages as soon as publishers count them, which can be before their
  // result. The sink holds such messages back until then, and repeats no filter or id.
  bool delivers_early = false;
  // The client asked to resume a session that is gone: its live lanes begin with Gap{RECONNECT}.
  bool reconnected = false;
  // Silence for three of these ends the session's connection, and something is sent at least this
  // often. Zero: off.
  Duration heartbeat{0};
  // See Broker::OpenInternal.
  bool internal = false;
  // The sink leaves out messages that this login does not permit. Null: it leaves out none.
  std::shared_ptr<const rights::Login> narrow_login{};
  // The sink's SendDeliver ends no session and no subscription, so it may be called in a fan-out.
  bool cuts_through = false;
  // The resume token of the client's last session, and how many frames it has had there. They claim
  // its standby, if there is one.
  std::string last_token{};
  uint64_t last_frames = 0;
  // The session's subscriptions are routed, but count as no subscriber.
  bool observes = false;
};

class Session final : private AppendWaiter, private LiveLane::Owner, private ReplayLane::Owner {
 public:
  // For Sessions::Open, and for tests of the session alone.
  Session(SessionHost& host, SessionSink& sink, SessionOptions options, SessionId id = 0)
      : Session(host, &sink, std::move(options), id) {}
  // A standby has no sink.
  Session(SessionHost& host, SessionSink* sink, SessionOptions options, SessionId id);
  ~Session() override;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  SessionId id() const override { return id_; }
  const std::string& client_id() const override { return options_.client_id; }
  const SessionOptions& options() const { return options_; }
  // It came back from elsewhere.
  void set_address(std::string address) { options_.address = std::move(address); }
  // The client has logged in again.
  void set_login(std::shared_ptr<const rights::Login> login);
  SessionDirectory::Client client() const;
  Instant opened_at() const { return opened_at_; }

  // What operators look at.
  // A Redis client may have logged in as another since its session began.
  std::string user() const;
  size_t subscriptions() const { return subscriptions_.size(); }
  const SubscriptionSet& subscriptions_by_id() const { return subscriptions_; }
  const SessionTrail& trail() const { return trail_; }
  const PublisherLedger& publishers() const { return host_.ingress.publishers(); }
  size_t queued_bytes() const;
  size_t queued_messages() const;
  // An estimate of what it holds beside its queues: subscriptions, cursors and the resume window.
  size_t state_bytes() const;
  uint64_t dropped() const;
  uint64_t lost_on_links() const;
  uint64_t delivered() const { return delivered_; }
  size_t unacknowledged_bytes() const { return sent_.kept_bytes(); }
  Duration oldest_age(Instant now) const;
  // As ReplayLane's, of each of its replay lanes.
  template <class Visit>
  void ForEachBehind(size_t most, Visit&& visit) const {
    if (replay_ == nullptr) return;
    replay_->ForEach([&](const ReplayLane& lane) { lane.ForEachBehind(most, visit); });
  }
  // A bound of one of its lanes is half used up, or it or its client has dropped messages in the
  // last minute.
  bool slow(Instant now) const;

  // Operations. Their results leave with the next flush, before what the new subscriptions bring.
  // Returns it, for as long as it is subscribed; null: it is refused.
  const Subscription* Subscribe(uint32_t id, FilterView filter, OverflowPolicy overflow);
  // The result leaves when the start is resolved, which may take a while.
  // With the id of an existing subscription, only its keys change.
  void SubscribeReplay(uint32_t id, FilterView filter, OverflowPolicy overflow, ReplayStart start,
                       const KeySelection& keys = {});
  // As if that replay subscription had begun with ReplayStart::skip_damaged.
  void SkipDamaged(uint32_t id);
  // See ReplayLane::HurryCheckpoint.
  void HurryCheckpoints();
  // The frontend found it wanting.
  void Refuse(uint32_t id, ErrorCode error, FilterView filter = {});
  void Unsubscribe(uint32_t id);
  // A sequence that was taken in before is a retry, and is not published again. What is for a log
  // is taken in with the batch, and settles when the log says so.
  PublishOutcome Publish(const wire::PublishView& publish, uint64_t sequence);
  // The PublishBatch is over: what it has for logs goes there.
  void EndPublishBatch(uint64_t abandoned_through = 0);
  // See SessionPublishes.
  [[nodiscard]] bool TakeProducer(std::string_view producer_id) {
    return publishes_.TakeProducer(producer_id);
  }
  const std::string& producer_id() const { return publishes_.producer_id(); }
  uint64_t publishes_through() const { return publishes_.through(); }
  // See Broker::IsBacklogged. While it is not listening, SessionSink::OnPublishesSettled follows.
  bool backlogged() const { return waiter_ != 0 && host_.ingress.IsBacklogged(waiter_); }
  // The client has so many numbered frames. False: more than it was sent.
  [[nodiscard]] bool Acknowledge(uint64_t frames_through);

  void NoteRefusal(FilterView filter, ErrorCode error);
  // So many messages wait for handlers in the client, which has dropped so many more.
  void OnClientReport(uint64_t queued, uint64_t dropped);
  // Why its connection ends, for people. The first reason stays.
  void NoteLeaving(std::string_view because);
  void NoteLeaving(ErrorCode reason);

  // Something arrived from the client: it is alive.
  void Heard(Instant now) { heard_at_ = now; }
  // Its client got something that no lane sent: a heartbeat is not due yet.
  void Sent(Instant now) { sent_at_ = now; }
  // Whether the protocol reads at all: back-pressure may stop it. Silence counts only while it
  // does.
  void set_listening(bool listening) { listening_ = listening; }
  // The wire has room again, or there is something new to send.
  void Touch();

  // The session is over, though its stream may take a while to close: nothing reaches it any more.
  void Retire();
  bool retired() const { return retired_; }
  // Retires it and closes its connection, if it has one, for this reason.
  void End(ErrorCode reason);

  // The connection gives it up, and another takes it at once.
  void Detach() { sink_ = nullptr; }
  // Of its replay lanes.
  void set_read_ahead(ReadAhead how) {
    if (std::exchange(read_ahead_, how) < how && replay_ != nullptr) replay_->PumpAll();
  }
  ReadAhead read_ahead() const override {
    const bool has_no_room = read_ahead_ == ReadAhead::kLittle && attended() && sink_->is_full();
    return has_no_room ? ReadAhead::kNothing : read_ahead_;
  }
  bool attended() const override { return sink_ != nullptr; }
  // It has no connection and waits for one: routed, but not active any more.
  void Park(Instant now);
  bool parked() const { return parked_; }
  Instant parked_at() const { return parked_at_; }
  bool CanResume(uint64_t received_through) const {
    return !retired_ && sent_.CanResumeAfter(received_through);
  }
  // Goes on, after frame `received_through`, on another connection. Only if CanResume, and detached
  // or parked.
  void Attach(SessionSink& sink, uint64_t received_through, Instant now);

  // For a session of the broker itself that moves: its lanes accept no more than they have, and
  // what its owner passes to the owner at the next node.
  bool is_cut_off() const { return accepted_ != CutRange(); }
  void set_cargo(std::string cargo);
  std::string TakeCargo() { return std::exchange(cargo_, {}); }

  // Called by Sessions.
  // It has a number, by which it can be found until it is over.
  void Enter();
  // Messages were lost on the link of a peer, and nobody knows which.
  void OnUnknownLoss(const PeerLoss& loss);
  // Returns the ids of the live lane's subscriptions that can match a topic with replicas, or
  // nullopt if the session has too many to search.
  std::optional<std::vector<uint32_t>> ReplicatedSubscriptions(uint32_t lane) const;
  void Flush(Instant now);
  // It is no longer among the touched.
  void FlushTouched(Instant now) {
    touched_ = false;
    Flush(now);
  }
  // Why its connection has to end; kNone: it need not.
  [[nodiscard]] ErrorCode Tick(Instant now);
  // Each lane gives up half of what it holds.
  void ShedHalf();
  // Gives up what it keeps for a resume.
  void ForgetSent() { sent_.Forget(); }
  void set_lane_bounds(const LaneBounds& bounds);
  SessionSink& sink() { return *sink_; }

 private:
  friend class MoveIn;
  friend class MoveOut;
  friend class OutgoingMoves;
  friend class Standbys;

  // The two steps in which a standby becomes its client's session.
  void Adopt(SessionOptions options, std::string cargo);
  void Begin(SessionSink& sink, SessionId id);
  void Accept(CutRange stamps);
  // True: the session is moving out, and a subscription with this id has to wait.
  bool Defers(uint32_t id) const;
  // Tells of the messages that a subscription has missed, if it was repeated too late after a move.
  void TellIfLate(const Subscription& subscription);
  void TellLate(LiveLane& lane);

  // A live subscription travels in the lane that has the number of its policy. Lane 0 is that of
  // the default one and of nearly every session.
  LiveLane& LaneFor(OverflowPolicy policy);
  // A subscription that the table knows since then brings live messages of this policy.
  LiveLane& BeginLive(OverflowPolicy policy, uint64_t since);
  template <class Visit>
  void ForEachLane(Visit&& visit) const {
    for (const std::unique_ptr<LiveLane>& lane : lanes_) {
      if (lane != nullptr) visit(*lane);
    }
  }
  // kNone, and none is known: it is counted for the user, and has to be added.
  ErrorCode CheckSubscribe(uint32_t id, FilterView filter, OverflowPolicy overflow, bool replay,
                           const Subscription** known);
  bool MaySubscribe(FilterView filter, bool replay);
  const Subscription& AddSubscription(uint32_t id, FilterView filter, Lane& lane);
  void EraseSubscription(const Subscription& subscription);
  void LeaveSubscriptions();
  // Of the subscriptions those that need more than the client may do by now.
  void EndForbidden();
  // Not within a fan-out.
  void ForgetRefused();
  void LeaveDirectory();
  void IndexNames();
  // Whether the interest table counts its subscriptions, but for holders_.
  bool is_counted() const { return !options_.observes && (!parked_ || stays_counted_); }

  void OnSettled(const SettledAppend& settled) override;
  // The subscription is in the fan-out now: live ones get their result, others resolve their start.
  void OnJoined(LiveLane& lane, const Subscription& subscription) override;
  void OnJoined(ReplayLane& lane, const Subscription& subscription) override;
  void OnQueued(LiveLane& lane, const LiveLane::Pushed& pushed, Instant now) override;
  bool CutThrough(const LiveLane& lane, const Delivery& delivery, Instant now) override;
  void OnGap() override;
  void OnReplayResolved(ReplayLane& lane, ErrorCode error) override;
  bool gives_way() const override { return !options_.internal; }
  void OnReplayReady(ReplayLane& lane) override;
  void OnReplayTrouble(ReplayLane& lane, ErrorCode error) override;
  Lane& LiveLaneFor(const ReplayLane& lane) override {
    return BeginLive(lane.policy(), lane.youngest_since());
  }

  SubscribeResult ResultOf(const ReplayLane& lane) const;
  void SetParked(bool parked);
  void Trim();
  void Count(const LiveLane::Pushed& pushed, Instant now);
  void Warn(LiveLane& lane, Instant now);
  // Whether the flush of this turn would send just this delivery, in one frame.
  bool MayCutThrough(const LiveLane& lane, const Delivery& delivery);
  void FlushFrames(Instant now);
  void FlushNotices();
  void FlushSubscribeResults();
  void FlushLanes(Instant now);
  bool FlushOnce(LiveLane& lane);
  bool FlushReplayOnce();

  SessionHost& host_;
  SessionSink* sink_;
  SessionId id_;
  SessionOptions options_;
  const Instant opened_at_;
  rights::Guard guard_;
  SubscriptionSet subscriptions_;
  // Those of them that keep held values alive (client_topics.h). They count as active only while
  // the session is attended, however many subscriptions it has.
  std::vector<const Subscription*> holders_;
  // What they take of the user's limit.
  rights::Share share_{rights::Limit::kSubscriptions};
  LiveLanes lanes_;
  CutRange accepted_;
  OwedGaps owed_gaps_;
  std::unique_ptr<MoveOut> move_out_;
  // While it exists, the live lanes send nothing.
  std::unique_ptr<MoveIn> move_in_;
  std::string cargo_;
  // Whose turn it is, so that a lane that never empties does not hold up the others.
  size_t next_lane_ = 0;
  // None: no subscription has a start.
  std::unique_ptr<SessionReplay> replay_;
  // Subscriptions to be forgotten, for their start was refused.
  std::vector<uint32_t> refused_replay_;
  // Notices about lanes that are due.
  std::vector<std::pair<uint32_t, ErrorCode>> lane_notices_;
  // By lane: a warning is due.
  std::array<bool, kLiveLanes> warnings_due_{};
  SentFrames sent_;
  std::vector<SubscribeResult> subscribe_results_;
  SessionPublishes publishes_;
  // Null until the first publish.
  std::shared_ptr<PublisherTally> tally_;
  // As an AppendWaiter; 0: it has not published to a log.
  uint64_t waiter_ = 0;
  uint64_t delivered_ = 0;
  SessionTrail trail_;
  SessionNames::Hashes names_{};
  bool listening_ = true;
  bool retired_ = false;
  // Why it must end, if it must: found where it cannot be ended.
  ErrorCode doom_ = ErrorCode::kNone;
  Instant heard_at_;
  Instant sent_at_;
  // Node::partitioned, as of the last heartbeat that Tick has sent.
  bool partitioned_ = false;
  ReadAhead read_ahead_ = ReadAhead::kFully;
  bool parked_ = false;
  bool stays_counted_ = false;
  Instant parked_at_{};

  // It stands in the host's `touched`, or in `flushing`; and its place in `sessions`.
  bool touched_ = false;
  size_t slot_ = 0;
};

}  // namespace belfry::core
