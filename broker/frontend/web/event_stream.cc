// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/event_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "broker/api/subscriber.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/publish_finder.h"
#include "broker/frontend/web/stream_position.h"
#include "net/reactor/timer.h"

namespace belfry::frontend::web {
namespace {

using At = core::ReplayStart::At;

// Many proxies cut a stream that is silent for a minute, some after 30 s.
constexpr Duration kSilence = std::chrono::seconds(15);
// Milliseconds until a browser reconnects.
constexpr int kRetryMin = 1000;
constexpr int kRetryMax = 4000;
// After a planned stop or a drain in a cluster, whose other nodes are ready.
constexpr int kMoveRetryMin = 50;
constexpr int kMoveRetryMax = 250;
// For all subscriptions to be in force; longer than a change of leader.
constexpr Duration kStartPatience = std::chrono::seconds(2);
// A longer id stands only beside the last of the messages that are sent together.
constexpr size_t kShortIdBytesMax = 512;
// What the clocks of a cluster may differ by (peers/clock_problems.h).
constexpr uint64_t kClockSkewUs = 5'000'000;

int Retry(int min = kRetryMin, int max = kRetryMax) {
  thread_local std::minstd_rand random{std::random_device()()};
  return std::uniform_int_distribution<int>(min, max)(random);
}

Response StreamHead() {
  return {.type = "text/event-stream; charset=utf-8",
          .headers = {{"cache-control", "no-cache, no-transform"},
                      // nginx would gather the events.
                      {"x-accel-buffering", "no"}}};
}

std::string LastLines(std::string_view why, int retry = Retry()) {
  return fmt::format(": {}\nretry: {}\n", why, retry);
}

std::string EventOf(const core::Gap& gap) {
  return fmt::format("event: gap\ndata: {}\n\n", ToText(JsonOf(gap)));
}

class EventStream final : public Exchange, private api::Subscriber, private api::Members::Observer {
 public:
  EventStream(Requester& requester, StreamRequest request)
      : Subscriber(requester.caller()),
        requester_(requester),
        request_(std::move(request)),
        position_(request_.Filters(), kIdBytesMax - request_.id_end.size()),
        parts_(request_.subscriptions.size(), Part::kPending),
        patience_(requester.reactor(), [this] { OnPatienceOver(); }) {}

  // kNone: it goes on. Otherwise nothing was begun.
  ErrorCode Begin() {
    if (const ErrorCode refused = Open("http", kSilence); refused != ErrorCode::kNone) {
      return refused;
    }
    if (request_.members.empty()) {
      Resume();
    } else {
      members_.emplace(caller(), static_cast<api::Members::Observer&>(*this), request_.members);
      Subscribe(holder_id(), {FilterKind::kLiteral, members_->holder()}, request_.overflow);
      members_->Join();
    }
    return ErrorCode::kNone;
  }

  void OnRoom() override { GoOn(); }
  void GoAway() override { End(ErrorCode::kShuttingDown); }
  void OnInputEnd() override { End(ErrorCode::kNone); }
  void OnEvicted() override { Close(ErrorCode::kNodeMemory); }

 private:
  enum class Stage : uint8_t {
    kWaiting,   // for the results of its subscriptions
    kAccepted,  // messages may come; the response has not begun
    kOpen,
  };
  // Of a subscription.
  enum class Part : uint8_t { kPending, kInForce, kRefused };

  uint32_t holder_id() const { return static_cast<uint32_t>(parts_.size()); }
  bool Has(Part part) const { return std::ranges::find(parts_, part) != parts_.end(); }
  // In a turn of its own, unless the stream has ended by then.
  template <class Function>
  auto Guarded(Function function) {
    return [self = std::weak_ptr(self_), function](auto&... arguments) {
      if (const auto stream = self.lock(); stream && !(*stream)->ended()) function(arguments...);
    };
  }

  // ---- subscriptions

  // Takes the starts from the client's id, and subscribes.
  void Resume() {
    const web::Resume resume = request_.resume.value_or(web::Resume{});
    has_missed_ = resume.has_hole;
    std::vector<Filter> with_start;
    for (size_t id = 0; id < parts_.size(); ++id) {
      auto& [filter, start] = request_.subscriptions[id];
      if (!start) continue;
      with_start.push_back(filter);
      if (id >= resume.starts.size() || !resume.starts[id]) continue;
      const bool values = start->values;
      const uint64_t last = start->at == At::kLastN ? start->value : 0;
      start = resume.starts[id];
      start->values = values;
      start->others_last = last;
    }
    if (resume.after_unix_us && !with_start.empty()) {
      return SubscribeAfter(PublishFinder::Found{.time_unix_us = *resume.after_unix_us});
    }
    if (!resume.after_message || with_start.empty() ||
        requester_.broker().node().replay == nullptr) {
      return SubscribeAll();
    }
    finder_.emplace(caller(), requester_.reactor(), with_start, *resume.after_message,
                    [this](const auto& publish) {
                      if (!ended()) SubscribeAfter(publish);
                    });
  }
  void SubscribeAfter(const std::optional<PublishFinder::Found>& publish) {
    has_missed_ = !publish;
    is_after_publish_ = true;
    const core::ReplayCatalog* const replay = requester_.broker().node().replay;
    const uint64_t skew = replay != nullptr && replay->shared() ? kClockSkewUs : 0;
    for (auto& [filter, start] : request_.subscriptions) {
      if (!start || !publish) continue;
      start = {.at = At::kTime,
               .value = publish->time_unix_us - std::min(publish->time_unix_us, skew),
               .values = start->values,
               .resumes_by_time = true,
               .names_no_stores = true};
      const std::optional<core::Position>& last = request_.resume->after_message;
      if (last && Matches(filter, publish->topic)) {
        start->topics.push_back({publish->topic, {last->epoch, last->offset + 1}});
      }
    }
    SubscribeAll();
  }
  void SubscribeAll() {
    for (uint32_t id = 0; id < parts_.size(); ++id) SubscribeOne(id);
    patience_.StartOnce(kStartPatience);
  }
  void SubscribeOne(uint32_t id) {
    auto& [filter, start] = request_.subscriptions[id];
    if (start) start->wants_caught_up = request_.wants_caught_up;
    if (start) AskForCheckpoints(filter, *start);
    position_.OnStart(id, start, requester_.broker().WallUnixMicros());
    Subscribe(id, filter, request_.overflow, start, request_.keys);
  }
  void MakeLive(uint32_t id) {
    std::optional<core::ReplayStart>& start = request_.subscriptions[id].start;
    has_missed_ = has_missed_ || (start && start->at != At::kNow);
    start.reset();
    Unsubscribe(id);
    SubscribeOne(id);
  }

  void OnSubscribed(const core::SubscribeResult& result) override {
    const uint32_t id = result.id;
    if (id == holder_id()) {
      if (result.error != ErrorCode::kNone) End(result.error);
      return;
    }
    const bool was_in_force = std::exchange(parts_[id], Part::kPending) == Part::kInForce;
    const bool has_start = request_.subscriptions[id].start.has_value();
    const bool had_place = position_.HasPlace(id);
    request_.format->OnResult(result);
    if (result.error != ErrorCode::kNone && has_start && request_.may_be_live) {
      return requester_.reactor().Post(Guarded([this, id] { MakeLive(id); }));
    }
    position_.OnResult(result);
    if (result.error == ErrorCode::kNone) {
      parts_[id] = Part::kInForce;
      live_too_ = live_too_ || !has_start || result.live_too;
      begins_with_gap_ = begins_with_gap_ || result.begins_with_gap;
      // "subscribed" has promised the messages since then.
      if (stage_ == Stage::kOpen && !had_place) Write(GapOf(core::GapCause::kPeerLink));
    } else {
      parts_[id] = Part::kRefused;
      const Filter& filter = request_.subscriptions[id].filter;
      if (result.error == ErrorCode::kPermissionDenied) Deny(filter);
      // A client that has lost a permission must not stay a member.
      if ((members_ && was_in_force) || (!Has(Part::kPending) && !Has(Part::kInForce))) {
        return End(result.error);
      }
      AddRefusal(filter.text, result.error);
    }
    if (stage_ == Stage::kWaiting && (!patience_.active() || !Has(Part::kPending))) Accept();
    if (stage_ == Stage::kOpen && !refusals_.empty()) Write(std::exchange(refusals_, {}));
  }
  void Deny(const Filter& filter) {
    const bool may_subscribe = caller().guard().Shows(Right::kSubscribe, filter);
    if (!denial_.empty()) return;
    denial_ = rights::DeniedText(caller().user(), may_subscribe ? Right::kRead : Right::kSubscribe,
                                 filter.text);
  }
  void AddRefusal(std::string_view topic, ErrorCode error) {
    const nlohmann::json refusal = {
        {"topic", topic}, {"error", ErrorCodeName(error)}, {"text", ErrorCodeText(error)}};
    refusals_ += fmt::format("event: refused\ndata: {}\n\n", ToText(refusal));
  }
  void OnPatienceOver() {
    if (ended() || stage_ != Stage::kWaiting) return;
    bool has_resubscribed = false;
    for (uint32_t id = 0; id < parts_.size(); ++id) {
      if (parts_[id] != Part::kPending || !request_.may_be_live ||
          !request_.subscriptions[id].start || position_.HasPlace(id)) {
        continue;
      }
      MakeLive(id);
      has_resubscribed = true;
    }
    if (has_resubscribed) return patience_.StartOnce(kStartPatience);
    Accept();
  }
  void Accept() {
    // A resuming client receives its position even while all its logs are unavailable.
    if (!Has(Part::kInForce) && !(request_.resume && request_.may_be_live)) return;
    patience_.Cancel();
    stage_ = Stage::kAccepted;
    GoOn();
    // Such a start has its position only with the TopicAttached that follows in this turn.
    const bool awaits_positions = std::ranges::any_of(request_.subscriptions, [](const auto& one) {
      return one.start && (one.start->at == At::kLastN || one.filter.kind == FilterKind::kLiteral);
    });
    if (!awaits_positions) return BeginResponse();
    requester_.reactor().Post(Guarded([this] { BeginResponse(); }));
  }

  void OnJoined() override {
    if (!ended()) Resume();
  }
  void OnJoinRefused(std::string_view topic, ErrorCode error) override { AddRefusal(topic, error); }
  void OnMembersLost(ErrorCode why) override {
    if (ended()) return;
    // Browsers come back after the end of a stream, but not after an error status.
    if (stage_ == Stage::kWaiting) {
      stage_ = Stage::kOpen;
      requester_.BeginStream(Head(/*is_seamless=*/true));
    }
    BeginResponse();
    End(why);
  }

  // ---- events

  Response Head(bool is_seamless) {
    Response response = StreamHead();
    request_.format->AddHeaders(is_seamless, response);
    return response;
  }
  void BeginResponse() {
    if (stage_ != Stage::kAccepted) return;
    stage_ = Stage::kOpen;
    // Logs are read from where the client was, so only live topics lose something by a break.
    const bool has_missed = has_missed_ || (request_.resume && live_too_);
    const bool covers_all = !(request_.resume && request_.resume->has_new_filters);
    requester_.BeginStream(
        Head(covers_all && !has_missed && !begins_with_gap_ && !Has(Part::kPending)));
    // No position stands for these gaps, so the id does until they are sent.
    position_.SetOwesGap(has_missed_ || (begins_with_gap_ && is_after_publish_));
    // With data: without it, a page does not learn the id.
    std::string text =
        fmt::format("retry: {}\n{}event: subscribed\ndata: {{}}\n\n", Retry(), IdLine());
    if (has_missed_ && !position_.is_live()) {
      position_.SetOwesGap(false);
      text += IdLine();
    }
    if (has_missed) text += GapOf(core::GapCause::kReconnect);
    Write(text + std::exchange(refusals_, {}));
    TellCaughtUp();
  }
  std::string GapOf(core::GapCause cause) {
    requester_.broker().counters().gaps_out.Add();
    return EventOf(core::Gap::OfUnknownCount(cause));
  }
  std::string IdLine() {
    const std::string id = position_.Id();
    has_skipped_ = false;
    has_long_id_ = id.size() > kShortIdBytesMax;
    if (position_.TakeWishForCheckpoint()) HurryCheckpoints();
    return fmt::format("id: {}{}\n", id, position_.is_live() ? "" : request_.id_end);
  }
  void Write(std::string_view text) {
    written_at_ = requester_.broker().now();
    requester_.Stream(text);
  }
  void KeepAlive() {
    if (has_skipped_) return SendPosition();
    // No blank line after the comment: fetch-event-source would report an empty message.
    Write(":\n");
  }
  // The session postpones its heartbeat also for what the client does not get.
  void KeepAliveIfSilent() {
    constexpr Duration kSilence = std::chrono::seconds(5);
    if (stage_ == Stage::kOpen && requester_.broker().now() - written_at_ >= kSilence) KeepAlive();
  }
  // Without data it is no event for an EventSource; the name keeps other clients from taking it for
  // an empty message.
  void SendPosition() { Write(IdLine() + "event: position\n\n"); }

  bool writable() const override {
    return !ended() && stage_ != Stage::kWaiting && requester_.writable();
  }
  bool OnRecord(uint32_t lane, const core::Record& record) override {
    if (record.bytes().size() < rpc::ByteChain::kCopyBelowBytes) return false;
    wire::MessageView message;
    if (wire::MessageView::Parse(record.bytes(), &message) &&
        BeginEvent(lane, message, record.position())) {
      Write(std::exchange(events_, "\n"));
      const auto& lines = requester_.shared_lines().Of(*request_.format, record, message);
      requester_.StreamShared(lines.bytes, lines.unescaped);
    }
    return true;
  }
  void OnMessage(uint32_t lane, const wire::MessageView& message,
                 const core::Position& position) override {
    if (!BeginEvent(lane, message, position)) return;
    if (const Unescaped unescaped = request_.format->Append(message, position, events_)) {
      requester_.StreamShared(rpc::SharedBytes::Of(std::exchange(events_, {})), unescaped);
    }
    events_ += '\n';
  }
  // Appends the event's id, if it has one. Returns false if the client does not get the message.
  bool BeginEvent(uint32_t lane, const wire::MessageView& message, const core::Position& position) {
    BeginResponse();
    if (members_) members_->OnMessage(message);
    const bool has_place = lane >= core::kLiveLanes;
    if (has_place) position_.OnMessage(lane, message.topic, position);
    if (!request_.format->Takes(lane, message, position)) {
      has_skipped_ = has_skipped_ || has_place;
      return false;
    }
    if (has_place && has_long_id_) {
      owes_id_ = true;
    } else if (has_place) {
      events_ += IdLine();
    } else if (position_.is_live()) {
      const std::string_view name = request_.format->NameOf(message);
      if (std::exchange(is_named_, !name.empty()) || is_named_) {
        events_ += fmt::format("id: {}\n", is_named_ ? name : kLiveId);
      }
    }
    return true;
  }
  void OnDelivered() override {
    if (std::exchange(owes_id_, false)) events_.insert(events_.size() - 1, IdLine());
    if (!events_.empty()) Write(std::exchange(events_, {}));
    KeepAliveIfSilent();
  }
  void TellCaughtUp() {
    if (!request_.wants_caught_up || !position_.has_caught_up()) return;
    request_.wants_caught_up = false;
    Write("event: caught-up\ndata: {}\n\n");
  }
  void OnAttached(uint32_t lane, const core::TopicAttached& attached) override {
    if (attached.caught_up) {
      position_.OnCaughtUp(lane);
      return stage_ == Stage::kAccepted ? BeginResponse() : TellCaughtUp();
    }
    position_.OnAttached(lane, attached);
    if (attached.checkpoint != nullptr) {
      // Otherwise the next event carries the checkpoint to the client.
      if (position_.TakeUrgency() && stage_ == Stage::kOpen) SendPosition();
      return KeepAliveIfSilent();
    }
    if (members_) members_->OnAttached(attached);
    if (!attached.passed && std::erase(lanes_after_gap_, lane) == 0) return;
    BeginResponse();
    SendPosition();
  }
  void OnGap(uint32_t lane, const core::Gap& gap) override {
    // The holder's subscription is live, too, but has no messages to lose.
    if (members_ && lane < core::kLiveLanes && !live_too_) return;
    BeginResponse();
    position_.OnGap(lane, gap);
    // Otherwise every reconnect before the next message would report the loss again.
    const bool has_place = lane >= core::kLiveLanes;
    if (has_place) {
      position_.SetOwesGap(false);
      if (std::ranges::count(lanes_after_gap_, lane) == 0) lanes_after_gap_.push_back(lane);
    }
    Write((has_place ? IdLine() : "") + EventOf(gap));
  }
  bool NeedsOtherNode() const override {
    return Subscriber::NeedsOtherNode() ||
           std::ranges::any_of(request_.members, [this](const api::Members::Member& member) {
             return OthersMayReach({FilterKind::kLiteral, member.topic});
           });
  }
  void OnIdle() override {
    BeginResponse();
    if (members_) members_->Tick();
    KeepAlive();
  }
  void OnClosed(ErrorCode reason) override {
    if (stage_ != Stage::kOpen && is_cut_off()) {
      return AskToReconnect(requester_, ErrorCodeName(reason));
    }
    if (stage_ != Stage::kOpen) {
      return requester_.Answer(
          ResponseOf(reason, reason == ErrorCode::kPermissionDenied ? denial_ : std::string()));
    }
    // A browser keeps its interval until it connects, so it would poll a single node that is down.
    const core::ReplayCatalog* const catalog = requester_.broker().node().replay;
    const bool moves = (reason == ErrorCode::kShuttingDown || reason == ErrorCode::kNodeDrained) &&
                       catalog != nullptr && catalog->shared();
    if (reason != ErrorCode::kNone)
      Write(
          LastLines(ErrorCodeName(reason), moves ? Retry(kMoveRetryMin, kMoveRetryMax) : Retry()));
    requester_.EndStream();
  }

  Requester& requester_;
  StreamRequest request_;
  StreamPosition position_;
  std::vector<Part> parts_;
  Stage stage_ = Stage::kWaiting;
  std::optional<api::Members> members_;
  std::optional<PublishFinder> finder_;
  reactor::Timer patience_;
  // Before the response has begun: its refused events, and why it is refused if all are.
  std::string refusals_;
  std::string denial_;
  // Since the client's id, messages may be lost; or the logs will say that they are.
  bool has_missed_ = false;
  bool begins_with_gap_ = false;
  bool is_after_publish_ = false;
  // Topics without replay may match.
  bool live_too_ = false;

  // Of the messages that are sent together.
  std::string events_;
  bool has_long_id_ = false;
  bool owes_id_ = false;
  // The client's id stands before messages that it did not want. Their expiry would be a gap.
  bool has_skipped_ = false;
  // They have had a gap, and their next TopicAttached may say where its topic continues.
  std::vector<uint32_t> lanes_after_gap_;
  Instant written_at_{};
  // The last event had its publisher's id.
  bool is_named_ = false;

  // Expires with this object.
  const std::shared_ptr<EventStream*> self_ = std::make_shared<EventStream*>(this);
};

}  // namespace

std::vector<Filter> StreamRequest::Filters() const {
  std::vector<Filter> filters;
  filters.reserve(subscriptions.size());
  for (const Subscription& each : subscriptions) filters.push_back(each.filter);
  return filters;
}

std::string_view LastEventId(const Request& request, const Query& query) {
  // A client that reconnects repeats the URL. It has the newer id in the header or, if it is
  // event-source-polyfill, in lastEventId.
  std::string_view id = request.Header("last-event-id");
  for (const char* const name : {"lastEventId", "last_event_id", "lastEventID", "Last-Event-ID"}) {
    if (id.empty()) id = query.Find(name).value_or("");
  }
  return id;
}

void AskToReconnect(Requester& requester, std::string_view why) {
  requester.BeginStream(StreamHead());
  requester.Stream(LastLines(why));
  requester.EndStream();
}

std::unique_ptr<Exchange> BeginEvents(Requester& requester, StreamRequest request) {
  auto stream = std::make_unique<EventStream>(requester, std::move(request));
  if (const ErrorCode refused = stream->Begin(); refused != ErrorCode::kNone) {
    return Refuse(requester, refused);
  }
  return stream;
}

}  // namespace belfry::frontend::web
