// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/socket.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/api/batch.h"
#include "broker/config/value_text.h"
#include "broker/frontend/pusher/occupancy.h"
#include "broker/frontend/pusher/socket_channel.h"
#include "common/client_names.h"
#include "common/random_id.h"
#include "common/wire/header_block.h"

namespace belfry::frontend::pusher {
namespace {

using Kind = ChannelType::Kind;

// Of a held value.
constexpr size_t kMemberBytesMax = 16 << 10;

std::string NewSocketId() {
  const uint64_t random = RandomId();
  return fmt::format("{}.{}", random >> 32, random & UINT32_MAX);
}

// Unlike other events, its data is an object.
void SendErrorTo(belfry::http::WebSocket& wire, std::string_view code, std::string_view why) {
  wire.SendText(fmt::format(R"({{"event":"pusher:error","data":{{"message":{},"code":{}}}}})",
                            Quote(why), code));
}

reactor::TokenBucket SubscribesOf(const App& app) {
  return {static_cast<double>(app.subscribes_per_second), 2 * static_cast<double>(app.channels)};
}

reactor::TokenBucket ClientEventsOf(const App& app) {
  const auto rate = static_cast<double>(app.client_events_per_second);
  return {rate, rate};
}

}  // namespace

void CloseWith(belfry::http::WebSocket& wire, Code code, std::string_view why) {
  const auto number = static_cast<uint16_t>(code);
  // Before the handshake is over, pusher-js takes the code from this event.
  if (code < Code::kReconnect) SendErrorTo(wire, std::to_string(number), why);
  wire.Close(number, why);
}

Socket::Socket(ReactorSockets& hall, belfry::http::WebSocket& wire, std::shared_ptr<const App> app,
               const rpc::PeerInfo& peer, std::string counted_host)
    : SocketCaller{{hall.context, hall.context.broker(wire.connection().reactor()), peer,
                    app->login}},
      Subscriber(own_caller),
      hall_(hall),
      wire_(wire),
      app_(std::move(app)),
      counted_host_(std::move(counted_host)),
      id_(NewSocketId()),
      subscribes_(SubscribesOf(*app_)),
      client_events_(ClientEventsOf(*app_)) {
  hall_.sockets.insert(this);
  ++app_->state->sockets;
  CountSocket(caller().broker(), *app_, "", 1);
}

Socket::~Socket() {
  hall_.sockets.erase(this);
  --app_->state->sockets;
  CountSocket(caller().broker(), *app_, "", -1);
  if (!counted_host_.empty()) app_->state->addresses.Leave(counted_host_);
}

void Socket::Begin(std::string library) {
  const ErrorCode refused =
      Open(std::string(kSocketNamePrefix) + id_, Duration(0), std::move(library));
  if (refused != ErrorCode::kNone) {
    ++app_->state->refused;
    return CloseWith(wire_, Code::kOverCapacity, ErrorCodeName(refused));
  }
  wire_.SendFrame(SystemFrame(
      "pusher:connection_established", "",
      fmt::format(R"({{"socket_id":"{}","activity_timeout":{}}})", id_, kActivityTimeout.count())));
}

void Socket::Follow(const Apps& apps) {
  const std::shared_ptr<const App> now = apps.Find(&App::key, app_->key);
  if (now == nullptr || now->state != app_->state) {
    return CloseWith(wire_, Code::kUnknownApp, "the app key was removed");
  }
  app_ = now;
  subscribes_ = SubscribesOf(*app_);
  client_events_ = ClientEventsOf(*app_);
  wire_.SetLimits(LimitsOf(*app_, may_resume_));
  if (ended()) return;
  for (const auto& [name, channel] : channels_) channel->FollowClientEvents();
}

void Socket::OnLeave() { CloseWith(wire_, Code::kReconnect, "this node is draining"); }

void Socket::OnClosed(ErrorCode reason) {
  const bool moves = reason == ErrorCode::kShuttingDown || reason == ErrorCode::kNodeDrained;
  const Code code = moves                          ? Code::kReconnect
                    : reason == ErrorCode::kKicked ? Code::kUnauthorized
                                                   : Code::kOverCapacity;
  CloseWith(wire_, code, ErrorCodeName(reason));
}

bool Socket::NeedsOtherNode() const {
  return Subscriber::NeedsOtherNode() || std::ranges::any_of(channels_, [this](const auto& one) {
           return !one.second->user_id().empty() &&
                  OthersMayReach(
                      {FilterKind::kLiteral, TopicOf(app_->id, Area::kMembers, one.first)});
         });
}

// ---- requests

void Socket::OnText(std::string_view text) {
  const Fields frame = Fields::Parse(text);
  const std::string event = frame.Text("event");
  if (text.size() > app_->message_bytes && event != "pusher:resume") {
    return wire_.Close(static_cast<uint16_t>(Code::kTooLarge), "see pusher.message_bytes");
  }
  if (event == "pusher:subscribe" || event == "pusher:resume") EndResuming();
  if (event.starts_with(kClientEventPrefix)) return OnClientEvent(event, frame);
  if (event == "pusher:ping") return wire_.SendFrame(SystemFrame("pusher:pong", "", "{}"));
  if (event == "pusher:pong") return;
  // An object, or a string that holds one.
  const std::string data = frame.Text("data");
  const Fields request = Fields::Parse(data);
  if (event == "pusher:subscribe") return Submit({request.Text("channel"), data});
  if (event == "pusher:signin") return Submit({std::nullopt, data});
  if (event == "pusher:unsubscribe") {
    const std::string name = request.Text("channel");
    std::erase_if(delayed_, [&name](const Delayed& one) { return one.channel == name; });
    return Leave(name);
  }
  if (event == "pusher:resume") return OnResume(request);
  SendError(0, event.empty() ? "a message must be a JSON object with the field \"event\""
                             : "this event is not supported; client events start with \"client-\"");
}

void Socket::OnSubscribe(const Fields& request) {
  const std::string name = request.Text("channel");
  const std::optional<ChannelType> type = ChannelType::Of(name);
  core::Broker& broker = caller().broker();
  if (!type) return RefuseSubscription(name, 400, kChannelNameRule);
  const auto known = channels_.find(name);
  if (known != channels_.end() && !known->second->refused()) return known->second->Confirm();
  Leave(name);
  if (channels_.size() >= app_->channels) {
    return RefuseSubscription(name, 429, "the socket has too many channels (pusher.channels)");
  }
  StatusOr<Membership> member = Authorize(name, *type, request);
  if (!member.ok()) {
    const bool is_unsigned = member.status().code() == StatusCode::kUnauthenticated;
    return RefuseSubscription(name, is_unsigned ? 401 : 400, MessageOf(member.status()));
  }
  std::string missing = type->caches ? MissingSetting(broker, app_->id, Area::kCache, name) : "";
  if (missing.empty() && type->kind == Kind::kPresence) {
    missing = MissingSetting(broker, app_->id, Area::kMembers, name);
  }
  if (!missing.empty()) return RefuseSubscription(name, 501, missing);
  if (type->kind == Kind::kPresence) {
    // Its holder cannot subscribe from within a callback of the session.
    members();
    if (member_ids_.insert(member->user_id).second) FollowTerminations(member->user_id);
    if (member_ids_.size() > app_->channels) {
      return CloseWith(wire_, Code::kOverCapacity, "the socket has joined as too many users");
    }
  }
  subscribed_at_ = broker.now();
  std::optional<Resume> resume;
  if (resumes_) {
    if (auto wanted = resumes_->extract(name)) resume = std::move(wanted.mapped());
  }
  auto& channel = channels_[name];
  channel = std::make_unique<Channel>(*this, name, *type, *std::move(member));
  channel->Begin(resume);
}

StatusOr<Socket::Membership> Socket::Authorize(const std::string& name, ChannelType type,
                                               const Fields& request) const {
  if (type.kind == Kind::kPublic) return Membership();
  if (type.kind == Kind::kUser) {
    if (user_ && name.substr(kUserChannelPrefix.size()) == user_->user_id) return Membership();
    return MakeStatus(StatusCode::kUnauthenticated, "the socket has not signed in as this user");
  }
  std::string data = request.Text("channel_data");
  const std::string text = fmt::format("{}:{}{}{}", id_, name, data.empty() ? "" : ":", data);
  if (!app_->Signs(request.Text("auth"), text)) {
    return MakeStatus(StatusCode::kUnauthenticated,
                      "the signature is missing or wrong; check the app's key and secret");
  }
  if (type.kind != Kind::kPresence) return Membership();
  if (data.empty() && user_) return *user_;
  std::string user_id = Fields::Parse(data).Text("user_id");
  if (!IsUserId(user_id)) {
    return InvalidArgument("channel_data must be JSON with a user_id of 1 to 200 characters");
  }
  if (data.size() > kMemberBytesMax) return InvalidArgument("channel_data is over 16 KiB long");
  return Membership{std::move(user_id), std::move(data)};
}

void Socket::OnRoom() {
  for (const auto& [name, channel] : channels_) channel->OnRoom();
  GoOn();
}

void Socket::Leave(const std::string& channel) {
  const auto found = channels_.find(channel);
  if (found == channels_.end()) return;
  found->second->Unsubscribe();
  channels_.erase(found);
}

void Socket::OnSignIn(const Fields& request) {
  constexpr auto kRefused = static_cast<uint16_t>(Code::kUnauthorized);
  const std::string data = request.Text("user_data");
  if (!app_->Signs(request.Text("auth"), fmt::format("{}::user::{}", id_, data))) {
    return SendError(kRefused, "the signature is missing or wrong; check the app's key and secret");
  }
  const Fields user = Fields::Parse(data);
  const std::string user_id = user.Text("id");
  if (!IsUserId(user_id)) {
    return SendError(kRefused, "user_data must be JSON with an id of 1 to 200 characters");
  }
  if (user_ && user_->user_id != user_id) {
    return SendError(kRefused, "the socket has signed in as another user");
  }
  if (user.Find("watchlist")) {
    SendError(static_cast<uint16_t>(Code::kWatchlistRefused), "watchlists are not supported");
  }
  const std::optional<json::JsonText> info = user.Find("user_info");
  const bool is_first = !user_;
  user_ = {user_id, fmt::format(R"({{"user_id":{},"user_info":{}}})", Quote(user_id),
                                info ? info->bytes() : "null")};
  signin_reply_ =
      SystemFrame("pusher:signin_success", "", fmt::format(R"({{"user_data":{}}})", Quote(data)));
  if (is_first) {
    // The reply waits until all nodes can terminate this socket.
    terminations_ = FollowTerminations(user_id);
  } else if (terminations_ == 0) {
    wire_.SendFrame(std::exchange(signin_reply_, {}));
  }
}

uint32_t Socket::FollowTerminations(const std::string& user_id) {
  const std::string topic = fmt::format("{}{}", kTerminatePrefix, user_id);
  Subscribe(++last_subscription_, {FilterKind::kLiteral, TopicOf(app_->id, Area::kControl, topic)},
            core::OverflowPolicy::kDropNewest);
  return last_subscription_;
}

bool Socket::IsOwnId(std::string_view id) const {
  return id == id_ || std::ranges::find(earlier_ids_, id) != earlier_ids_.end();
}

void Socket::OnResume(const Fields& request) {
  constexpr size_t kEarlierIdsMax = 8;
  auto& resumes = resumes_.emplace();
  earlier_ids_.clear();
  if (const std::optional<json::JsonText> ids = request.Find("socket_ids")) {
    ids->ForEachElement([this](json::JsonText id) {
      std::string text = id.Text().value_or("");
      if (!text.empty() && text.size() <= kSocketIdBytesMax)
        earlier_ids_.push_back(std::move(text));
      return earlier_ids_.size() < kEarlierIdsMax;
    });
  }
  const std::optional<json::JsonText> channels = request.Find("channels");
  if (!channels) return;
  channels->ForEachMember([&](json::JsonText name, json::JsonText value) {
    const Fields resume(value);
    const std::optional<uint64_t> count = config::ParseInteger(resume.Text("count"));
    resumes[name.Text().value_or("")] = {count ? resume.Text("position") : "", count.value_or(0)};
    return resumes.size() <= app_->channels;
  });
}

void Socket::OnClientEvent(const std::string& name, const Fields& request) {
  constexpr auto kRefused = static_cast<uint16_t>(Code::kClientEventRefused);
  core::Broker& broker = caller().broker();
  if (!app_->client_events) {
    return SendError(kRefused, "client events are disabled for this app (pusher.client_events)");
  }
  if (!client_events_.Take(broker.now())) {
    return SendError(kRefused, "too many client events (pusher.client_events_per_second)");
  }
  if (name.size() > kNameBytesMax) {
    return SendError(kRefused, "an event's name has at most 200 characters");
  }
  const auto channel = channels_.find(request.Text("channel"));
  if (channel == channels_.end() || channel->second->refused() ||
      !channel->second->type().takes_client_events()) {
    return SendError(kRefused,
                     "client events need a subscription to a private or presence channel that is "
                     "not encrypted");
  }
  if (!broker.intake_open()) return SendError(kRefused, "the node is overloaded; try again");
  wire::HeaderBlock headers;
  headers.Add(kEventHeader, name);
  headers.Add(kExceptHeader, id_);
  if (!channel->second->user_id().empty()) headers.Add(kUserHeader, channel->second->user_id());
  const std::optional<json::JsonText> data = request.Find("data");
  api::Batch batch(caller());
  batch.Add({.topic = TopicOf(app_->id, Area::kClient, channel->first),
             .payload = data ? data->bytes() : "{}",
             .key = {},
             .headers = headers.view()});
  ++app_->state->client_events;
  // Live topics answer at once. Nobody waits for the log of a topic that has one.
  batch.Send([this](auto outcomes) {
    const core::PublishOutcome& result = outcomes.front();
    if (!result.ok() && !result.delivered_in_doubt()) {
      SendError(kRefused, ErrorCodeText(result.error));
    }
  });
}

void Socket::SendError(uint16_t code, std::string_view why) {
  ++app_->state->refused;
  SendErrorTo(wire_, code == 0 ? "null" : std::to_string(code), why);
}

void Socket::RefuseSubscription(std::string_view channel, int status, std::string_view why) {
  if (channel.empty() || channel.size() > 2 * kNameBytesMax) return SendError(0, why);
  ++app_->state->refused;
  if (const auto type = ChannelType::Of(channel); type && status != 400 && !ended()) {
    NoteRefusal({FilterKind::kLiteral, EventTopicOf(app_->id, channel, *type)},
                status == 401   ? ErrorCode::kUnauthenticated
                : status == 429 ? ErrorCode::kTooManySubscriptions
                                : ErrorCode::kNoReplay);
  }
  wire_.SendFrame(
      SystemFrame("pusher:subscription_error", channel,
                  fmt::format(R"({{"type":"{}","error":{},"status":{}}})",
                              status == 401 ? "AuthError" : "Refused", Quote(why), status)));
}

void Socket::Hint(std::string_view topic, std::string_view channel) {
  api::Batch batch(caller());
  batch.Add({.topic = TopicOf(app_->id, Area::kControl, topic),
             .payload = channel,
             .key = {},
             .headers = {}});
  batch.Send([](auto /*outcomes*/) {});
}

SocketMembers& Socket::members() {
  if (members_ != nullptr) return *members_;
  members_ = std::make_unique<SocketMembers>(
      caller(), wire_.connection().reactor(),
      [this](const std::string& topic, const std::string& user_id, const auto& outcome) {
        const auto channel = channels_.find(PartsOf(topic)->rest);
        if (channel != channels_.end()) channel->second->OnJoined(user_id, outcome);
      });
  Subscribe(++last_subscription_, {FilterKind::kLiteral, members_->holder()},
            core::OverflowPolicy::kDropOldest);
  return *members_;
}

// ---- what the session brings

void Socket::OnSubscribed(const core::SubscribeResult& result) {
  if (const auto channel = by_subscription_.find(result.id); channel != by_subscription_.end()) {
    return channel->second->OnSubscribed(result);
  }
  // Of the holder or the signed-in user, or of a channel that was left.
  if (result.error != ErrorCode::kNone) {
    return CloseWith(wire_, Code::kOverCapacity, ErrorCodeName(result.error));
  }
  if (result.id != terminations_) return;
  terminations_ = 0;
  wire_.SendFrame(std::exchange(signin_reply_, {}));
}

bool Socket::OnRecord(uint32_t lane, const core::Record& record) {
  Deliver(lane, hall_.events.Of(record, [&record] { return Event::Of(record); }),
          record.position());
  return true;
}

void Socket::OnMessage(uint32_t lane, const wire::MessageView& message,
                       const core::Position& position) {
  Deliver(lane, Event::Of(message), position);
}

void Socket::Deliver(uint32_t lane, const Event& event, const core::Position& position) {
  if (lane >= core::kLiveLanes) {
    const auto channel = by_lane_.find(lane);
    if (channel != by_lane_.end()) channel->second->OnEvent(event, position);
  } else if (event.kind == Event::Kind::kTerminate) {
    CloseWith(wire_, Code::kUnauthorized, "the app has terminated this user's connections");
  } else if (event.bytes && !IsOwnId(event.except)) {
    wire_.SendFrame(event.bytes, event.unescaped);
  }
}

void Socket::OnAttached(uint32_t lane, const core::TopicAttached& attached) {
  const auto channel = by_lane_.find(lane);
  if (channel != by_lane_.end()) channel->second->OnAttached(attached);
}

void Socket::OnGap(uint32_t lane, const core::Gap& gap) {
  if (lane == static_cast<uint32_t>(core::OverflowPolicy::kDropOldest)) {
    for (const auto& [name, channel] : channels_) channel->OnLiveGap(gap);
  } else if (const auto channel = by_lane_.find(lane); channel != by_lane_.end()) {
    channel->second->OnGap(gap);
  } else if (lane < core::kLiveLanes) {
    // Terminations have a lane of their own, so that a full one for events loses none.
    if (!gap.topics.empty()) return Deliver(lane, {Event::Kind::kTerminate}, {});
    // Otherwise each crash of a node would close all sockets of presence channels.
    if (!user_ || gap.from_upstream) return;
    CloseWith(wire_, Code::kReconnect, "a termination may have been lost; sign in again");
  }
}

}  // namespace belfry::frontend::pusher
