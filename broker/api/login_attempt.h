// SPDX-License-Identifier: Apache-2.0
//
// Authenticates a client, and logs a refusal. Most attempts have their result immediately; a
// password that was not seen before is checked on another thread.
//
// Threads: Confined to the client's reactor. Ownership: may be moved, and destroyed at any time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/api/context.h"
#include "net/rpc/call.h"

namespace belfry::api {

class LoginAttempt {
 public:
  using Result = auth::Authenticator::Result;
  using Done = std::function<void(const Result&)>;

  LoginAttempt(const Context& context, core::Broker& home, const rpc::PeerInfo& peer,
               const StatusOr<auth::Credentials>& credentials);

  // Empty while the password is being checked.
  const std::optional<Result>& result() const { return result_; }
  // Call only if result() is empty. `done` runs in a later turn, unless the attempt was destroyed.
  void Then(Done done) { *done_ = std::move(done); }

 private:
  std::optional<Result> result_;
  std::shared_ptr<Done> done_ = std::make_shared<Done>();
};

}  // namespace belfry::api
