// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhook_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/auth/digests.h"

namespace belfry::frontend::pusher {
namespace {

constexpr size_t kQueueBytesMax = 16 << 20;
constexpr size_t kPostEventsMax = 100;
// Of a body with more than one event. Express takes 100 kB by default.
constexpr size_t kPostBytesMax = 64 << 10;
constexpr size_t kRefusalsMax = 4;
constexpr Duration kPauseMin = std::chrono::seconds(1);
constexpr Duration kPauseMax = std::chrono::seconds(30);
constexpr Duration kEventAgeMax = std::chrono::minutes(5);

// No event can be the cause.
bool IsOutage(const http_client::HttpGet& request) {
  const int status = request.status();
  return !request.connected() || status == 429 || status == 503;
}

// Events that have the same one stay in order behind a suspect.
std::string OrderOf(const WebhookEvent& event) {
  return event.subject.empty() ? event.channel : event.channel + " ";
}

Duration Longer(Duration pause) { return std::clamp(2 * pause, kPauseMin, kPauseMax); }

}  // namespace

WebhookQueue::WebhookQueue(const api::Context& context, reactor::Reactor& reactor, Owner& owner)
    : reactor_(reactor),
      clock_(context.clock),
      owner_(owner),
      failures_(context.log, context.clock),
      losses_(context.log, context.clock),
      poster_{nullptr, reactor::Timer(reactor, [this] { Post(); })},
      retrier_{nullptr, reactor::Timer(reactor, [this] { Retry(); })} {}

WebhookQueue::~WebhookQueue() {
  size_t events = waiting_.size() + suspects_.size();
  for (const auto& [key, aside] : aside_) events += aside.events.size();
  CountLost(events, "their webhook was removed, or the node is stopping");
}

void WebhookQueue::SetTarget(std::shared_ptr<const App> app, const WebhookTarget& target) {
  app_ = std::move(app);
  target_ = &target;
}

bool WebhookQueue::full() const { return bytes_ >= kQueueBytesMax; }

void WebhookQueue::Add(WebhookEvent event) {
  if (full()) return Settle(event, Fate::kLost, "the queue is full");
  event.since = reactor_.now();
  event.time_ms = clock_.WallUnixMicros() / 1000;
  bytes_ += event.json.size();
  waiting_.push_back(std::move(event));
  GoOn();
}

void WebhookQueue::GoOn() {
  if (!waiting_.empty() && poster_.idle()) poster_.next.StartOnce(Duration(0));
  if ((!suspects_.empty() || !turns_.empty()) && retrier_.idle())
    retrier_.next.StartOnce(kPauseMin);
}

void WebhookQueue::DropSubjects() {
  size_t dropped = 0;
  const auto drop = [&](const WebhookEvent& event) {
    if (event.subject.empty()) return false;
    bytes_ -= event.json.size();
    ++dropped;
    return true;
  };
  const bool had_some = std::erase_if(waiting_, drop) != 0;
  if (had_some) {
    poster_.request.reset();
    batch_ = singles_ = 0;
  }
  retrier_.request.reset();
  std::erase_if(suspects_, drop);
  std::erase_if(suspect_orders_, [](const auto& one) { return one.first.ends_with(' '); });
  for (auto& [key, aside] : aside_) std::erase_if(aside.events, drop);
  std::erase_if(aside_, [](const auto& one) { return one.second.events.empty(); });
  std::erase_if(turns_, [this](const std::string& key) { return !aside_.contains(key); });
  CountLost(dropped, "another node posts the webhooks now");
  GoOn();
}

void WebhookQueue::Post() {
  const auto is_held_up = [this](const WebhookEvent& event) {
    return aside_.contains(event.subject) ||
           (!suspects_.empty() && suspect_orders_.contains(OrderOf(event)));
  };
  const auto is_ready = [this](const WebhookEvent& event) {
    return event.subject.empty() || owner_.IsReady(event);
  };
  while (batch_ == 0 && !waiting_.empty() && is_held_up(waiting_.front())) {
    if (singles_ != 0) --singles_;
    suspect_orders_.contains(OrderOf(waiting_.front())) ? Suspect() : SetAside(waiting_);
  }
  if (batch_ == 0) {
    const size_t most = std::min(waiting_.size(), singles_ != 0 ? 1 : kPostEventsMax);
    for (size_t bytes = 0; batch_ < most; ++batch_) {
      const WebhookEvent& event = waiting_[batch_];
      bytes += event.json.size();
      if ((batch_ != 0 && bytes > kPostBytesMax) || is_held_up(event) || !is_ready(event)) break;
    }
  }
  const auto batch_end = waiting_.begin() + static_cast<ptrdiff_t>(batch_);
  if (batch_ == 0 || !std::all_of(waiting_.begin(), batch_end, is_ready)) return;
  Send(waiting_, batch_, poster_, &WebhookQueue::OnPosted);
}

void WebhookQueue::OnPosted(const Status& status) {
  const bool is_refusal = !status.ok() && !IsOutage(*poster_.request);
  poster_.request.reset();
  // A server that has just refused an event gets no more benefit of the doubt.
  const bool has_refused = !aside_.empty() || !suspects_.empty() || singles_ != 0;
  if (status.ok() || (is_refusal && (++refusals_ == kRefusalsMax || has_refused))) {
    const size_t count = std::exchange(batch_, 0);
    refusals_ = 0;
    poster_.pause = Duration(0);
    singles_ -= std::min(singles_, count);
    if (status.ok()) {
      for (size_t i = 0; i < count; ++i) SettleFirst(waiting_, Fate::kPosted);
      if (!suspects_.empty() && retrier_.request == nullptr) retrier_.next.StartOnce(Duration(0));
    } else if (count == 1) {
      Suspect();
    } else {
      singles_ = count;
    }
  } else {
    poster_.pause = Longer(poster_.pause);
    poster_.next.StartOnce(poster_.pause);
  }
  while (!status.ok() && !waiting_.empty() && IsOld(waiting_.front())) {
    batch_ = singles_ = 0;
    SettleFirst(waiting_, Fate::kLost);
  }
  GoOn();
}

void WebhookQueue::Suspect() {
  if (suspects_.empty()) {
    accepted_before_suspects_ = accepted_;
    suspect_refusals_ = 0;
    if (retrier_.request == nullptr) retrier_.next.StartOnce(retrier_.pause = kPauseMin);
  }
  ++suspect_orders_[OrderOf(waiting_.front())];
  suspects_.push_back(std::move(waiting_.front()));
  waiting_.pop_front();
}

void WebhookQueue::PopSuspect(std::optional<Fate> fate) {
  const auto order = suspect_orders_.find(OrderOf(suspects_.front()));
  if (--order->second == 0) suspect_orders_.erase(order);
  suspect_refusals_ = 0;
  fate ? SettleFirst(suspects_, *fate) : SetAside(suspects_);
}

void WebhookQueue::SetAside(std::deque<WebhookEvent>& events) {
  WebhookEvent& event = events.front();
  const std::string key = event.subject.empty() ? std::to_string(++last_number_) : event.subject;
  const auto [aside, is_new] = aside_.try_emplace(key, Aside{{}, accepted_});
  if (is_new) turns_.push_back(key);
  aside->second.events.push_back(std::move(event));
  events.pop_front();
}

void WebhookQueue::Retry() {
  while (!suspects_.empty() && aside_.contains(suspects_.front().subject)) PopSuspect({});
  if (suspects_.empty() && turns_.empty()) return;
  auto& events = suspects_.empty() ? aside_.at(turns_.front()).events : suspects_;
  if (!events.front().subject.empty() && !owner_.IsReady(events.front())) return;
  Send(events, 1, retrier_,
       suspects_.empty() ? &WebhookQueue::OnRetried : &WebhookQueue::OnSuspectRetried);
}

void WebhookQueue::OnSuspectRetried(const Status& status) {
  const bool is_refusal = !status.ok() && !IsOutage(*retrier_.request);
  retrier_.request.reset();
  const bool takes_others = accepted_ != accepted_before_suspects_;
  // The server may have had no other event to take.
  const size_t refusals_max = suspects_.front().subject.empty() ? 2 : 5;
  if (status.ok()) {
    PopSuspect(Fate::kPosted);
  } else if (is_refusal && (takes_others || ++suspect_refusals_ == refusals_max)) {
    PopSuspect({});
  }
  while (!status.ok() && !suspects_.empty() && IsOld(suspects_.front())) PopSuspect(Fate::kLost);
  const bool goes_on = status.ok() || (is_refusal && takes_others);
  retrier_.pause = goes_on ? Duration(0) : Longer(retrier_.pause);
  retrier_.next.StartOnce(retrier_.pause);
}

void WebhookQueue::OnRetried(const Status& status) {
  const bool is_outage = !status.ok() && IsOutage(*retrier_.request);
  retrier_.request.reset();
  const auto aside = aside_.find(turns_.front());
  auto& [events, accepted] = aside->second;
  if (status.ok() || IsOld(events.front())) {
    const bool takes_others = !is_outage && accepted != accepted_;
    SettleFirst(events, status.ok() ? Fate::kPosted : takes_others ? Fate::kRefused : Fate::kLost);
  }
  if (events.empty() || !status.ok()) {
    if (!events.empty()) turns_.push_back(turns_.front());
    turns_.pop_front();
  }
  if (events.empty()) aside_.erase(aside);
  retrier_.pause = status.ok() || turns_.empty() ? Duration(0) : Longer(retrier_.pause);
  if (turns_.empty() || !suspects_.empty()) return GoOn();
  // Each has its turn about once in a pause.
  constexpr size_t kTurnsPerPauseMax = 300;
  retrier_.next.StartOnce(retrier_.pause /
                          static_cast<int64_t>(std::min(turns_.size(), kTurnsPerPauseMax)));
}

void WebhookQueue::Send(std::deque<WebhookEvent>& events, size_t count, Poster& poster,
                        void (WebhookQueue::*then)(const Status&)) {
  std::string body = fmt::format(R"({{"time_ms":{},"events":[)", events[count - 1].time_ms);
  for (size_t i = 0; i < count; ++i) {
    events[i].was_sent = true;
    body.append(i == 0 ? "" : ",").append(events[i].json);
  }
  body += "]}";
  const http_client::HttpGet::Post post = {
      fmt::format(
          "Content-Type: application/json\r\nX-Pusher-Key: {}\r\nX-Pusher-Signature: {}\r\n",
          app_->key, auth::HmacSha256Hex(app_->secrets.front(), body)),
      body};
  const auto on_outcome = [this, then](const StatusOr<std::string>& outcome) {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): `then` may destroy the request.
    const Status status = outcome.status();
    if (status.ok()) {
      ++accepted_;
      ++app_->state->webhooks;
    } else {
      ++app_->state->webhook_failures;
      failures_.Warn("webhook failed", {{"app", app_->id},
                                        {"host", target_->address.host},
                                        {"why", "its server " + MessageOf(status)}});
    }
    (this->*then)(status);
  };
  poster.request = std::make_unique<http_client::HttpGet>(
      reactor_, target_->address, http_client::HttpGet::Bounds(), on_outcome, post);
}

bool WebhookQueue::IsOld(const WebhookEvent& event) const {
  return reactor_.now() - event.since >= kEventAgeMax;
}

void WebhookQueue::SettleFirst(std::deque<WebhookEvent>& events, Fate fate) {
  const WebhookEvent event = std::move(events.front());
  events.pop_front();
  bytes_ -= event.json.size();
  Settle(event, fate, "their webhook has failed for five minutes");
}

void WebhookQueue::Settle(const WebhookEvent& event, Fate fate, std::string_view why) {
  if (fate != Fate::kPosted) CountLost(1, why);
  if (!event.subject.empty()) owner_.OnSettled(event, fate);
}

void WebhookQueue::CountLost(size_t events, std::string_view why) {
  if (events == 0) return;
  app_->state->webhook_events_lost += events;
  losses_.Warn("webhook events lost", {{"app", app_->id}, {"why", why}});
}

}  // namespace belfry::frontend::pusher
