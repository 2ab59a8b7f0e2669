// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/requests.h"

#include <absl/hash/hash.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/make_error.h"
#include "common/headers.h"

namespace belfry::client {

void Requests::Ask(std::string_view topic, std::string_view payload, const RequestOptions& options,
                   Done done) {
  Request asked{std::string(topic), std::string(payload), options, std::move(done)};
  Run([this, asked = std::move(asked)]() mutable {
    const std::string id = NewId();
    Request& request = open_.emplace(id, std::move(asked)).first->second;
    if (const Status valid = ValidateTopic(request.topic, kTopicBytesMax); !valid.ok()) {
      return Finish(id, MakeError(ErrorCode::kBadTopic, MessageOf(valid)));
    }
    request.deadline = core_.SetAlarm(
        ToDuration(request.options.timeout), Queued([this, id] {
          Finish(id,
                 MakeError(ErrorCode::kTimeout, "no reply arrived within the request's timeout"));
        }));
    if (Open()) return Send(id);
    unsent_.push_back(id);
  });
}

std::string Requests::NewId() {
  constexpr size_t kIdBytes = 12;
  if (random_.empty()) random_ = RandomBytes(20 * kIdBytes);
  std::string id = random_.substr(random_.size() - kIdBytes);
  random_.resize(random_.size() - kIdBytes);
  // Six bits of each byte, as printable characters.
  for (char& byte : id) byte = static_cast<char>('0' + (byte & 63));
  return id;
}

void Requests::OnOpen() {
  for (const std::string& id : std::exchange(unsent_, {})) Send(id);
}

void Requests::OnFailed(const Error& error) {
  unsent_.clear();
  while (!open_.empty()) Finish(std::string(open_.begin()->first), error);
}

void Requests::Send(const std::string& id) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  Request& request = found->second;
  PublishOptions options;
  options.headers = std::move(request.options.headers);
  options.headers.emplace_back(kReplyToHeader, own_topic());
  options.headers.emplace_back(kRequestIdHeader, id);
  options.timeout = request.options.timeout;
  options.want_counts = true;
  std::string topic = request.topic;
  if (request.options.key) {
    options.key = *request.options.key;
    topic = ClientTopic{ClientTopic::Kind::kKey, request.topic}.Name(options.key);
  }
  core_.PublishInPlace(topic, std::exchange(request.payload, {}), options,
                       Queued([this, id](const AddOutcome& outcome) { OnPublished(id, outcome); }));
}

void Requests::OnPublished(const std::string& id, const PublishOutcome& outcome) {
  const auto found = open_.find(id);
  // If the outcome is unknown, replies may still come.
  if (found == open_.end() || outcome.kind == PublishOutcome::Kind::kUnknown) return;
  if (!outcome.ok()) return Finish(id, outcome.error);
  found->second.subscribers = outcome.subscribers;
  FinishIfAnswered(id);
}

void Requests::OnOwnMessage(const Message& reply) {
  const std::string id(reply.key());
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  Request& request = found->second;
  if (const std::optional<std::string_view> why = reply.Header(kErrorHeader)) {
    if (request.failed++ == 0) request.replies.error = MakeError(ErrorCode::kRequestFailed, *why);
  } else {
    request.replies.messages.push_back(reply);
  }
  FinishIfAnswered(id);
}

void Requests::FinishIfAnswered(const std::string& id) {
  const Request& request = open_.at(id);
  const size_t answers = request.replies.messages.size() + request.failed;
  if (answers == 0 && request.subscribers == 0u) {
    const std::string key = request.options.key ? "key " + *request.options.key + " of " : "";
    return Finish(id,
                  MakeError(ErrorCode::kNobodyThere, "no responders for " + key + request.topic));
  }
  const bool enough = request.options.replies != 0 && answers >= request.options.replies;
  if (enough || (request.subscribers && answers >= *request.subscribers)) Finish(id, Error());
}

void Requests::Finish(const std::string& id, Error error) {
  auto finished = open_.extract(id);
  if (finished.empty()) return;
  Request& request = finished.mapped();
  core_.CancelAlarm(request.deadline);
  if (request.replies.ok()) request.replies.error = std::move(error);
  request.done(std::move(request.replies));
}

// ---- replies

bool Requests::IsFirstReply(std::string_view filter, const Message& request) {
  constexpr size_t kRememberedMax = 10'000;
  // With the time, because other clients may use an id again.
  const size_t hash =
      absl::Hash<std::tuple<std::string_view, std::string_view, std::string_view, int64_t>>()(
          {filter, request.Header(kReplyToHeader).value_or(""),
           request.Header(kRequestIdHeader).value_or(""),
           request.time().time_since_epoch().count()});
  MutexLock lock(mutex_);
  if (!replied_.insert(hash).second) return false;
  replied_order_.push_back(hash);
  if (replied_order_.size() > kRememberedMax) {
    replied_.erase(replied_order_.front());
    replied_order_.pop_front();
  }
  return true;
}

void Reply(ClientCore& core, const Message& request, std::string_view payload,
           std::optional<std::string> error) {
  const std::string_view mailbox = request.Header(kReplyToHeader).value_or("");
  // Otherwise a requester could publish to any topic with the rights of this client.
  if (!ClientTopic::Is(ClientTopic::Kind::kMailbox, mailbox)) return;
  PublishOptions options;
  options.ack = AckLevel::kNone;
  options.key = request.Header(kRequestIdHeader).value_or("");
  constexpr size_t kErrorBytesMax = 1024;
  if (error) options.headers.emplace_back(kErrorHeader, error->substr(0, kErrorBytesMax));
  core.PublishToClient(mailbox, payload, options);
}

MessageHandler Serving(ClientCore& core, std::string filter, RequestHandler handler) {
  return [core = core.weak_from_this(), filter = std::move(filter),
          handler = std::move(handler)](const Message& request) {
    const auto alive = core.lock();
    if (alive == nullptr || !request.Header(kReplyToHeader)) return;
    std::string payload;
    std::optional<std::string> error;
    CallGuarded([&] { payload = handler(request); }, [&](std::string_view what) { error = what; });
    if (alive->requests().IsFirstReply(filter, request)) Reply(*alive, request, payload, error);
  };
}

}  // namespace belfry::client
