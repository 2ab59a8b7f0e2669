// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/session_machine.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client-lib/src/deadline.h"
#include "client-lib/src/frames.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/options_check.h"
#include "common/version.h"

namespace belfry::client {
namespace {

constexpr uint32_t kProtocolVersion = 1;
constexpr std::string_view kLibrary = "belfry-cpp";
constexpr std::string_view kLibraryVersion = kVersionText;

// An Ack every 256 KiB, a quarter of the default resume window.
constexpr size_t kAckBytes = size_t{256} << 10;
// After so many silent heartbeat intervals the other side is dead.
constexpr int kSilentIntervals = 3;
// Against a broker that asks for a heartbeat every instant.
constexpr Duration kHeartbeatMin = std::chrono::milliseconds(10);
constexpr Duration kHeartbeatDefault = std::chrono::seconds(5);
// So many groups of clients ping one after the other, so that the broker does not get all at once.
constexpr int kPingsApart = 64;
// While other nodes are known, one that does not answer a new connection for so long is passed
// over. Once all have been tried, each gets twice as long: under load all are slow.
constexpr Duration kAnswerPatience = std::chrono::seconds(1);
// How long outcomes that are under way may hold up a move, and a broker the end of its stream after
// our Goodbye.
constexpr Duration kMoveGrace = std::chrono::seconds(1);
constexpr Duration kGoodbyeGrace = std::chrono::milliseconds(500);
// Sessions that end sooner than this after they began have a back-off of their own, up to as long:
// a broker that welcomes and then fails is not to be tried as fast as it answers.
constexpr Duration kSettledSession = std::chrono::seconds(2);
// A login is renewed when three quarters of what is left of it are over, as long as that is no
// less than this.
constexpr Duration kRenewalsApart = std::chrono::seconds(1);
// How far a clock was set back is not known: a minute, an hour, then 60 times more, up to 25 years.
constexpr uint64_t kFirstRaiseUs = 60'000'000;
constexpr uint64_t kLastRaiseUs = kFirstRaiseUs * 60 * 60 * 60 * 60;
// Until a broker has named its limits: more than any is set to.
constexpr size_t kPayloadBytesUnknown = size_t{64} << 20;
constexpr size_t kFrameBytesUnknown = kPayloadBytesUnknown + (size_t{1} << 20);

// An endpoint that is none would only cost a failed try, but its text would go to gRPC's resolvers.
std::vector<std::string> EndpointsAmong(
    const google::protobuf::RepeatedPtrField<std::string>& told) {
  std::vector<std::string> endpoints;
  std::copy_if(told.begin(), told.end(), std::back_inserter(endpoints), IsEndpoint);
  return endpoints;
}

}  // namespace

SessionMachine::SessionMachine(SessionSettings settings)
    : settings_(std::move(settings)),
      endpoints_(settings_.endpoints, settings_.seed),
      backoff_(settings_.seed, settings_.backoff),
      session_backoff_(settings_.seed, {settings_.backoff.base,
                                        std::min(settings_.backoff.ceiling, kSettledSession)}),
      subscribe_backoff_(settings_.seed, settings_.backoff),
      publishes_(settings_.producer_id, settings_.publish_bytes_max),
      incarnation_(settings_.incarnation),
      raise_us_(kFirstRaiseUs),
      payload_bytes_max_(kPayloadBytesUnknown),
      frame_bytes_max_(kFrameBytesUnknown) {}

State SessionMachine::state() const {
  if (closing_) return State::kClosed;
  if (draining_) return State::kDraining;
  if (phase_ == Phase::kLive) return State::kConnected;
  return connects_ > 0 ? State::kReconnecting : State::kConnecting;
}

void SessionMachine::Tick(Instant now, SessionEffects* effects) {
  publishes_.Expire(now, &effects->settled, not_let_in_);
  switch (phase_) {
    case Phase::kWaiting:
      if (now < retry_at_) return;
      phase_ = Phase::kOpening;
      endpoint_ = endpoints_.Next();
      endpoint_.first_address = silent_attempts_;
      effects->connect = endpoint_;
      return;
    case Phase::kOpening:
      if (now < give_up_at_) return;
      EndNow(MakeError(ErrorCode::kConnectionLost,
                       give_up_at_ < welcome_by_
                           ? "the node is not responding"
                           : "the broker did not complete the handshake within connect_timeout"),
             effects);
      ++silent_attempts_;
      return;
    case Phase::kLive:
      if (now >= last_heard_ + kSilentIntervals * heartbeat_) {
        AbandonNode(MakeError(ErrorCode::kHeartbeatTimeout), effects);
        return;
      }
      if (now >= ping_at_) {
        ping_due_ = true;
        contact_.AskAgain();
        ping_at_ = NextPing(now);
      }
      if (now >= subscribe_again_at_) {
        subscribe_again_at_ = Instant::max();
        subscriptions_.TryAgain();
      }
      if (now >= renew_at_) {
        renew_at_ = Instant::max();
        effects->renew_login = true;
      }
      if (now >= move_at_) {
        move_now_ = moving_;
        moving_ = true;
        move_at_ = move_now_ ? Instant::max() : now + kMoveGrace;
      }
      return;
    case Phase::kEnding:
      if (now < give_up_at_) return;
      give_up_at_ = Instant::max();
      effects->cancel = true;
      return;
    case Phase::kClosed:
      return;
  }
}

Instant SessionMachine::NextDue() const {
  Instant due = publishes_.next_deadline();
  switch (phase_) {
    case Phase::kWaiting:
      return std::min(due, retry_at_);
    case Phase::kOpening:
    case Phase::kEnding:
      return std::min(due, give_up_at_);
    case Phase::kLive:
      return std::min({due, ping_at_, move_at_, subscribe_again_at_, renew_at_,
                       last_heard_ + kSilentIntervals * heartbeat_});
    case Phase::kClosed:
      return Instant::max();
  }
  return due;
}

std::optional<OutFrame> SessionMachine::NextFrame(Instant now, SessionEffects* effects) {
  if (write_in_flight_) return std::nullopt;
  std::optional<OutFrame> frame;
  if (phase_ == Phase::kOpening) {
    if (!hello_sent_) frame = Hello();
  } else if (phase_ == Phase::kEnding) {
    if (std::exchange(goodbye_due_, false)) frame = Goodbye(now);
  } else if (phase_ == Phase::kLive) {
    if (ping_due_ || contact_.has_questions()) {
      frame = PingFrame();
    } else if (!fresh_token_.empty()) {
      frame = AuthFrame();
    } else if (ack_due_) {
      frame = AckFrame();
    } else if (moving_) {
      // Only outcomes are waited for now; what has not been sent goes to the next session.
      if (move_now_ || publishes_.idle_in_flight()) {
        phase_ = Phase::kEnding;
        end_reason_ = move_reason_;
        frame = Goodbye(now);
      }
    } else {
      const size_t limit = std::min(frame_bytes_max_, PublishQueue::kFrameBytesMax);
      frame = subscriptions_.NextFrame(limit, frame_bytes_max_, &effects->too_large);
      // A single message may be larger than a usual frame.
      if (!frame) {
        frame = publishes_.TakeFrame(frame_bytes_max_, &effects->settled);
        publishes_in_flight_ = frame.has_value();
      }
    }
  }
  write_in_flight_ = frame.has_value();
  return frame;
}

void SessionMachine::OnWriteDone(SessionEffects* effects) {
  write_in_flight_ = false;
  if (std::exchange(publishes_in_flight_, false)) publishes_.OnWritten(&effects->settled);
}

bool SessionMachine::OnNumbered(size_t bytes) {
  contact_.OnFrame(last_heard_);
  ++frames_received_;
  unacknowledged_bytes_ += bytes;
  if (unacknowledged_bytes_ >= kAckBytes) ack_due_ = true;
  return ack_due_;
}

void SessionMachine::OnDial(Instant now) {
  if (phase_ != Phase::kOpening) return;
  give_up_at_ = welcome_by_ = DeadlineAfter(now, settings_.connect_timeout);
  if (endpoints_.size() == 1) return;
  // Two that are silent say more of the way there than of the nodes.
  const size_t rounds = std::min<size_t>(silent_attempts_ / 2, 10);
  give_up_at_ = std::min(give_up_at_, now + kAnswerPatience * (1 << rounds));
}

void SessionMachine::OnReached(std::string address) {
  reached_ = std::move(address);
  if (phase_ == Phase::kOpening) give_up_at_ = welcome_by_;
}

// Clients of one process ping together, so that their event loop wakes once for many.
Instant SessionMachine::NextPing(Instant now) const {
  const Instant due = now + heartbeat_;
  return due - due.time_since_epoch() % (heartbeat_ / kPingsApart);
}

std::optional<bool> SessionMachine::OnWelcome(const v1::Welcome& welcome, Instant now,
                                              SessionEffects* effects) {
  if (phase_ != Phase::kOpening) return std::nullopt;
  // The first release with this flag is 0.6.
  if (!welcome.idempotency_keys()) {
    EndNow(MakeError(ErrorCode::kVersionMismatch,
                     "the broker is older than 0.6; upgrade its cluster through 0.6, or with all "
                     "nodes stopped"),
           effects);
    return std::nullopt;
  }
  phase_ = Phase::kLive;
  ++connects_;
  has_failed_ = false;
  silent_attempts_ = 0;
  live_since_ = last_heard_ = now;
  heartbeat_ =
      welcome.heartbeat_ms() == 0
          ? kHeartbeatDefault
          : std::max<Duration>(kHeartbeatMin, std::chrono::milliseconds(welcome.heartbeat_ms()));
  ping_at_ = NextPing(now);
  contact_.OnWelcome(now, heartbeat_, welcome.partitioned());
  // Those of the broker before do not count any more, even if this one names none.
  const v1::Limits& limits = welcome.limits();
  payload_bytes_max_ = limits.payload_bytes() > 0 ? limits.payload_bytes() : kPayloadBytesUnknown;
  frame_bytes_max_ = limits.frame_bytes() > 0 ? limits.frame_bytes() : kFrameBytesUnknown;

  const bool resumed = welcome.resumed() && !resume_token_.empty();
  if (resumed) {
    publishes_.ResumeAfter(welcome.publishes_through(), &effects->settled);
    subscriptions_.OnResumedSession();
  } else {
    frames_received_ = 0;
    publishes_.LoseInFlight(&effects->settled);
    subscriptions_.OnNewSession();
  }
  unacknowledged_bytes_ = 0;
  resume_token_ = welcome.resume_token();
  node_address_ = IsEndpoint(welcome.endpoint()) ? welcome.endpoint() : "";
  LearnEndpoints(welcome);
  not_let_in_ = Error();
  NoteLoginEnd(welcome.login_ends_ms(), now);

  StateChange change{state(), endpoint_.name, welcome.node_id(), resumed, Error()};
  effects->changes.push_back(std::move(change));
  return resumed;
}

bool SessionMachine::OnSubscribeResult(const v1::SubscribeResult& result, Instant now,
                                       SessionEffects* effects) {
  const bool news = subscriptions_.OnResult(result);
  if (!subscriptions_.to_try_again()) {
    subscribe_backoff_.Reset();
  } else if (subscribe_again_at_ == Instant::max()) {
    // One notice for all that are refused together.
    Error why = FromWire(result.error());
    why.text = "the broker is temporarily refusing subscriptions, retrying: " + why.text;
    effects->notices.push_back(std::move(why));
    subscribe_again_at_ = DeadlineAfter(now, subscribe_backoff_.Next());
  }
  return news;
}

void SessionMachine::OnPublished(const v1::PublishResults& results, SessionEffects* effects) {
  publishes_.OnResults(results, &effects->settled);
}

void SessionMachine::OnGoAway(const v1::GoAway& go_away, Instant now) {
  // Refused: the next try goes there.
  if (phase_ == Phase::kOpening) endpoints_.Prefer(EndpointsAmong(go_away.targets()));
  if (phase_ != Phase::kLive || moving_) return;
  move_at_ = std::min(move_at_, now + std::chrono::milliseconds(go_away.after_ms()));
  move_reason_ = FromWire(go_away.reason());
  if (move_reason_.ok()) move_reason_ = MakeError(ErrorCode::kShuttingDown);
  endpoints_.Prefer(EndpointsAmong(go_away.targets()));
}

template <class Frame>
void SessionMachine::LearnEndpoints(const Frame& frame) {
  // A node that says nothing of the others does not take back what others said.
  if (frame.endpoints().empty()) return;
  endpoints_.Learn(EndpointsAmong(frame.endpoints()), EndpointsAmong(frame.fallbacks()));
}

void SessionMachine::OnHeartbeat(const v1::Heartbeat& heartbeat, Instant now) {
  LearnEndpoints(heartbeat);
  if (in_session()) contact_.OnHeartbeat(now, heartbeat);
  if (heartbeat.login_ends_ms() > 0) NoteLoginEnd(heartbeat.login_ends_ms(), now);
}

void SessionMachine::NoteLoginEnd(uint64_t ends_ms, Instant now) {
  constexpr uint64_t kFarAwayMs = uint64_t{1} << 40;  // 35 years
  login_ends_at_ = ends_ms == 0 || ends_ms > kFarAwayMs ? Instant::max()
                                                        : now + std::chrono::milliseconds(ends_ms);
  PlanRenewal(now);
}

// What comes may be the same token again, of a file that is not replaced yet: then it is asked for
// more and more often.
void SessionMachine::PlanRenewal(Instant now) {
  renew_at_ = Instant::max();
  if (login_ends_at_ == Instant::max() || now >= login_ends_at_) return;
  renew_at_ = now + std::max<Duration>((login_ends_at_ - now) / 4 * 3, kRenewalsApart);
}

void SessionMachine::OnFreshLogin(const LoginAnswer& login, Instant now, SessionEffects* effects) {
  if (phase_ != Phase::kLive) return;
  if (login.error) {
    Error why = login.error;
    why.text = "cannot renew the login, retrying: " + why.text;
    effects->notices.push_back(std::move(why));
  }
  fresh_token_ = login.token;
  PlanRenewal(now);
}

void SessionMachine::OnNotice(const v1::Notice& notice, SessionEffects* effects) {
  effects->notices.push_back(FromWire(notice.error()));
}

void SessionMachine::OnNonsense(std::string_view what, SessionEffects* effects) {
  if (phase_ != Phase::kOpening && phase_ != Phase::kLive) return;
  EndNow(MakeError(ErrorCode::kProtocolError, what), effects);
}

void SessionMachine::OnClosed(Error reason, Instant now, SessionEffects* effects) {
  const bool moved = moving_;
  has_failed_ = !live_since_;
  // Only the same node can resume the session.
  if (live_since_ && !moved) endpoints_.Prefer(SameNode());
  retry_at_ = NextTry(now, moved);
  live_since_.reset();
  contact_.OnEnd(now);
  if (!end_reason_.ok()) reason = std::exchange(end_reason_, Error());
  not_let_in_ = Error();
  if (reason.code == Error::kUnauthenticated || reason.code == Error::kPermissionDenied ||
      reason.code == Error::kVersionMismatch) {
    // The broker does not change its mind by being asked.
    not_let_in_ = reason;
    retry_at_ = DeadlineAfter(now, backoff_.Longest());
  }
  write_in_flight_ = publishes_in_flight_ = hello_sent_ = goodbye_due_ = false;
  ping_due_ = ack_due_ = moving_ = move_now_ = false;
  ping_at_ = move_at_ = give_up_at_ = renew_at_ = Instant::max();
  fresh_token_.clear();
  if (closing_) {
    phase_ = Phase::kClosed;
    return;
  }
  phase_ = Phase::kWaiting;
  if (reason.code == Error::kStaleIncarnation && connects_ == 0) RaiseIncarnation();
  Change(std::move(reason), effects);
}

// A name may stand for the whole cluster, and so may the address behind it.
Endpoint SessionMachine::SameNode() const {
  Endpoint same{endpoint_.name};
  for (const std::string& address : {node_address_, reached_}) {
    if (!address.empty() && address != same.name) same.shortcuts.push_back(address);
  }
  return same;
}

Instant SessionMachine::NextTry(Instant now, bool moved) {
  if (!live_since_) {
    if (!away_since_) away_since_ = now;
    // No longer than it has been so far: a node that was away for a moment is found in a moment,
    // however long the waits have become.
    return DeadlineAfter(now, backoff_.Next(now - *away_since_));
  }
  // There was a welcome: what had failed before says nothing of the node now.
  away_since_ = now;
  backoff_.Reset();
  if (now - *live_since_ >= kSettledSession) {
    session_backoff_.Reset();
    return moved ? now : DeadlineAfter(now, backoff_.Next());
  }
  // Sessions are not to begin too often; so the time that this one lasted counts as waited.
  const Instant next = std::max(DeadlineAfter(now, backoff_.Next()),
                                DeadlineAfter(*live_since_, session_backoff_.Next()));
  // A worker that is away for a second loses its jobs.
  constexpr Duration kMoveWaitMax = std::chrono::milliseconds(250);
  return moved ? std::min(next, now + kMoveWaitMax) : next;
}

// A process that has had no session yet has just started: the one with a greater incarnation is
// gone, and the clock was set back since.
void SessionMachine::RaiseIncarnation() {
  incarnation_ += raise_us_;
  raise_us_ = std::min(raise_us_ * 60, kLastRaiseUs);
}

void SessionMachine::CheckContact(Instant now, SessionEffects* effects) {
  const std::optional<std::string> topic = contact_.CheckMove(now);
  if (!topic || phase_ != Phase::kLive || OtherNodes().empty()) return;
  contact_.OnMove();
  const bool silent = now >= last_heard_ + (kSilentIntervals - 1) * heartbeat_;
  AbandonNode(silent ? MakeError(ErrorCode::kHeartbeatTimeout)
                     : MakeError(ErrorCode::kOwnerAway,
                                 endpoint_.name + " cannot reach the leader of " + *topic),
              effects);
}

void SessionMachine::AbandonNode(Error reason, SessionEffects* effects) {
  const std::vector<std::string> others = OtherNodes();
  moving_ = !others.empty();
  endpoints_.Prefer(others);
  EndNow(std::move(reason), effects);
}

std::vector<std::string> SessionMachine::OtherNodes() const {
  return endpoints_.OtherThan(SameNode());
}

void SessionMachine::Drain(SessionEffects* effects) {
  if (draining_ || closing_) return;
  draining_ = true;
  Change(Error(), effects);
}

void SessionMachine::Close(Instant now, SessionEffects* effects) {
  if (closing_) return;
  closing_ = true;
  publishes_.CloseAll(&effects->settled);
  subscriptions_.Clear();
  Change(Error(), effects);
  switch (phase_) {
    case Phase::kWaiting:
      phase_ = Phase::kClosed;
      return;
    case Phase::kOpening:
      EndNow(MakeError(ErrorCode::kClientClosed), effects);
      return;
    case Phase::kLive:
      phase_ = Phase::kEnding;
      goodbye_due_ = true;
      give_up_at_ = now + kGoodbyeGrace;
      return;
    case Phase::kEnding:
    case Phase::kClosed:
      return;
  }
}

OutFrame SessionMachine::Hello() {
  hello_sent_ = true;
  v1::ClientFrame frame;
  v1::Hello* hello = frame.mutable_hello();
  hello->set_min_version(kProtocolVersion);
  hello->set_max_version(kProtocolVersion);
  hello->set_client_id(settings_.client_id);
  hello->set_incarnation(incarnation_);
  hello->set_observer(settings_.observer);
  hello->set_library(std::string(kLibrary));
  hello->set_library_version(std::string(kLibraryVersion));
  if (!resume_token_.empty()) {
    hello->set_resume_token(resume_token_);
    hello->set_received_through(frames_received_);
  }
  return Encode(frame);
}

OutFrame SessionMachine::PingFrame() {
  // A Ping acknowledges, too.
  ping_due_ = ack_due_ = false;
  unacknowledged_bytes_ = 0;
  v1::ClientFrame frame;
  frame.mutable_ping()->set_nonce(++ping_nonce_);
  frame.mutable_ping()->set_frames_through(frames_received_);
  const auto clamped = [](uint64_t count) {
    return static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX));
  };
  frame.mutable_ping()->set_queued(clamped(queued_));
  frame.mutable_ping()->set_dropped(clamped(dropped_ - std::exchange(dropped_reported_, dropped_)));
  contact_.AddQuestions(*frame.mutable_ping());
  return Encode(frame);
}

OutFrame SessionMachine::AckFrame() {
  ack_due_ = false;
  unacknowledged_bytes_ = 0;
  v1::ClientFrame frame;
  frame.mutable_ack()->set_frames_through(frames_received_);
  return Encode(frame);
}

OutFrame SessionMachine::AuthFrame() {
  v1::ClientFrame frame;
  frame.mutable_auth()->set_token(std::exchange(fresh_token_, ""));
  return Encode(frame);
}

OutFrame SessionMachine::Goodbye(Instant now) {
  give_up_at_ = now + kGoodbyeGrace;
  v1::ClientFrame frame;
  frame.mutable_goodbye()->set_reason(closing_ ? "closed" : "asked to leave");
  return Encode(frame);
}

void SessionMachine::EndNow(Error reason, SessionEffects* effects) {
  phase_ = Phase::kEnding;
  end_reason_ = std::move(reason);
  // Nothing more is due: the cancelled transport reports OnClosed by itself.
  give_up_at_ = Instant::max();
  effects->cancel = true;
}

void SessionMachine::Change(Error reason, SessionEffects* effects) {
  effects->changes.push_back(StateChange{state(), endpoint_.name, "", false, std::move(reason)});
}

}  // namespace belfry::client
