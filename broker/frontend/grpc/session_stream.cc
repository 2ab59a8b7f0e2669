// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/session_stream.h"

#include <fmt/format.h>

#include "broker/api/login_attempt.h"
#include "broker/api/trace_log.h"
#include "broker/core/session/standbys.h"
#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/deliver_writer.h"
#include "broker/frontend/grpc/entry_limits.h"
#include "broker/frontend/grpc/go_away.h"
#include "broker/frontend/grpc/login_gate.h"
#include "broker/frontend/grpc/publish_decoder.h"
#include "broker/frontend/grpc/resume_token.h"
#include "common/duration.h"
#include "common/random_id.h"
#include "common/topic/topic.h"
#include "net/rpc/relayed_call.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

constexpr uint32_t kVersion = 1;
constexpr size_t kClientIdBytesMax = 128;
constexpr size_t kResumeTokenBytes = 16;
constexpr int kPingTopicsMax = 1000;

Status ProtocolError(std::string_view text) {
  return InvalidArgument(fmt::format("{}: {}", ErrorCodeName(ErrorCode::kProtocolError), text));
}

}  // namespace

SessionStream::SessionStream(const ServiceContext& context, rpc::Call& call)
    : context_(context),
      call_(call),
      broker_(&context.broker(call.reactor())),
      began_(call.reactor().now()) {
  caller_.emplace(context.shared, *broker_, call.peer(), call.peer().login);
  hello_timer_.emplace(call.reactor(), [this] { Close(ErrorCode::kHelloTimeout); });
  hello_timer_->StartOnce(context.hello_timeout);
}

SessionStream::~SessionStream() {
  if (in_intake_) broker_->LeaveIntake(*this);
}

void SessionStream::OnMessage(std::string_view message) {
  if (relay_ != nullptr) return relay_->OnMessage(message);
  if (ended_) return;
  received_bytes_ += message.size();
  if (session_ != nullptr) session_->Heard(broker_->now());
  std::string_view batch;
  if (session_ != nullptr && FindPublishBatch(message, &batch)) {
    OnPublish(batch);
  } else if (CountEntries(message) > kFrameEntriesMax) {
    End(ProtocolError(fmt::format("a frame holds at most {} entries", kFrameEntriesMax)));
  } else {
    v1::ClientFrame frame;
    if (const Status status = rpc::ParseMessage(message, frame); !status.ok()) {
      End(status);
      return;
    }
    OnFrame(frame);
  }
  UpdateReading();
}

void SessionStream::OnFrame(const v1::ClientFrame& frame) {
  if (session_ == nullptr) {
    if (frame.has_hello()) {
      OnHello(frame.hello());
    } else {
      End(ProtocolError("the first frame must be a Hello"));
    }
    return;
  }
  switch (frame.frame_case()) {
    case v1::ClientFrame::kHello:
      End(ProtocolError("a second Hello on one stream; open a new stream instead"));
      return;
    case v1::ClientFrame::kSubscribe:
      OnSubscribe(frame.subscribe());
      return;
    case v1::ClientFrame::kUnsubscribe:
      for (const uint32_t id : frame.unsubscribe().ids()) session_->Unsubscribe(id);
      return;
    case v1::ClientFrame::kPing:
      OnPing(frame.ping());
      return;
    case v1::ClientFrame::kAck:
      OnAcknowledged(frame.ack().frames_through());
      return;
    case v1::ClientFrame::kAuth:
      OnAuth(frame.auth());
      return;
    case v1::ClientFrame::kGoodbye:
      session_->NoteLeaving(broker_->leaving() == ErrorCode::kNone
                                ? "the application closed the client"
                                : "its node was drained or stopped");
      session_.reset();
      End(Status());
      return;
    case v1::ClientFrame::kPublish:
      // It came with something else in the same frame, so the shortcut did not take it.
      End(ProtocolError("a publish frame must contain nothing but the publish"));
      return;
    case v1::ClientFrame::FRAME_NOT_SET:
      // Of a newer release.
      return;
  }
}

void SessionStream::OnPing(const v1::Ping& ping) {
  if (!OnAcknowledged(ping.frames_through())) return;
  if (ping.has_queued()) session_->OnClientReport(ping.queued(), ping.dropped());
  v1::ServerFrame answer = HeartbeatFrame();
  v1::Heartbeat& heartbeat = *answer.mutable_heartbeat();
  heartbeat.set_nonce(ping.nonce());
  const core::ReplayCatalog* const catalog = broker_->node().replay;
  for (int i = 0; catalog != nullptr && i < ping.topics_size(); ++i) {
    const bool reaches = i < kPingTopicsMax && ping.topics(i).size() <= kTopicBytesMax &&
                         catalog->Reaches(ping.topics(i));
    if (!reaches) heartbeat.add_unreachable(static_cast<uint32_t>(i));
  }
  Send(answer);
  session_->Sent(broker_->now());
}

v1::ServerFrame SessionStream::HeartbeatFrame() {
  v1::ServerFrame frame;
  frame.mutable_heartbeat()->set_partitioned(broker_->node().partitioned);
  TellEndpoints(*frame.mutable_heartbeat());
  return frame;
}

bool SessionStream::OnAcknowledged(uint64_t frames_through) {
  const bool possible = session_->Acknowledge(frames_through);
  if (!possible) End(ProtocolError("the client acknowledges frames that were not sent"));
  return possible;
}

Status SessionStream::CheckHello(const v1::Hello& hello) const {
  if (hello.min_version() > kVersion || hello.max_version() < kVersion) {
    return FailedPrecondition(
        fmt::format("{}: this broker speaks version {}, the client {} to {}; upgrade the older one",
                    ErrorCodeName(ErrorCode::kVersionMismatch), kVersion, hello.min_version(),
                    hello.max_version()));
  }
  const std::string& client_id = hello.client_id();
  if (client_id.empty() || client_id.size() > kClientIdBytesMax || !IsPlainText(client_id)) {
    return ProtocolError("Hello.client_id must be 1 to 128 bytes without control characters");
  }
  const size_t token_size = hello.resume_token().size();
  if (token_size != 0 && token_size != kResumeTokenBytes) {
    return ProtocolError("Hello.resume_token must be the 16-byte token from a Welcome, or empty");
  }
  return Status();
}

// Only shown, so that no client is refused for it.
std::string SessionStream::LibraryOf(const v1::Hello& hello) {
  std::string library = hello.library();
  if (!hello.library_version().empty()) library += " " + hello.library_version();
  return library.size() <= kClientIdBytesMax && IsPlainText(library) ? library : "";
}

void SessionStream::OnHello(const v1::Hello& hello) {
  hello_timer_.reset();
  client_id_ = hello.client_id();
  if (const Status status = CheckHello(hello); !status.ok()) return End(status);
  if (const Status status = LogIn(hello.token()); !status.ok()) return End(status);
  BeginSession(hello);
}

// Empty: what the call began with holds.
Status SessionStream::LogIn(const std::string& token) {
  // Without users nobody has to show who it is, and a certificate does all the same.
  if (!token.empty() && context_.shared.authenticator.users().Get()->any()) {
    // Tokens are checked at once.
    const api::LoginAttempt attempt(context_.shared, *broker_, {caller_->address(), ""},
                                    auth::Credentials{.token = token});
    const api::LoginAttempt::Result& result = *attempt.result();
    if (!result.ok()) return RefusedLogin(result.status());
    // A session is that of the user who began it.
    if (session_ != nullptr && (*result)->Current()->user() != caller_->user()) {
      return ToStatus(ErrorCode::kUnauthenticated);
    }
    caller_->Become(*result);
    call_.Identify(caller_->user(), *result);
  }
  return caller_->login()->Current()->nobody() ? ToStatus(ErrorCode::kUnauthenticated) : Status();
}

void SessionStream::OnAuth(const v1::Auth& auth) {
  if (!LogIn(auth.token()).ok()) return SendNotice(ErrorCode::kUnauthenticated, 0);
  session_->set_login(caller_->login());
  v1::ServerFrame answer = HeartbeatFrame();
  answer.mutable_heartbeat()->set_login_ends_ms(LoginEndsMs());
  Send(answer);
}

uint64_t SessionStream::LoginEndsMs() const {
  const auto& login = call_.peer().login;
  if (login == nullptr || login->identity().expires_unix_us == 0) return 0;
  const int64_t left_us = login->identity().expires_unix_us - broker_->WallUnixMicros();
  return static_cast<uint64_t>(std::max<int64_t>(left_us / 1000, 1));
}

void SessionStream::BeginSession(const v1::Hello& hello) {
  bool moving = false;
  session_ = Resume(hello, &moving);
  if (moving) return;
  const bool resumed = session_ != nullptr;
  if (!resumed && context_.shared.closed == ErrorCode::kNodeDrained &&
      !broker_->standbys().Has(ClientOf(hello))) {
    Send(GoAwayFrame(context_, call_.peer(), ErrorCode::kNodeDrained, 0, RandomId()));
    return End(ToStatus(ErrorCode::kNodeDrained));
  }
  if (!resumed) {
    core::SessionOptions options;
    options.client_id = hello.client_id();
    options.library = LibraryOf(hello);
    options.incarnation = hello.incarnation();
    options.resume_token =
        WithHomeRegion(NewResumeToken(), hello.resume_token(), context_.endpoints.Get()->region);
    options.reconnected = !hello.resume_token().empty();
    options.cuts_through = true;
    options.observes = hello.observer();
    options.last_token = hello.resume_token();
    options.last_frames = hello.received_through();
    options.heartbeat = context_.heartbeat;
    ErrorCode refused = ErrorCode::kNone;
    session_ = caller_->Open(*this, std::move(options), &refused);
    if (session_ == nullptr) return Close(refused);
  } else {
    // It would lose what waits for it.
    caller_->RegainPlace();
  }
  SendWelcome(resumed);
  if (resumed) {
    session_->set_address(call_.peer().address);
    session_->set_login(caller_->login());
    session_->Attach(*this, hello.received_through(), broker_->now());
  }
  if (broker_->leaving() != ErrorCode::kNone) broker_->AskToLeave(*session_);
  LogDebug(resumed ? "session resumed" : "session opened", "");
  home_ = HomeRegion::Of(session_->options().resume_token);
  if (!home_) return;
  home_timer_.emplace(call_.reactor(), [this] { CheckHome(); });
  home_timer_->StartOnce(HomeRegion::kCheckEvery);
}

void SessionStream::CheckHome() {
  if (ended_ || session_ == nullptr) return;
  const std::vector<std::string> nodes = home_->Check(*context_.endpoints.Get());
  const auto frame = GoHomeFrame(nodes, call_.peer(), session_->id());
  frame ? Send(*frame) : home_timer_->StartOnce(HomeRegion::kCheckEvery);
}

core::SessionDirectory::Client SessionStream::ClientOf(const v1::Hello& hello) const {
  return {call_.peer().principal, hello.client_id(), hello.incarnation(), hello.resume_token()};
}

std::unique_ptr<core::Session> SessionStream::Resume(const v1::Hello& hello, bool* moving) {
  if (hello.resume_token().empty()) return nullptr;
  const core::SessionDirectory::Client client = ClientOf(hello);
  const core::Node& node = broker_->node();
  const auto place = node.sessions.FindToResume(client);
  if (!place && node.moves.standbys == 0) return nullptr;
  const core::DestinationId reactor =
      place ? place->reactor : core::Standbys::ReactorOf(node, hello.resume_token(), false);
  *moving = reactor != broker_->self() || (!place && AwaitStandby(hello, client));
  if (reactor != broker_->self()) MoveTo(reactor, hello);
  return place && !*moving ? broker_->Claim(place->session, hello.received_through()) : nullptr;
}

void SessionStream::MoveTo(core::DestinationId reactor, const v1::Hello& hello) {
  reactor::Reactor& target = *context_.shared.reactors[reactor];
  if (call_.MoveTo(target)) {
    moving_hello_ = hello;
    return;
  }
  ended_ = true;
  relay_ = rpc::RelayCall(call_, target, [&context = context_, hello](rpc::Call& relayed) {
    auto stream = std::make_unique<SessionStream>(context, relayed);
    stream->hello_timer_.reset();
    stream->client_id_ = hello.client_id();
    stream->BeginSession(hello);
    stream->UpdateReading();
    return stream;
  });
}

bool SessionStream::AwaitStandby(const v1::Hello& hello,
                                 const core::SessionDirectory::Client& client) {
  const auto on_release = std::make_shared<std::function<void()>>([this, hello] {
    on_release_.reset();
    if (ended_) return;
    BeginSession(hello);
    UpdateReading();
  });
  if (!broker_->standbys().Await(client, on_release)) return false;
  on_release_ = on_release;
  return true;
}

void SessionStream::OnMoved() {
  broker_ = &context_.broker(call_.reactor());
  caller_.emplace(context_.shared, *broker_, call_.peer(), call_.peer().login);
  const v1::Hello hello = *std::exchange(moving_hello_, std::nullopt);
  // It broke on the way: its session had better wait for the next.
  if (!call_.writable()) return;
  // Meanwhile the session may have gone; then this is an ordinary reconnect.
  BeginSession(hello);
  UpdateReading();
}

void SessionStream::SendWelcome(bool resumed) {
  v1::ServerFrame answer;
  v1::Welcome& welcome = *answer.mutable_welcome();
  welcome.set_version(kVersion);
  welcome.set_node_id(context_.node_id);
  welcome.set_cluster_id(context_.cluster_id);
  welcome.set_resume_token(session_->options().resume_token);
  welcome.set_resumed(resumed);
  welcome.set_partitioned(broker_->node().partitioned);
  welcome.set_publishes_through(session_->publishes_through());
  welcome.set_heartbeat_ms(static_cast<uint32_t>(ToMilliseconds(context_.heartbeat)));
  const core::BrokerLimits& limits = broker_->limits();
  welcome.set_grace_ms(static_cast<uint32_t>(ToMilliseconds(limits.grace)));
  welcome.set_login_ends_ms(LoginEndsMs());
  welcome.set_idempotency_keys(true);
  welcome.set_observer(session_->options().observes);
  welcome.set_user(session_->options().principal);
  welcome.mutable_limits()->set_payload_bytes(limits.payload_bytes_max);
  welcome.mutable_limits()->set_topic_bytes(static_cast<uint32_t>(limits.topic_bytes_max));
  welcome.mutable_limits()->set_subscriptions(static_cast<uint32_t>(limits.subscriptions_max));
  welcome.mutable_limits()->set_frame_bytes(context_.frame_bytes_max);
  TellEndpoints(welcome);
  google::protobuf::RepeatedPtrField<std::string> own;
  const auto nodes = context_.endpoints.Get();
  if (!nodes->others.empty() && !nodes->own.empty()) AddReachable(nodes->own, call_.peer(), &own);
  if (!own.empty()) welcome.set_endpoint(own[0]);
  Send(answer);
}

template <class Frame>
void SessionStream::TellEndpoints(Frame& frame) {
  const uint64_t version = context_.endpoints.version();
  if (std::exchange(endpoints_told_, version) == version) return;
  const auto list = context_.endpoints.Get();
  // To a node that is alone the client has found its way, perhaps through a proxy.
  if (list->others.empty()) return;
  auto* const out = frame.mutable_endpoints();
  if (!list->own.empty()) AddReachable(list->own, call_.peer(), out);
  for (const std::string& endpoint : list->others) AddReachable(endpoint, call_.peer(), out);
  for (const std::string& endpoint : list->fallbacks) {
    AddReachable(endpoint, call_.peer(), frame.mutable_fallbacks());
  }
}

void SessionStream::OnEndpointsChanged() {
  // A stream that is full learns of the change with its next heartbeat.
  if (!writable()) return;
  const v1::ServerFrame frame = HeartbeatFrame();
  if (!frame.heartbeat().endpoints().empty()) Send(frame);
}

void SessionStream::OnSubscribe(const v1::SubscribeBatch& batch) {
  for (const v1::Subscribe& subscribe : batch.subscriptions()) {
    const FilterView filter = FromProto(subscribe.filter());
    const core::OverflowPolicy overflow = FromProto(subscribe.overflow());
    if (!subscribe.has_start() && subscribe.keys().empty()) {
      session_->Subscribe(subscribe.id(), filter, overflow);
    } else if (auto start = FromProto(subscribe.start(), *broker_)) {
      session_->SubscribeReplay(
          subscribe.id(), filter, overflow, *std::move(start),
          {.more = {subscribe.keys().begin(), subscribe.keys().end()},
           .fewer = {subscribe.without_keys().begin(), subscribe.without_keys().end()}});
    } else {
      session_->Refuse(subscribe.id(), ErrorCode::kBadStart, FromProto(subscribe.filter()));
    }
  }
}

void SessionStream::OnPublish(std::string_view batch) {
  if (caller_->token_ended()) return Close(ErrorCode::kLoginEnded);
  const ParsedPublishes* const parsed =
      ParsePublishes(batch, kPublishBatchFields, kFrameEntriesMax);
  if (parsed == nullptr) {
    End(ProtocolError("a PublishBatch is malformed"));
    return;
  }
  if (parsed->count > kFrameEntriesMax) {
    End(ProtocolError(fmt::format("a PublishBatch holds at most {} messages", kFrameEntriesMax)));
    return;
  }
  if (parsed->producer_id.size() != kProducerIdBytes || parsed->first_sequence == 0) {
    End(ProtocolError("a PublishBatch needs a producer_id of 16 bytes and sequences from 1"));
    return;
  }
  if (parsed->first_sequence > UINT64_MAX - parsed->count) {
    End(ProtocolError("the sequences of a PublishBatch exceed 2^64"));
    return;
  }
  if (!session_->TakeProducer(parsed->producer_id)) {
    End(ProtocolError("a session must keep the same producer_id"));
    return;
  }
  if (!in_intake_) {
    in_intake_ = true;
    broker_->JoinIntake(*this);
  }
  uint64_t sequence = parsed->first_sequence;
  for (const wire::PublishView& publish : parsed->messages) {
    const core::PublishOutcome outcome = session_->Publish(publish, sequence);
    if (outcome.error == ErrorCode::kPermissionDenied) denied_topics_[sequence] = publish.topic;
    ++sequence;
    if (!publish.headers.empty())
      api::LogTrace(context_.shared, publish, session_->client_id(), outcome);
  }
  session_->EndPublishBatch(std::min(parsed->abandoned_through, parsed->first_sequence - 1));
}

void SessionStream::OnHalfClose() {
  if (relay_ != nullptr) return relay_->OnHalfClose();
  if (ended_) return;
  if (session_ != nullptr) session_->Flush(broker_->now());
  session_.reset();
  End(Status());
}

void SessionStream::OnWritable() {
  if (relay_ != nullptr) return relay_->OnWritable();
  if (session_ != nullptr) session_->Touch();
  UpdateReading();
}

void SessionStream::OnClosed(const Status& how) {
  if (relay_ != nullptr) return relay_->OnClosed(how);
  if (!ended_ && session_ != nullptr && MessageOf(how) == rpc::kEvicted) {
    Close(ErrorCode::kNodeMemory);
  }
  const bool may_return = session_ != nullptr && !session_->retired();
  LogDebug(may_return ? "session parked" : "session closed", MessageOf(how));
  if (may_return) {
    context_.session_breaks.OnBreak(client_id_, call_.reactor().now() - began_, received_bytes_);
  }
  ended_ = true;
  hello_timer_.reset();
  moving_hello_.reset();
  // It broke, or was over before: Park knows.
  if (session_ != nullptr) broker_->Park(std::move(session_));
}

void SessionStream::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  v1::ServerFrame frame;
  auto* out = frame.mutable_subscribed();
  for (const core::SubscribeResult& result : results) ToProto(result, out->add_results());
  Send(frame);
}

void SessionStream::SendPublishResults(const core::PublishResults& results) {
  if (results.outcomes.empty() && !ended_) {
    return WriteOkThroughFrame(call_, session_->producer_id(), results.ok_through);
  }
  v1::ServerFrame frame;
  auto* out = frame.mutable_published();
  out->set_producer_id(session_->producer_id());
  out->set_ok_through(results.ok_through);
  for (const core::PublishOutcome& outcome : results.outcomes) {
    v1::PublishOutcome& one = *out->add_outcomes();
    ToProto(outcome, &one);
    if (outcome.error != ErrorCode::kPermissionDenied) continue;
    const auto topic = denied_topics_.find(outcome.sequence);
    if (topic == denied_topics_.end()) continue;
    one.mutable_error()->set_text(
        rights::DeniedText(call_.peer().principal, Right::kPublish, topic->second));
    denied_topics_.erase(topic);
  }
  Send(frame);
}

void SessionStream::SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) {
  if (home_ && lane < core::kLiveLanes) home_->OnLiveMessage();
  WriteDeliverFrame(call_, lane, parcels);
}

void SessionStream::SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) {
  WriteDeliverFrame(call_, lane, chunk);
}

void SessionStream::SendAttached(uint32_t lane, const core::TopicAttached& attached) {
  v1::ServerFrame frame;
  ToProto(lane, attached, frame.mutable_attached());
  Send(frame);
}

void SessionStream::SendGap(uint32_t lane, const core::Gap& gap) {
  v1::ServerFrame frame;
  ToProto(lane, gap, frame.mutable_gap());
  if (gap.of_replicated_topics) {
    if (const auto ids = session_->ReplicatedSubscriptions(lane)) {
      frame.mutable_gap()->mutable_subscriptions()->Assign(ids->begin(), ids->end());
    }
  }
  Send(frame);
}

void SessionStream::SendHeartbeat() { Send(HeartbeatFrame()); }

void SessionStream::SendGoAway(ErrorCode reason, uint32_t after_ms) {
  Send(GoAwayFrame(context_, call_.peer(), reason, after_ms, session_->id()));
}

void SessionStream::SendAwayTo(ErrorCode reason, const std::string& address) {
  Send(GoAwayFrame(context_, call_.peer(), reason, 0, session_->id(), address));
}

void SessionStream::SendNotice(ErrorCode code, uint32_t lane) {
  v1::ServerFrame frame;
  ToProto(code, frame.mutable_notice()->mutable_error());
  frame.mutable_notice()->set_lane(lane);
  Send(frame);
}

std::unique_ptr<core::Session> SessionStream::Yield() {
  std::unique_ptr<core::Session> session = std::move(session_);
  End(ToStatus(ErrorCode::kSessionMoved));
  return session;
}

void SessionStream::Close(ErrorCode reason) {
  caller_->Cut(client_id_, reason);
  // A client that has fallen silent may be there again soon, and one whose token has ended with
  // another.
  if (reason == ErrorCode::kHeartbeatTimeout || reason == ErrorCode::kLoginEnded) {
    broker_->Park(std::move(session_));
  }
  End(ToStatus(reason));
}

void SessionStream::LogDebug(std::string_view what, std::string_view reason) const {
  if (!context_.shared.log.Shows(observability::LogLevel::kDebug)) return;
  context_.shared.log.Debug(what, {{"client_id", client_id_},
                                   {"principal", call_.peer().principal},
                                   {"address", call_.peer().address},
                                   {"reason", reason}});
}

void SessionStream::OnIntake(bool open) {
  intake_open_ = open;
  UpdateReading();
}

void SessionStream::Send(const v1::ServerFrame& frame) {
  if (!ended_) rpc::WriteMessage(call_, frame);
}

void SessionStream::End(const Status& status) {
  if (ended_) return;
  ended_ = true;
  hello_timer_.reset();
  // Its stream may take long to close if the peer does not read; the session does not wait for
  // that.
  if (session_ != nullptr) {
    session_->NoteLeaving(MessageOf(status));
    session_->Retire();
  }
  caller_->LeavePlace();
  call_.Finish(status);
}

void SessionStream::UpdateReading() {
  if (ended_ || moving_hello_) return;
  const bool reading =
      intake_open_ && call_.writable() && on_release_ == nullptr && (session_ == nullptr || !session_->backlogged());
  if (reading == reading_) return;
  reading_ = reading;
  if (session_ != nullptr) session_->set_listening(reading);
  if (reading) {
    call_.ResumeReading();
  } else {
    call_.PauseReading();
  }
}

}  // namespace belfry::frontend::grpc
