// SPDX-License-Identifier: Apache-2.0
//
// The identity of a Redis client. Until AUTH, it is the user of the client's certificate or, as in
// Redis, the default user.
//
// Threads: Confined to the client's reactor. Ownership: owned by its conversation; context and
// broker outlive it.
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
  // `peer` must outlive this object. See Answer::kLater for `on_answer`.
  ClientLogin(const RedisContext& context, core::Broker& broker, const rpc::PeerInfo& peer,
              std::function<void()> on_answer);

  // Whether the client is authenticated, and so may run more than the login commands.
  bool in() const { return in_; }
  // Returns true once if the client was authenticated, but its user has since been revoked.
  bool TakeEnd();
  // Whether a password or users are configured. If not, AUTH with only a password is an error.
  bool asked_for() const;
  api::Caller& caller() { return caller_; }
  rights::Guard& guard() { return caller_.guard(); }

  // kFull means that the user is at its connection limit. kBusy means that too many logins are
  // pending, and the client may retry. kLater means that the password is being checked: after
  // `on_answer` is called, Try with the same credentials returns the result.
  enum class Answer : uint8_t { kYes, kNo, kFull, kLater, kBusy };
  Answer Try(std::string_view user, std::string_view password);
  bool waiting() const { return attempt_.has_value(); }
  // Restores the identity that the client had when it connected.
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
  // The last login that had to wait: its attempt, credentials and result.
  std::optional<api::LoginAttempt> attempt_;
  auth::Credentials asked_;
  std::optional<Result> answer_;
};

}  // namespace belfry::frontend::redis
