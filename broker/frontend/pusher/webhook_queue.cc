// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhook_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "broker/auth/digests.h"
#include "broker/frontend/pusher/json.h"

namespace belfry::frontend::pusher {
namespace {

constexpr size_t kQueueBytesMax = 16 << 20;
constexpr size_t kPostEventsMax = 100;
// Of a body with more than one event. Express takes 100 kB by default.
constexpr size_t kPostBytesMax = 64 << 10;
constexpr Duration kPauseMin = std::chrono::seconds(1);
constexpr Duration kPauseMax = std::chrono::seconds(30);
constexpr Duration kEventAgeMax = std::chrono::minutes(5);

}  // namespace

WebhookQueue::WebhookQueue(const api::Context& context, reactor::Reactor& reactor,
                           std::shared_ptr<const App> app)
    : reactor_(reactor),
      clock_(context.clock),
      app_(std::move(app)),
      failures_(context.log, context.clock),
      losses_(context.log, context.clock),
      next_post_(reactor, [this] { Post(); }) {}

void WebhookQueue::Add(std::string_view name, std::string_view channel, std::string_view more) {
  if (!app_->Posts(name)) return;
  std::string json = fmt::format(R"({{"name":"{}","channel":{}{}}})", name, Quote(channel), more);
  if (bytes_ + json.size() > kQueueBytesMax) return Lose(1, "the queue is full");
  bytes_ += json.size();
  waiting_.push_back({std::move(json), reactor_.now()});
  if (request_ == nullptr && !next_post_.active()) next_post_.StartOnce(Duration(0));
}

void WebhookQueue::Post() {
  if (body_.empty()) {
    std::string events;
    for (posted_ = 0; posted_ < std::min(waiting_.size(), kPostEventsMax); ++posted_) {
      const std::string& event = waiting_[posted_].json;
      if (posted_ != 0 && events.size() + event.size() > kPostBytesMax) break;
      events.append(posted_ == 0 ? "" : ",").append(event);
    }
    body_ =
        fmt::format(R"({{"time_ms":{},"events":[{}]}})", clock_.WallUnixMicros() / 1000, events);
  }
  const auth::HttpGet::Post post = {
      fmt::format(
          "Content-Type: application/json\r\nX-Pusher-Key: {}\r\nX-Pusher-Signature: {}\r\n",
          app_->key, auth::HmacSha256Hex(app_->secret, body_)),
      body_};
  request_ = std::make_unique<auth::HttpGet>(
      reactor_, *app_->webhook, auth::HttpGet::Bounds(),
      [this](const StatusOr<std::string>& outcome) { OnPosted(outcome.status()); }, post);
}

void WebhookQueue::OnPosted(const Status& status) {
  if (status.ok()) {
    ++app_->state->webhooks;
    pause_ = Duration(0);
    Pop(posted_);
  } else {
    ++app_->state->webhook_failures;
    failures_.Warn("webhook failed",
                   {{"app", app_->id}, {"why", "its server " + MessageOf(status)}});
    pause_ = std::clamp(2 * pause_, kPauseMin, kPauseMax);
    const auto young = std::ranges::find_if(waiting_, [this](const Waiting& event) {
      return reactor_.now() - event.since < kEventAgeMax;
    });
    if (const auto old = static_cast<size_t>(young - waiting_.begin()); old != 0) {
      Lose(old, "their webhook has failed for five minutes");
      Pop(old);
    }
  }
  if (!waiting_.empty()) next_post_.StartOnce(pause_);
  request_.reset();
}

void WebhookQueue::Pop(size_t count) {
  for (; count != 0; --count, waiting_.pop_front()) bytes_ -= waiting_.front().json.size();
  body_.clear();
}

void WebhookQueue::Lose(size_t count, std::string_view why) {
  app_->state->webhook_events_lost += count;
  losses_.Warn("webhook events lost", {{"app", app_->id}, {"why", why}});
}

}  // namespace belfry::frontend::pusher
