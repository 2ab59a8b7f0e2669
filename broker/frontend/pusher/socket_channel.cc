// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/socket_channel.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "broker/frontend/pusher/occupancy.h"
#include "broker/frontend/pusher/resume_point.h"

namespace belfry::frontend::pusher {
namespace {

constexpr std::string_view kClientGapEvent = "pusher:client_gap";
// More is sent before the subscription has succeeded, which clients tolerate.
constexpr size_t kHeldBytesMax = 64 << 10;

std::optional<uint64_t> CountOf(const core::Gap& gap, uint64_t count) {
  return gap.count_known ? std::optional(count) : std::nullopt;
}

}  // namespace

Socket::Channel::Channel(Socket& socket, std::string name, ChannelType type, Membership member)
    : socket_(socket), name_(std::move(name)), type_(type), member_(std::move(member)) {
  CountSocket(socket_.caller().broker(), *socket_.app_, name_, 1);
}

Socket::Channel::~Channel() {
  CountSocket(socket_.caller().broker(), *socket_.app_, name_, -1);
  if (roster_ != nullptr) roster_->Leave(*this);
}

// ---- subscribing

void Socket::Channel::Begin(const std::optional<Resume>& resume) {
  const App& app = *socket_.app_;
  core::Broker& broker = socket_.caller().broker();
  const std::string topic = EventTopic();
  const bool reports_occupancy = app.Posts("channel_occupied") || app.Posts("channel_vacated");
  is_first_ = reports_occupancy && type_.kind != ChannelType::Kind::kUser &&
              SocketsOf(broker.node().interest, app, name_) <= 1;
  if (is_first_ && type_.kind != ChannelType::Kind::kPresence) socket_.Hint(kOccupiedTopic, name_);
  resumable_ = socket_.resumes_ && app.resume > Duration(0) &&
               api::CanResume(socket_.caller(), {FilterKind::kLiteral, topic});
  std::optional<core::ReplayStart> start;
  if (resume && resumable_) start = StartAt(resume->position, resume->count, topic);
  if (start) {
    const auto window = std::chrono::duration_cast<std::chrono::microseconds>(app.resume);
    oldest_unix_us_ = broker.WallUnixMicros() - window.count();
    // After a gap, the page needs a position that does not bring the gap again.
    start->checkpoints = true;
    start->wants_caught_up = type_.caches;
  } else {
    start = FirstStart();
    owes_gap_ = resume.has_value();
  }
  SubscribeToEvents(start);
  if (type_.kind == ChannelType::Kind::kPresence) EnterRoster();
  FollowClientEvents();
}

void Socket::Channel::FollowClientEvents() {
  // Without the setting, no socket sends any.
  if (!socket_.app_->client_events || !type_.takes_client_events() || client_events_ != 0) return;
  client_events_ = Subscribe(Topic(Area::kClient), std::nullopt);
  awaits_client_events_ = true;
}

std::optional<core::ReplayStart> Socket::Channel::FirstStart() const {
  if (type_.caches) return core::ReplayStart{.at = At::kLastN, .value = 1, .wants_caught_up = true};
  return resumable_ ? std::optional(core::ReplayStart{.at = At::kNow}) : std::nullopt;
}

uint32_t Socket::Channel::Subscribe(const std::string& topic,
                                    const std::optional<core::ReplayStart>& start) {
  const uint32_t id = ++socket_.last_subscription_;
  socket_.by_subscription_[id] = this;
  socket_.Subscribe(id, {FilterKind::kLiteral, topic}, core::OverflowPolicy::kDropOldest, start);
  return id;
}

void Socket::Channel::SubscribeToEvents(const std::optional<core::ReplayStart>& start) {
  start_ = start ? std::optional(start->at) : std::nullopt;
  if (start_ == At::kLastN) cache_ = Cache::kAwaited;
  awaits_events_ = true;
  events_ = Subscribe(EventTopic(), start);
}

void Socket::Channel::Drop(uint32_t& subscription) {
  if (subscription == 0) return;
  if (subscription == events_ && lane_) socket_.by_lane_.erase(*std::exchange(lane_, {}));
  socket_.by_subscription_.erase(subscription);
  socket_.Unsubscribe(std::exchange(subscription, 0));
}

void Socket::Channel::SkipTo(std::optional<core::ReplayStart> start, core::GapCause cause) {
  SendGap(kGapEvent, cause, std::nullopt);
  if (type_.caches) cache_ = Cache::kStale;
  Resubscribe(std::move(start));
}

void Socket::Channel::Resubscribe(std::optional<core::ReplayStart> start) {
  skipping_ = true;
  socket_.Later([&socket = socket_, id = events_, start = std::move(start)] {
    const auto found = socket.by_subscription_.find(id);
    if (found == socket.by_subscription_.end() || socket.ended()) return;
    Channel& channel = *found->second;
    channel.Drop(channel.events_);
    channel.skipping_ = false;
    channel.oldest_unix_us_ = 0;
    channel.SubscribeToEvents(start);
  });
}

void Socket::Channel::OnSubscribed(const core::SubscribeResult& result) {
  const bool of_events = result.id == events_;
  if (result.error != ErrorCode::kNone) {
    const bool may_begin_anew =
        of_events && start_ == At::kResume && result.error == ErrorCode::kBadPosition;
    return may_begin_anew ? SkipTo(FirstStart(), core::GapCause::kReconnect) : Refuse(result.error);
  }
  (of_events ? awaits_events_ : awaits_client_events_) = false;
  if (of_events) OnEventsInForce(result);
  if (state_ != State::kSubscribing || awaits_events_ || awaits_client_events_) return;
  if (type_.kind != ChannelType::Kind::kPresence) return Succeed();
  // Only now, so that the socket gets what others send when they see it join.
  state_ = State::kJoining;
  socket_.members().Join(Topic(Area::kMembers), member_.user_id, std::move(member_.data));
}

void Socket::Channel::OnEventsInForce(const core::SubscribeResult& result) {
  if (start_) socket_.by_lane_[*(lane_ = result.lane)] = this;
  // Only now: what a page reloads after the gap, and the events from here on, leave nothing out.
  if (std::exchange(owes_gap_, false)) SendGap(kGapEvent, core::GapCause::kReconnect, std::nullopt);
  if (start_ == At::kNow) {
    SendPosition(PositionText(result.as_of));
  } else if (!start_ || start_ == At::kLastN) {
    SendPosition("");
    if (start_ && resumable_) position_of_miss_ = PositionText(result.as_of);
  }
}

void Socket::Channel::Confirm() {
  if (!subscribed()) return;
  socket_.wire_.SendFrame(SystemFrame("pusher_internal:subscription_succeeded", name_,
                                      roster_ == nullptr ? "{}" : roster_->Json()));
}

void Socket::Channel::Succeed() {
  state_ = State::kSubscribed;
  socket_.subscribed_at_ = socket_.caller().broker().now();
  Confirm();
  SendHeld();
  SendCacheMiss();
}

void Socket::Channel::Send(std::string_view frame) {
  if (subscribed()) return socket_.wire_.SendFrame(frame);
  held_ += frame;
  if (held_.size() > kHeldBytesMax) SendHeld();
}

void Socket::Channel::SendHeld() {
  if (!held_.empty()) socket_.wire_.SendFrame(std::exchange(held_, {}));
}

void Socket::Channel::Refuse(ErrorCode error) {
  if (refused()) return;
  // Clients subscribe again only after a reconnect.
  if (subscribed() || IsRetryable(error)) {
    return CloseWith(socket_.wire_, Code::kOverCapacity, ErrorCodeName(error));
  }
  state_ = State::kRefused;
  socket_.RefuseSubscription(name_, 400,
                             fmt::format("{}: {}", ErrorCodeName(error), ErrorCodeText(error)));
  socket_.Later([&socket = socket_, name = name_] {
    const auto found = socket.channels_.find(name);
    if (found != socket.channels_.end() && found->second->refused()) socket.Leave(name);
  });
}

void Socket::Channel::Unsubscribe() {
  if (!socket_.ended()) {
    Drop(events_);
    Drop(client_events_);
  }
  if (state_ == State::kSubscribing || member_.user_id.empty()) return;
  socket_.members().Leave(Topic(Area::kMembers), member_.user_id);
}

// ---- presence

void Socket::Channel::EnterRoster() {
  roster_ = Roster::Of(socket_.hall_.rosters, socket_.caller().broker(), Topic(Area::kMembers));
  roster_->Enter(*this);
}

void Socket::Channel::OnJoined(const std::string& user_id, const core::PublishOutcome& outcome) {
  constexpr Duration kPatience = std::chrono::seconds(15);
  if (state_ != State::kJoining || user_id != member_.user_id) return;
  if (!outcome.ok()) return Refuse(outcome.error);
  joined_ = outcome.position;
  // Only now, because the hint of a presence channel promises a member.
  if (std::exchange(is_first_, false)) {
    socket_.Later([&socket = socket_, name = name_] { socket.Hint(kOccupiedTopic, name); });
  }
  // The roster never has the member if the topic's log is lost meanwhile.
  patience_ = std::make_unique<reactor::Timer>(socket_.wire_.connection().reactor(), [this] {
    CloseWith(socket_.wire_, Code::kReconnect, "the channel's members are unavailable");
  });
  patience_->StartOnce(kPatience);
  OnRosterChanged();
}

void Socket::Channel::OnMemberFrame(std::string_view frame) {
  if (subscribed()) socket_.wire_.SendFrame(frame);
}

void Socket::Channel::OnRosterChanged() {
  const auto is_member = [this] {
    return roster_->IsHolder(member_.user_id, socket_.members().holder());
  };
  if (subscribed() && !is_member()) {
    return CloseWith(socket_.wire_, Code::kReconnect, "the socket's member was removed");
  }
  // A roster that reads values skips a join that another socket of the user has superseded.
  if (state_ != State::kJoining || !joined_ || !roster_->Has(*joined_) || !is_member()) return;
  patience_.reset();
  // The member lists of all channels together can exceed what a socket may leave unread.
  if (socket_.wire_.writable()) Succeed();
}

// ---- events

void Socket::Channel::OnEvent(const Event& event, const core::Position& position) {
  if (skipping_) return;
  if (event.time_unix_us < oldest_unix_us_) {
    const core::ReplayStart recent = {.at = At::kTime,
                                      .value = static_cast<uint64_t>(oldest_unix_us_),
                                      .wants_caught_up = type_.caches};
    return SkipTo(recent, core::GapCause::kRetention);
  }
  // Later events may have older times, by the clock of another node.
  oldest_unix_us_ = 0;
  // The cached event is the channel's state, which its sender needs too.
  const bool is_cached = std::exchange(cache_, Cache::kSettled) == Cache::kAwaited;
  const core::Position next = {position.epoch, position.offset + 1};
  const bool is_sent = is_cached || !socket_.IsOwnId(event.except);
  // If a resume ends with this event, the channel fetches it after all.
  if (!is_sent && type_.caches) cache_ = Cache::kStale;
  const bool is_counted = is_sent && event.kind == Event::Kind::kCounted;
  if (is_counted) SendPosition(position);
  if (is_sent && event.bytes) {
    if (subscribed() || event.unescaped) {
      SendHeld();
      socket_.wire_.SendFrame(event.bytes, event.unescaped);
    } else {
      Send(event.bytes->view());
    }
  }
  if (is_counted) client_position_ = next;
  SendPosition(next);
}

void Socket::Channel::OnAttached(const core::TopicAttached& attached) {
  if (skipping_) return;
  if (attached.next.epoch != 0) SendPosition(attached.next);
  if (attached.checkpoint != nullptr && client_position_.epoch == 0) {
    SendPosition(PositionText(attached.checkpoint->as_of));
  }
  if (attached.caught_up && cache_ == Cache::kStale) return Resubscribe(FirstStart());
  if (!attached.caught_up || cache_ != Cache::kAwaited) return;
  // The topic has no log yet.
  if (client_position_.epoch == 0) SendPosition(position_of_miss_);
  cache_ = Cache::kMissed;
  SendCacheMiss();
}

void Socket::Channel::SendCacheMiss() {
  if (cache_ != Cache::kMissed || !subscribed()) return;
  cache_ = Cache::kSettled;
  socket_.wire_.SendFrame(SystemFrame("pusher:cache_miss", name_, "{}"));
  if (socket_.app_->Posts("cache_miss"))
    socket_.Later([&socket = socket_, name = name_] { socket.Hint(kCacheMissTopic, name); });
}

void Socket::Channel::OnGap(const core::Gap& gap) {
  // A cache channel promises only the last event that is still there.
  if (skipping_ || cache_ == Cache::kAwaited) return;
  if (type_.caches) cache_ = Cache::kStale;
  SendGap(kGapEvent, gap.cause, CountOf(gap, gap.count));
}

void Socket::Channel::OnLiveGap(const core::Gap& gap) {
  const auto tell = [&](std::string_view event, const std::string& topic) {
    if (gap.topics.empty()) return SendGap(event, gap.cause, std::nullopt);
    for (const core::TopicGap& lost : gap.topics) {
      if (lost.topic == topic) SendGap(event, gap.cause, CountOf(gap, lost.count));
    }
  };
  if (!start_ && !awaits_events_) tell(kGapEvent, EventTopic());
  if (client_events_ == 0 || awaits_client_events_ || gap.from_upstream) return;
  tell(kClientGapEvent, Topic(Area::kClient));
}

void Socket::Channel::SendGap(std::string_view event, core::GapCause cause,
                              std::optional<uint64_t> count) {
  Send(GapFrame(event, name_, api::NameOf(cause), count ? std::to_string(*count) : "null"));
}

void Socket::Channel::SendPosition(std::string_view position) {
  client_position_ = {};
  if (!socket_.resumes_) return;
  const std::string json = position.empty() || !resumable_ ? "null" : Quote(position);
  Send(SystemFrame("pusher:position", name_, fmt::format(R"({{"position":{}}})", json)));
}

void Socket::Channel::SendPosition(const core::Position& next) {
  if (!resumable_ || client_position_ == next) return;
  SendPosition(PositionText(next));
  client_position_ = next;
}

}  // namespace belfry::frontend::pusher
