// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/event_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "broker/core/session/session.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/stream_position.h"
#include "broker/rights/usage.h"

namespace belfry::frontend::web {
namespace {

// Many proxies cut a stream that is silent for a minute, some after 30 s.
constexpr Duration kSilence = std::chrono::seconds(15);
// Milliseconds until a browser reconnects.
constexpr int kRetryMin = 1000;
constexpr int kRetryMax = 4000;
// An id that is too long for each message comes this often.
constexpr Duration kLongIdEvery = std::chrono::seconds(1);

int Retry() {
  thread_local std::minstd_rand random{std::random_device()()};
  return std::uniform_int_distribution<int>(kRetryMin, kRetryMax)(random);
}

class EventStream final : public Exchange,
                          public core::SessionSink,
                          private StreamMembers::Observer {
 public:
  EventStream(Asker& asker, StreamRequest request)
      : asker_(asker), request_(std::move(request)), position_(request_.Filters()) {
    for (uint32_t id = 0; id < request_.subscriptions.size(); ++id) {
      const std::optional<core::ReplayStart>& start = request_.subscriptions[id].start;
      (start ? replays_ : live_too_) = true;
      if (start) position_.OnStart(id, *start);
    }
  }

  // kNone: it goes on. Otherwise nothing was begun.
  ErrorCode Begin() {
    core::Broker& broker = asker_.broker();
    if (broker.leaving() != ErrorCode::kNone) return broker.leaving();
    if (!connection_.TryAdd(asker_.login())) return ErrorCode::kRateLimited;
    core::SessionOptions options;
    options.client_id = "http";
    options.principal = asker_.user();
    options.login = asker_.login();
    options.address = asker_.address();
    options.reconnected = SessionReportsBreak();
    options.heartbeat = kSilence;
    ErrorCode refused = ErrorCode::kNone;
    session_ = broker.Open(*this, std::move(options), &refused);
    if (session_ == nullptr) return refused;
    session_->set_listening(false);  // the client sends nothing after its request
    if (request_.members.empty()) {
      Subscribe();
      return ErrorCode::kNone;
    }
    members_.emplace(asker_, static_cast<StreamMembers::Observer&>(*this), request_.members);
    session_->Subscribe(holder_id(), {FilterKind::kLiteral, members_->holder()}, request_.overflow);
    members_->Join();
    return ErrorCode::kNone;
  }

  // Exchange
  void OnRoom() override {
    if (session_ != nullptr && !ended_) session_->Touch();
  }
  void GoAway() override { Close(ErrorCode::kShuttingDown); }
  void OnInputEnd() override { Close(ErrorCode::kNone); }

  // core::SessionSink
  bool writable() const override { return !ended_ && asker_.writable(); }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override {
    for (const core::SubscribeResult& result : results) {
      if (result.id == holder_id()) {
        if (result.error != ErrorCode::kNone) return Close(result.error);
        continue;
      }
      request_.format->OnResult(result);
      ++results_;
      if (result.error == ErrorCode::kNone) {
        position_.OnResult(result);
        live_too_ |= result.live_too;
        if (stage_ == Stage::kWaiting) stage_ = Stage::kAccepted;
        if (!members_) Open();
        continue;
      }
      // A client that has lost a right must not stay a member.
      const bool is_revoked = members_ && results_ > request_.subscriptions.size();
      if (is_revoked || session_->subscriptions() == (members_ ? 1 : 0)) return Close(result.error);
      AddRefusal(request_.subscriptions[result.id].filter.text, result.error);
    }
    if (results_ >= request_.subscriptions.size()) Open();
    if (stage_ == Stage::kOpen && !refusals_.empty()) asker_.Stream(std::exchange(refusals_, {}));
  }
  void SendPublishResults(const core::PublishResults&) override {}
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override {
    Open();
    std::string text;
    core::ForEachRecord(parcels, [&](const core::Record& record) {
      Append(lane, record.bytes(), record.position(), text);
    });
    asker_.Stream(text);
  }
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override {
    Open();
    std::string text;
    core::Position position = {chunk->topic().epoch(), chunk->base()};
    core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view message) {
      Append(lane, message, position, text);
      ++position.offset;
      return true;
    });
    asker_.Stream(text);
  }
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override {
    if (attached.passed) Open();
    if (members_) members_->OnAttached(attached);
    position_.OnAttached(lane, attached);
    if (attached.passed) asker_.Stream(fmt::format("id: {}\n\n", Id()));
  }
  void SendGap(uint32_t lane, const core::Gap& gap) override {
    // Logs are read from where the client was, so only live topics lose something by a break.
    if (!live_too_ && gap.cause == core::GapCause::kReconnect) return;
    // The holder's subscription is live, too, but has no messages to lose.
    if (members_ && lane == 0 && (!live_too_ || stage_ == Stage::kWaiting)) return;
    Open();
    position_.OnGap(lane, gap);
    asker_.Stream(EventOf(gap));
  }
  // Also where to continue, if that did not stand beside the last messages.
  void SendHeartbeat() override {
    Open();
    if (stage_ != Stage::kOpen) return;
    if (members_) members_->Tick();
    // No blank line after the comment: fetch-event-source would report an empty message.
    asker_.Stream(position_.is_long() ? fmt::format("id: {}\n\n", Id()) : ":\n");
  }
  void SendNotice(ErrorCode, uint32_t) override {}
  // Event streams have no such notice: the client reconnects, to this node or to another one.
  void SendGoAway(ErrorCode reason, uint32_t) override { Close(reason); }
  void Close(ErrorCode reason) override {
    if (std::exchange(ended_, true)) return;
    if (session_ != nullptr) session_->Retire();
    connection_.Clear();
    if (stage_ != Stage::kOpen) {
      return asker_.Answer(
          Response::Of(reason, reason == ErrorCode::kPermissionDenied
                                   ? admin::DeniedText(asker_.user(), Right::kRead,
                                                       request_.subscriptions.front().filter.text)
                                   : std::string()));
    }
    if (reason != ErrorCode::kNone) {
      asker_.Stream(fmt::format(": {}\nretry: {}\n\n", ErrorCodeName(reason), Retry()));
    }
    asker_.EndStream();
  }

 private:
  enum class Stage : uint8_t {
    kWaiting,
    kAccepted,  // a subscription is in force, but the response has not begun
    kOpen,
  };

  // With members, the holder's subscription would get that gap, before the stream has begun.
  bool SessionReportsBreak() const {
    return request_.arrival != StreamRequest::Arrival::kNew && request_.members.empty();
  }
  uint32_t holder_id() const { return static_cast<uint32_t>(request_.subscriptions.size()); }
  void Subscribe() {
    for (uint32_t id = 0; id < request_.subscriptions.size(); ++id) {
      const auto& [filter, start] = request_.subscriptions[id];
      if (start) {
        session_->SubscribeReplay(id, filter, request_.overflow, *start, request_.keys);
      } else {
        session_->Subscribe(id, filter, request_.overflow);
      }
    }
  }
  void AddRefusal(std::string_view topic, ErrorCode error) {
    const nlohmann::json refusal = {
        {"topic", topic}, {"error", ErrorCodeName(error)}, {"text", ErrorCodeText(error)}};
    refusals_ += fmt::format("event: refused\ndata: {}\n\n", ToText(refusal));
  }

  // StreamMembers::Observer
  void OnJoined() override {
    if (!ended_) Subscribe();
  }
  void OnJoinRefused(std::string_view topic, ErrorCode error) override { AddRefusal(topic, error); }
  void OnMembersLost(ErrorCode why) override {
    if (ended_) return;
    // Browsers come back after the end of a stream, but not after an error status.
    if (stage_ == Stage::kWaiting) stage_ = Stage::kAccepted;
    Open();
    Close(why);
  }

  void Open() {
    if (stage_ != Stage::kAccepted) return;
    stage_ = Stage::kOpen;
    Response response = {.type = "text/event-stream; charset=utf-8",
                         .headers = {{"cache-control", "no-cache, no-transform"},
                                     // nginx would gather the events.
                                     {"x-accel-buffering", "no"}}};
    request_.format->AddHeaders(response);
    asker_.BeginStream(std::move(response));
    // With data: without it, a page does not learn the id.
    std::string text =
        fmt::format("retry: {}\nid: {}\nevent: subscribed\ndata: {{}}\n\n", Retry(), FirstId());
    const bool has_missed =
        live_too_ ? request_.arrival != StreamRequest::Arrival::kNew && !SessionReportsBreak()
                  : request_.arrival == StreamRequest::Arrival::kLost;
    if (has_missed) text += EventOf(core::Gap::OfUnknownCount(core::GapCause::kReconnect));
    asker_.Stream(text);
  }
  std::string Id() const { return position_.Id() + request_.id_end; }
  std::string FirstId() const {
    using At = core::ReplayStart::At;
    if (!replays_) return std::string(StreamPosition::kLive);
    // A position would be that of all messages.
    const auto& start = request_.subscriptions.front().start;
    const bool is_part = start && (start->at == At::kLastN || start->at == At::kTime ||
                                   start->at == At::kOffset || start->at == At::kState);
    return is_part ? std::string(StreamPosition::kBegin) : Id();
  }
  static std::string EventOf(const core::Gap& gap) {
    return fmt::format("event: gap\ndata: {}\n\n", ToText(JsonOf(gap)));
  }

  void Append(uint32_t lane, std::string_view bytes, const core::Position& position,
              std::string& out) {
    wire::MessageView message;
    if (!wire::MessageView::Parse(bytes, &message)) return;
    if (members_) members_->OnMessage(message);
    const bool has_place = replays_ && position.epoch != 0;
    if (has_place) position_.OnMessage(lane, message.topic, position);
    if (!request_.format->Takes(lane, message, position)) return;
    if (has_place) {
      const Instant now = asker_.broker().now();
      if (!position_.is_long() || now >= next_long_id_) {
        next_long_id_ = now + kLongIdEvery;
        out += fmt::format("id: {}\n", Id());
      }
    }
    request_.format->Append(message, position, out);
    out += '\n';
  }

  Asker& asker_;
  const StreamRequest request_;
  StreamPosition position_;
  std::unique_ptr<core::Session> session_;
  std::optional<StreamMembers> members_;
  // Of subscriptions, the holder's left out.
  size_t results_ = 0;
  // What it takes of the user's limit.
  rights::Share connection_{rights::Limit::kConnections};
  // Of some of its topics, before the stream has begun.
  std::string refusals_;
  Instant next_long_id_{};
  // Some subscription has a start.
  bool replays_ = false;
  // Topics without replay may match.
  bool live_too_ = false;
  Stage stage_ = Stage::kWaiting;
  bool ended_ = false;
};

}  // namespace

std::vector<Filter> StreamRequest::Filters() const {
  std::vector<Filter> filters;
  for (const Subscription& each : subscriptions) filters.push_back(each.filter);
  return filters;
}

std::unique_ptr<Exchange> BeginEvents(Asker& asker, StreamRequest request) {
  auto stream = std::make_unique<EventStream>(asker, std::move(request));
  if (const ErrorCode refused = stream->Begin(); refused != ErrorCode::kNone) {
    asker.Answer(Response::Of(refused));
    return nullptr;
  }
  return stream;
}

}  // namespace belfry::frontend::web
