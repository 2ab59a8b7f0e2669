// SPDX-License-Identifier: Apache-2.0
//
// Calls the application's Login, one call at a time, on a dedicated executor: a Login may be slow,
// and must delay neither heartbeats nor handlers.
//
// Lifecycle: shared by everything that makes connections; keeps its executor alive.
// Threads: Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "belfry/executor.h"
#include "belfry/login.h"
#include "client-lib/src/callback_runner.h"

namespace belfry::client {

struct LoginAnswer {
  // Set if there are no credentials, or if they cannot be sent.
  Error error = {};
  // The value of a call's "authorization" metadata.
  std::string authorization = {};
  // The token that renews a session. Empty for a password login.
  std::string token = {};
};

class LoginCaller {
 public:
  // Receives the text of an exception that the Login threw.
  using ThrewCall = std::function<void(std::string_view what)>;

  LoginCaller(Login login, const std::shared_ptr<Executor>& executor, ThrewCall on_threw);

  // Calls the Login and then `then` on the executor. Skips both if `has_left` returns true by then.
  void Ask(std::function<void(LoginAnswer)> then, std::function<bool()> has_left = nullptr);

  CallbackRunner& runner() { return *runner_; }

 private:
  struct Asked;

  const std::shared_ptr<const Asked> asked_;  // shared with posted tasks
  const std::shared_ptr<CallbackRunner> runner_;
};

}  // namespace belfry::client
