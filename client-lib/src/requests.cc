// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/requests.h"

#include <utility>

#include "client-lib/src/client_core.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/make_error.h"
#include "common/headers.h"

namespace belfry::client {

void Requests::Ask(std::string_view topic, std::string_view payload, const RequestOptions& options,
                   Done done) {
  Begin({std::string(topic), std::string(payload), options, std::move(done)}, nullptr);
}

CancelFunction Requests::AskCancellably(std::string_view topic, std::string_view payload,
                                        const RequestOptions& options, Done done) {
  const auto id = std::make_shared<std::string>();
  Begin({std::string(topic), std::string(payload), options, std::move(done)}, id);
  return Queued([this, id] { Finish(*id, MakeError(ErrorCode::kCancelled)); });
}

void Requests::WhenIdle(std::function<void()> done) {
  Run([this, done = std::move(done)] { open_.empty() ? done() : when_idle_.push_back(done); });
}

void Requests::Begin(Request asked, std::shared_ptr<std::string> chosen_id) {
  asked.ends = DeadlineAfter(std::chrono::steady_clock::now(), asked.options.timeout);
  Run([this, asked = std::move(asked), chosen_id = std::move(chosen_id)]() mutable {
    const std::string id = NewId();
    if (chosen_id != nullptr) *chosen_id = id;
    Request& request = open_.emplace(id, std::move(asked)).first->second;
    if (const Status valid = ValidateTopic(request.topic, kTopicBytesMax); !valid.ok()) {
      return Finish(id, MakeError(ErrorCode::kBadTopic, MessageOf(valid)));
    }
    request.deadline = core_.SetAlarm(
        ToDuration(request.options.timeout), Queued([this, id] {
          Finish(id,
                 MakeError(ErrorCode::kTimeout, "no reply arrived within the request's timeout"));
        }));
    while (!unsent_.empty() && !open_.contains(unsent_.front())) unsent_.pop_front();
    unsent_.push_back(id);
    if (Open()) OnOpen();
  });
}

std::string Requests::NewId() {
  constexpr size_t kIdBytes = 12;
  if (random_.empty()) random_ = RandomBytes(20 * kIdBytes);
  std::string id = random_.substr(random_.size() - kIdBytes);
  random_.resize(random_.size() - kIdBytes);
  // Map six bits of each byte to a printable character.
  for (char& byte : id) byte = static_cast<char>('0' + (byte & 63));
  return id;
}

// Sends only during a session: a request carries its remaining time, so it must not wait in the
// publish queue.
void Requests::OnOpen() {
  if (std::exchange(awaits_session_, true)) return;
  core_.AfterWelcome(Queued([this] {
    awaits_session_ = false;
    for (; !unsent_.empty() && Open(); unsent_.pop_front()) Send(unsent_.front());
  }));
}

void Requests::OnFailed(const Error& error) {
  unsent_.clear();
  while (!open_.empty()) Finish(std::string(open_.begin()->first), error);
}

void Requests::Send(const std::string& id) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  Request& request = found->second;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(request.ends - std::chrono::steady_clock::now());
  if (left.count() <= 0) return;
  PublishOptions options;
  options.headers = std::move(request.options.headers);
  options.headers.emplace_back(kReplyToHeader, own_topic());
  options.headers.emplace_back(kRequestIdHeader, id);
  options.headers.emplace_back(kTimeoutHeader, std::to_string(left.count()));
  options.timeout = left;
  options.want_counts = true;
  std::string topic = request.topic;
  if (request.options.key) {
    options.key = *request.options.key;
    topic = ClientTopic{ClientTopic::Kind::kKey, request.topic}.Name(options.key);
  }
  core_.PublishInPlace(topic, std::exchange(request.payload, {}), options,
                       Queued([this, id](const AddResult& outcome) { OnPublished(id, outcome); }));
}

void Requests::OnPublished(const std::string& id, const PublishResult& outcome) {
  const auto found = open_.find(id);
  // If the publish result is unknown, replies may still arrive.
  if (found == open_.end() || outcome.kind == PublishResult::Kind::kUnknown) return;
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
  if (!open_.empty()) return;
  for (const auto& done : std::exchange(when_idle_, {})) done();
}

}  // namespace belfry::client
