// SPDX-License-Identifier: Apache-2.0
//
// Who a Redis client is: until it says AUTH, the user of its certificate or the default user, as in
// Redis.
//
// Threads: Confined to the client's reactor. Ownership: by its conversation; context and broker
// outlive it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/api/caller.h"
#include "broker/api/login_attempt.h"
#include "broker/frontend/redis/redis_context.h"

namespace belfry::frontend::redis {

class ClientLogin {
 public:
  // `peer` outlives it. `on_answer`: see Answer::kLater.
  ClientLogin(const RedisContext& context, core::Broker& broker, const rpc::PeerInfo& peer,
              std::function<void()> on_answer);

  // It may do more than log in.
  bool in() const { return in_; }
  // It was in, and is no user any more.
  bool TakeEnd();
  // None: there is neither a password nor a user, so that a login with a password alone is a
  // mistake.
  bool asked_for() const;
  api::Caller& caller() { return caller_; }
  rights::Guard& guard() { return caller_.guard(); }

  // kFull: the user has as many connections as it may. kBusy: too many clients log in; it may try
  // again. kLater: the password is being checked. `on_answer` is called, and the same question then
  // has its answer.
  enum class Answer : uint8_t { kYes, kNo, kFull, kLater, kBusy };
  Answer Try(std::string_view user, std::string_view password);
  bool waiting() const { return attempt_.has_value(); }
  // As at the beginning.
  void Reset();

 private:
  using Result = auth::Authenticator::Result;

  bool has_users() const;
  Answer TakeResult(const Result& result);

  const RedisContext& context_;
  const rpc::PeerInfo& peer_;
  const std::function<void()> on_answer_;
  api::Caller caller_;
  bool in_ = false;
  // The last question that had to wait, and its answer.
  std::optional<api::LoginAttempt> attempt_;
  auth::Credentials asked_;
  std::optional<Result> answer_;
};

}  // namespace belfry::frontend::redis
