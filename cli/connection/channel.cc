// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/channel.h"

#include <chrono>
#include <utility>

#include "cli/connection/admin_problem.h"
#include "cli/text/advice.h"
#include "net/rpc/client_stream.h"

namespace belfry::cli {
namespace {

// Reading pauses while more than this many bytes wait for the caller.
constexpr size_t kWaitingBytesMax = 1 << 20;

rpc::ClientOptions WithPatience(rpc::ClientOptions options) {
  // Each call has its own deadline, so these timeouts only detect a server that is gone for good.
  options.connect_timeout = std::chrono::minutes(1);
  options.ping_interval = std::chrono::seconds(20);
  return options;
}

}  // namespace

class Channel::Receiver final : public rpc::CallHandler {
 public:
  Receiver(Channel& channel, std::shared_ptr<Responses> responses)
      : channel_(channel), responses_(std::move(responses)) {}

  void OnMessage(std::string_view message) override {
    const MutexLock lock(channel_.mutex_);
    responses_->messages.emplace_back(message);
    responses_->bytes += message.size();
    if (responses_->bytes > kWaitingBytesMax) responses_->call->PauseReading();
    channel_.changed_.notify_all();
  }
  void OnClosed(const Status& how) override {
    const MutexLock lock(channel_.mutex_);
    responses_->call = nullptr;
    responses_->end = how;
    channel_.changed_.notify_all();
  }

 private:
  Channel& channel_;
  const std::shared_ptr<Responses> responses_;
};

Channel::Channel(reactor::Reactor& reactor, rpc::ClientOptions options)
    : reactor_(reactor), options_(WithPatience(std::move(options))) {}

Channel::~Channel() {
  reactor_.Call([this] { connection_.reset(); });
  // Wait for the reactor's next turn, which finishes destroying the connection.
  reactor_.Call([] {});
}

void Channel::SetLink(Link link, const Status& why) {
  const MutexLock lock(mutex_);
  link_ = link;
  why_closed_ = why;
  changed_.notify_all();
}

void Channel::OnDraining() {
  {
    const MutexLock lock(mutex_);
    is_retired_ = true;
  }
  SetLink(Link::kClosed, Unavailable("the server is shutting down"));
}

void Channel::Cancel() {
  const MutexLock lock(mutex_);
  cancelled_ = true;
  changed_.notify_all();
}

Status Channel::Connect(Duration patience) {
  const Instant deadline = std::chrono::steady_clock::now() + patience;
  reactor_.Call([this] {
    {
      const MutexLock lock(mutex_);
      if (link_ != Link::kClosed) return;
      link_ = Link::kDialling;
      is_retired_ = false;
    }
    connection_ = std::make_unique<rpc::ClientConnection>(
        reactor_, options_, static_cast<rpc::ClientConnection::Owner&>(*this));
  });
  MutexLock lock(mutex_);
  while (link_ == Link::kDialling && !cancelled_) {
    if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) {
      return DeadlineExceeded("timed out waiting for a connection");
    }
  }
  return cancelled_ ? Cancelled("interrupted") : why_closed_;
}

bool Channel::Open(std::string_view path, const rpc::CallOptions& options,
                   const std::string& request, const std::shared_ptr<Responses>& responses) {
  bool has_begun = false;
  reactor_.Call([&] {
    has_begun = connection_ != nullptr && connection_->Open(path, options, [&](rpc::Call& call) {
      responses->call = &call;
      call.StartMessage(request.size()).Append(request);
      call.Finish(Status());
      return std::make_unique<Receiver>(*this, responses);
    });
  });
  return has_begun;
}

std::optional<std::string> Channel::Next(Responses& responses, Instant deadline, Status& end) {
  MutexLock lock(mutex_);
  while (responses.messages.empty() && !responses.end && !cancelled_) {
    if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) break;
  }
  if (cancelled_ || responses.messages.empty()) {
    end = cancelled_ ? Cancelled("interrupted")
                     : responses.end.value_or(DeadlineExceeded(std::string(kNoDataInTime)));
    return std::nullopt;
  }
  std::string message = std::move(responses.messages.front());
  responses.messages.pop_front();
  const bool was_paused = responses.bytes > kWaitingBytesMax;
  responses.bytes -= message.size();
  // The reference stays valid, because Call waits for the reactor before it frees `responses`.
  if (was_paused && responses.bytes <= kWaitingBytesMax) {
    reactor_.Post([&responses] {
      if (responses.call != nullptr) responses.call->ResumeReading();
    });
  }
  return message;
}

Status Channel::Call(std::string_view path, const rpc::CallOptions& options,
                     const std::string& request, Duration patience,
                     const std::function<bool(std::string_view)>& take) {
  // A node that is being drained retires its connections, even one that it has only just accepted.
  constexpr int kAttemptsMax = 3;
  for (int attempt = 1;; ++attempt) {
    Status end = Try(path, options, request, patience, take);
    if (attempt == kAttemptsMax || MessageOf(end) != rpc::kCallNotAccepted) return end;
  }
}

Status Channel::Try(std::string_view path, const rpc::CallOptions& options,
                    const std::string& request, Duration patience,
                    const std::function<bool(std::string_view)>& take) {
  if (const MutexLock lock(mutex_); cancelled_) return Cancelled("interrupted");
  Instant deadline = std::chrono::steady_clock::now() + patience;
  const auto responses = std::make_shared<Responses>();
  // Try the existing connection without checking it first, because a GOAWAY may follow the check.
  if (!Open(path, options, request, responses)) {
    const Status connected = Connect(patience);
    if (!connected.ok() || !Open(path, options, request, responses)) {
      if (const MutexLock lock(mutex_); is_retired_) return Unavailable(rpc::kCallNotAccepted);
      if (connected.ok()) return Unavailable("the server closed the connection");
      if (connected.code() != StatusCode::kUnavailable) return connected;
      return Unavailable(ConnectFailure(MessageOf(connected), options_.tls_context != nullptr));
    }
  }
  Status end;
  while (const std::optional<std::string> message = Next(*responses, deadline, end)) {
    if (!take(*message)) break;
    deadline = std::chrono::steady_clock::now() + patience;
  }
  reactor_.Call([&responses] {
    if (responses->call != nullptr) responses->call->Finish(Cancelled("the caller has left"));
  });
  const MutexLock lock(mutex_);
  // A broken connection also ends its calls with UNAVAILABLE, but then the link is already closed.
  return responses->end == end && link_ == Link::kOpen ? AsAnswer(end) : end;
}

}  // namespace belfry::cli
