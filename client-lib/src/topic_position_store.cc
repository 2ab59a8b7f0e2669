// SPDX-License-Identifier: Apache-2.0
#include "belfry/topic_position_store.h"

#include <fmt/format.h>

#include <chrono>
#include <string_view>
#include <utility>

#include "client-lib/src/make_error.h"
#include "client-lib/src/positions_json.h"

namespace belfry {
namespace {

constexpr std::chrono::seconds kBrokerPatience{5};

// Omits the application's client id, executor and callbacks. Otherwise the two clients would take
// over each other's session, and a handler that subscribes would wait for its own thread.
ClientOptions OptionsForStore(const ClientOptions& given) {
  ClientOptions options;
  options.endpoints = given.endpoints;
  options.tls = given.tls;
  options.connect_timeout = given.connect_timeout;
  options.reconnect_backoff_min = given.reconnect_backoff_min;
  options.reconnect_backoff_max = given.reconnect_backoff_max;
  // Load and Save return the errors.
  options.on_notice = [](const Error&) {};
  // The store may be destroyed on a shared loop, which then waits for this client.
  options.event_loop = EventLoop::kOwn;
  return options;
}

Error StoreError(std::string_view topic, std::string_view name, const Error& cause) {
  Error error = client::MakeError(
      ErrorCode::kPositionStore,
      fmt::format("the positions of {} in topic {}: {}", name, topic, cause.text));
  error.retryable = cause.retryable;
  return error;
}

}  // namespace

TopicPositionStore::TopicPositionStore(std::string topic, const ClientOptions& options, Login login)
    : topic_(std::move(topic)),
      client_(Client::Create(OptionsForStore(options), std::move(login), &bad_options_)) {}

Error TopicPositionStore::Load(const std::string& name, std::optional<Positions>* positions) {
  if (client_ == nullptr) return StoreError(topic_, name, bad_options_);
  // Get tries each node only once, and gives the reason if there is still no connection.
  client_->WaitUntilConnected(kBrokerPatience);
  Error error;
  const std::optional<Message> value = client_->Get(topic_, name, &error, kBrokerPatience);
  if (!error.ok()) return StoreError(topic_, name, error);
  if (!value) return {};
  *positions = client::PositionsFromJson(value->payload());
  if (*positions) return {};
  error.text =
      "the value is corrupt; repair it, or remove it to use the subscription's start position";
  return StoreError(topic_, name, error);
}

Error TopicPositionStore::Save(const std::string& name, const Positions& positions) {
  if (client_ == nullptr) return StoreError(topic_, name, bad_options_);
  // A client that closes while the broker is unreachable waits only once, not once per
  // subscription.
  if (last_save_failed_ && client_->state() != State::kConnected) {
    return StoreError(topic_, name, client::MakeError(ErrorCode::kConnectionLost));
  }
  PutOptions options;
  options.timeout = kBrokerPatience;
  const PublishResult outcome =
      client_->Put(topic_, name, client::PositionsToJson(positions), options).get();
  last_save_failed_ = !outcome.ok();
  return outcome.ok() ? Error() : StoreError(topic_, name, outcome.error);
}

}  // namespace belfry
