// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/frontend/pusher/socket.h"
#include "broker/frontend/pusher/socket_channel.h"

namespace belfry::frontend::pusher {

belfry::http::WebSocket::Limits LimitsOf(const config::PusherConfig& app, bool may_resume) {
  // Beside the requests that have limits of their own: pings, fragments, unsubscribes.
  constexpr double kOtherFramesPerSecond = 100;
  // A name, and a position in each store of a large cluster.
  constexpr uint64_t kResumeBytesEach = 2 << 10;
  const double rate = kOtherFramesPerSecond +
                      static_cast<double>(app.client_events_per_second + app.subscribes_per_second);
  const uint64_t resume_bytes = may_resume ? (app.channels + 1) * kResumeBytesEach : 0;
  return {.message_bytes_max = std::max(app.message_bytes, resume_bytes),
          .frames_per_second = rate,
          .frames_burst = 10 * rate + 4 * static_cast<double>(app.channels),
          .silence = kActivityTimeout,
          .silent_code = static_cast<uint16_t>(Code::kNoPong)};
}

void Socket::EndResuming() {
  if (std::exchange(may_resume_, false)) wire_.SetLimits(LimitsOf(*app_, may_resume_));
}

void Socket::Submit(Delayed request) {
  if (delayed_.empty() && DelayOf(request) == Duration(0)) return Take(request);
  delayed_.push_back(std::move(request));
  size_t bytes = 0;
  for (const Delayed& one : delayed_) bytes += one.data.size();
  if (delayed_.size() > 2 * app_->channels ||
      bytes > LimitsOf(*app_, /*may_resume=*/true).message_bytes_max) {
    // The client comes back with only the channels that it still wants.
    ++app_->state->refused;
    return CloseWith(wire_, Code::kOverCapacity,
                     "too many subscriptions (pusher.subscribes_per_second)");
  }
  if (next_delayed_ == nullptr) {
    next_delayed_ =
        std::make_unique<reactor::Timer>(wire_.connection().reactor(), [this] { TakeDelayed(); });
  }
  if (!next_delayed_->active()) next_delayed_->StartOnce(DelayOf(delayed_.front()));
}

void Socket::TakeDelayed() {
  while (!delayed_.empty() && !wire_.closed()) {
    const Duration delay = DelayOf(delayed_.front());
    if (delay > Duration(0)) return next_delayed_->StartOnce(delay);
    const Delayed request = std::move(delayed_.front());
    delayed_.erase(delayed_.begin());
    Take(request);
  }
  delayed_.shrink_to_fit();
}

Duration Socket::DelayOf(const Delayed& request) {
  // pusher-js leaves a pending channel only when that subscription has succeeded.
  constexpr Duration kLeavingTime = std::chrono::seconds(2);
  constexpr Duration kLookEvery = std::chrono::milliseconds(50);
  const Instant now = caller().broker().now();
  const bool is_full = request.channel && channels_.size() >= app_->channels &&
                       !channels_.contains(*request.channel);
  return is_full && now - subscribed_at_ < kLeavingTime ? kLookEvery : subscribes_.Wait(now);
}

void Socket::Take(const Delayed& request) {
  (void)subscribes_.Take(caller().broker().now());
  const Fields fields = Fields::Parse(request.data);
  request.channel ? OnSubscribe(fields) : OnSignIn(fields);
}

}  // namespace belfry::frontend::pusher
