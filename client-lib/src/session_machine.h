// SPDX-License-Identifier: Apache-2.0
//
// A session's life without network, threads or locks: what happened goes in, what is to be done
// comes out.
//
//             Tick: time to try          Welcome
//   kWaiting ----------------> kOpening ---------> kLive
//      ^                          |                  | Goodbye, dead, malformed frame, Close
//      |  OnClosed                v                  v
//      +---------------------- kEnding <-------------+        OnClosed after Close -> kClosed
//
// A new attempt starts only after the last transport reported OnClosed, so frames of two sessions
// never mix.
// Threads: Confined to the holder of ClientCore's mutex. Time is passed in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/error.h"
#include "belfry/state.h"
#include "belfry/v1/broker.pb.h"
#include "client-lib/src/contact.h"
#include "client-lib/src/endpoint_ring.h"
#include "client-lib/src/login_caller.h"
#include "client-lib/src/publish_queue.h"
#include "client-lib/src/subscription_ledger.h"
#include "client-lib/src/transport.h"
#include "common/backoff.h"
#include "common/clock.h"

namespace belfry::client {

struct SessionSettings {
  std::string client_id;
  // The client's start; the greater takes the client_id over.
  uint64_t incarnation = 0;
  // 16 random bytes.
  std::string producer_id;
  std::vector<std::string> endpoints;
  Duration connect_timeout = std::chrono::seconds(5);
  Backoff::Bounds backoff;
  size_t publish_bytes_max = 0;
  // For the shuffle and the jitter.
  uint64_t seed = 0;
  bool observer = false;
};

// What is to be done once the mutex is free.
struct SessionEffects {
  // Start a transport to this endpoint, and report OnClosed if that is not possible.
  std::optional<Endpoint> connect;
  bool cancel = false;
  // The login ends soon: ask for a fresh one, and report OnFreshLogin.
  bool renew_login = false;
  std::vector<SettledPublish> settled;
  std::vector<StateChange> changes;
  std::vector<Error> notices;
  // Ids of subscriptions that no frame can hold.
  std::vector<uint32_t> too_large;
};

class SessionMachine {
 public:
  explicit SessionMachine(SessionSettings settings);

  PublishQueue& publishes() { return publishes_; }
  SubscriptionLedger& subscriptions() { return subscriptions_; }
  Contact& contact() { return contact_; }
  const PublishQueue& publishes() const { return publishes_; }
  const SubscriptionLedger& subscriptions() const { return subscriptions_; }

  State state() const;
  bool opening() const { return phase_ == Phase::kOpening; }
  bool closing() const { return closing_; }
  // New publishes.
  bool taking() const { return !draining_ && !closing_; }
  // The attempt under way was welcomed, and has not reported OnClosed.
  bool in_session() const { return live_since_.has_value(); }
  // It is in a session, or no attempt to begin the next one has failed yet.
  bool may_send_soon() const { return !closing_ && !has_failed_; }
  // Of the attempt under way, or the last.
  const std::string& endpoint() const { return endpoint_.name; }
  // Closed, and no transport is left.
  bool over() const { return phase_ == Phase::kClosed; }
  size_t payload_bytes_max() const { return payload_bytes_max_; }
  uint64_t connects() const { return connects_; }

  void Tick(Instant now, SessionEffects* effects);
  // Not later than when Tick has something to do; max() for nothing.
  Instant NextDue() const;

  // For the next ping: the messages that wait for handlers, and all that were ever dropped there.
  void SetBacklog(uint64_t queued, uint64_t dropped) {
    queued_ = queued;
    dropped_ = dropped;
  }

  // The transport is not free.
  bool writing() const { return write_in_flight_; }
  // What to write now, if it is.
  std::optional<OutFrame> NextFrame(Instant now, SessionEffects* effects);
  void OnWriteDone(SessionEffects* effects);

  // The attempt under way begins to connect; what it waited for before does not count.
  void OnDial(Instant now);
  // The attempt under way has a connection, to this address, and the node has answered on it.
  void OnReached(std::string address);
  // Anything was heard.
  void OnHeard(Instant now) { last_heard_ = now; }
  // A numbered frame of `bytes` was taken in. True: an acknowledgement is due.
  bool OnNumbered(size_t bytes);
  // Whether the session is resumed; nothing if no Welcome was waited for, and it is not taken.
  std::optional<bool> OnWelcome(const v1::Welcome& welcome, Instant now, SessionEffects* effects);
  // True if the application is to hear of it. A refusal that may not last is a notice, and the
  // subscription is told again later.
  bool OnSubscribeResult(const v1::SubscribeResult& result, Instant now, SessionEffects* effects);
  void OnPublished(const v1::PublishResults& results, SessionEffects* effects);
  void OnHeartbeat(const v1::Heartbeat& heartbeat, Instant now);
  // What renew_login asked for. What is wrong with it is a notice.
  void OnFreshLogin(const LoginAnswer& login, Instant now, SessionEffects* effects);
  void OnGoAway(const v1::GoAway& go_away, Instant now);
  void OnNotice(const v1::Notice& notice, SessionEffects* effects);
  // The broker said something that it must not.
  void OnNonsense(std::string_view what, SessionEffects* effects);
  void OnClosed(Error reason, Instant now, SessionEffects* effects);

  // Leaves a node that does not keep the client in touch with the leaders of its topics.
  void CheckContact(Instant now, SessionEffects* effects);

  void Drain(SessionEffects* effects);
  // Settles everything. The transport, if there is one, is given a moment to say Goodbye.
  void Close(Instant now, SessionEffects* effects);
  // The known endpoints besides that of the session.
  std::vector<std::string> OtherNodes() const;

 private:
  enum class Phase { kWaiting, kOpening, kLive, kEnding, kClosed };

  OutFrame Hello();
  OutFrame PingFrame();
  OutFrame AckFrame();
  OutFrame AuthFrame();
  OutFrame Goodbye(Instant now);
  void EndNow(Error reason, SessionEffects* effects);
  // Ends the session without waiting for outcomes, which may never come. Other nodes are tried
  // first.
  void AbandonNode(Error reason, SessionEffects* effects);
  // After an attempt that ended now.
  Instant NextTry(Instant now, bool moved);
  Instant NextPing(Instant now) const;
  void Change(Error reason, SessionEffects* effects);
  Endpoint SameNode() const;
  void RaiseIncarnation();
  template <class Frame>
  void LearnEndpoints(const Frame& frame);
  // 0: it does not end.
  void NoteLoginEnd(uint64_t ends_ms, Instant now);
  void PlanRenewal(Instant now);

  const SessionSettings settings_;
  EndpointRing endpoints_;
  // Of attempts that were not welcomed.
  Backoff backoff_;
  // Of sessions that ended soon.
  Backoff session_backoff_;
  // Of subscriptions that are refused for now.
  Backoff subscribe_backoff_;
  Instant subscribe_again_at_ = Instant::max();
  PublishQueue publishes_;
  SubscriptionLedger subscriptions_;
  Contact contact_;

  Phase phase_ = Phase::kWaiting;
  bool closing_ = false;
  bool draining_ = false;
  uint64_t connects_ = 0;
  bool has_failed_ = false;
  // kWaiting: when to try.
  Instant retry_at_;
  // Since when there has been no session, but for attempts.
  std::optional<Instant> away_since_;
  // kOpening: until when. kEnding: when to stop waiting for the broker to end the stream.
  Instant give_up_at_ = Instant::max();
  // kOpening: until when a node that answers may take.
  Instant welcome_by_ = Instant::max();
  // Attempts since the last session that were given up.
  size_t silent_attempts_ = 0;
  // Why this side ended the stream; the transport's own reason says less.
  Error end_reason_;
  // How the broker has refused the last attempt to log in, if it has.
  Error not_let_in_;

  uint64_t incarnation_;
  // By how much it is raised next.
  uint64_t raise_us_;

  // Of the attempt under way.
  Endpoint endpoint_;
  std::string reached_;
  bool write_in_flight_ = false;
  // What is in flight is a batch of publishes.
  bool publishes_in_flight_ = false;
  bool hello_sent_ = false;
  bool goodbye_due_ = false;

  // Of the session, across breaks.
  std::string resume_token_;
  // How its node wants to be reached; may be empty.
  std::string node_address_;
  uint64_t frames_received_ = 0;
  size_t unacknowledged_bytes_ = 0;
  bool ack_due_ = false;
  size_t payload_bytes_max_;
  size_t frame_bytes_max_;

  // From Welcome to OnClosed.
  std::optional<Instant> live_since_;
  // kLive.
  Instant last_heard_;
  Duration heartbeat_ = std::chrono::seconds(5);
  Instant ping_at_ = Instant::max();
  bool ping_due_ = false;
  uint64_t ping_nonce_ = 0;
  uint64_t queued_ = 0;
  uint64_t dropped_ = 0;
  uint64_t dropped_reported_ = 0;
  // Of a token: when it ends, and when to ask for a fresh one.
  Instant login_ends_at_ = Instant::max();
  Instant renew_at_ = Instant::max();
  // A fresh one that is to be sent.
  std::string fresh_token_;
  // GoAway: when to leave, and whether that has begun.
  Instant move_at_ = Instant::max();
  bool moving_ = false;
  bool move_now_ = false;
  Error move_reason_;
};

}  // namespace belfry::client
