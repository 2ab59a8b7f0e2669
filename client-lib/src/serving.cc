// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/serving.h"

#include <absl/hash/hash.h>
#include <absl/strings/numbers.h>

#include <tuple>
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/deadline.h"
#include "common/headers.h"
#include "common/topic/client_topics.h"

namespace belfry::client {

// Reads the headers of a request.
class RequestEnvelope {
 public:
  explicit RequestEnvelope(const Message& request) : request_(request) {}

  std::string_view mailbox() const { return request_.Header(kReplyToHeader).value_or(""); }
  std::string_view id() const { return request_.Header(kRequestIdHeader).value_or(""); }
  // Only a mailbox is a valid reply address. Otherwise a requester could publish to any topic with
  // this client's permissions.
  bool is_request() const { return ClientTopic::Is(ClientTopic::Kind::kMailbox, mailbox()); }
  // Returns true if the message is a request whose requester is still waiting.
  bool is_open() const {
    int64_t millis = 0;
    const std::string_view timeout = request_.Header(kTimeoutHeader).value_or("");
    if (!absl::SimpleAtoi({timeout.data(), timeout.size()}, &millis)) return is_request();
    const Instant ends =
        DeadlineAfter(request_.record_->arrived, std::chrono::milliseconds(millis));
    return is_request() && std::chrono::steady_clock::now() < ends;
  }
  PublishOptions ReplyOptions(const std::optional<std::string>& error) const {
    constexpr size_t kErrorBytesMax = 1024;
    PublishOptions options;
    options.ack = AckLevel::kNone;
    options.key = id();
    if (error) options.headers.emplace_back(kErrorHeader, error->substr(0, kErrorBytesMax));
    return options;
  }

 private:
  const Message& request_;
};

Server Serving::MakeServer(const std::string& subscriber, RequestHandler handler) {
  const std::weak_ptr<ClientCore> core = core_.weak_from_this();
  return {.answer =
              [this, core, subscriber, handler = std::move(handler)](const Message& request) {
                if (const auto alive = core.lock()) Answer(subscriber, handler, request);
              },
          .decline =
              [this, core, subscriber](const Message& request) {
                if (const auto alive = core.lock()) Decline(subscriber, request);
              }};
}

void Serving::Answer(std::string_view subscriber, const RequestHandler& handler,
                     const Message& request) {
  if (!RequestEnvelope(request).is_open()) return;
  std::string payload;
  std::optional<std::string> error;
  CallGuarded([&] { payload = handler(request); }, [&](std::string_view what) { error = what; });
  if (IsFirstReply(subscriber, request)) Reply(request, payload, error);
}

void Serving::Decline(std::string_view subscriber, const Message& request) {
  const RequestEnvelope envelope(request);
  if (!envelope.is_open() || !IsFirstReply(subscriber, request)) return;
  declined_ = true;
  // Publish in place, because this may be the network thread, which must not wait for buffer space.
  core_.PublishInPlace(envelope.mailbox(), "",
                       envelope.ReplyOptions("the server closed before it started the request"),
                       [](const AddResult&) {});
}

void Serving::Reply(const Message& request, std::string_view payload,
                    const std::optional<std::string>& error) {
  const RequestEnvelope envelope(request);
  if (!envelope.is_request()) return;
  Error refused = core_.PublishToClient(envelope.mailbox(), payload, envelope.ReplyOptions(error));
  if (refused.ok()) return;
  refused.text = "cannot send a reply: " + refused.text;
  if (refused.code == Error::kPayloadTooLarge) {
    core_.PublishToClient(envelope.mailbox(), "", envelope.ReplyOptions(refused.text));
  }
  core_.TellNotice(std::move(refused));
}

bool Serving::IsFirstReply(std::string_view subscriber, const Message& request) {
  constexpr size_t kRememberedMax = 10'000;
  const RequestEnvelope envelope(request);
  // The hash includes the time, because other clients may reuse an id.
  const size_t hash =
      absl::Hash<std::tuple<std::string_view, std::string_view, std::string_view, int64_t>>()(
          {subscriber, envelope.mailbox(), envelope.id(),
           request.time().time_since_epoch().count()});
  const MutexLock lock(mutex_);
  if (!replied_.insert(hash).second) return false;
  replied_order_.push_back(hash);
  if (replied_order_.size() > kRememberedMax) {
    replied_.erase(replied_order_.front());
    replied_order_.pop_front();
  }
  return true;
}

void Serving::Add(const std::shared_ptr<LocalSubscription>& server) {
  const MutexLock lock(mutex_);
  if (servers_.size() == servers_.capacity()) {
    std::erase_if(servers_, [](const auto& known) { return known.expired(); });
    servers_.reserve(2 * servers_.size());
  }
  servers_.push_back(server);
}

bool Serving::Stop(Instant until) {
  std::vector<std::shared_ptr<LocalSubscription>> servers;
  {
    const MutexLock lock(mutex_);
    for (const auto& known : servers_) {
      if (auto server = known.lock()) servers.push_back(std::move(server));
    }
  }
  for (const auto& server : servers) server->BeginEnd();
  bool in_time = true;
  for (const auto& server : servers) in_time = server->AwaitEnd(until) && in_time;
  return in_time;
}

}  // namespace belfry::client
