// SPDX-License-Identifier: Apache-2.0
//
// Asks the application who this client is, one question after the other, on an executor of its own:
// the answer may take long, and neither heartbeats nor handlers may wait for it.
//
// Lifecycle: shared by all that make connections; keeps its executor.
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
  // Why there are no credentials, or none that can be sent.
  Error error = {};
  // The metadata "authorization" of a call.
  std::string authorization = {};
  // What renews a session; empty if a password stands for the user.
  std::string token = {};
};

class LoginCaller {
 public:
  // The application's function threw; what it said.
  using ThrewCall = std::function<void(std::string_view what)>;

  LoginCaller(Login login, const std::shared_ptr<Executor>& executor, ThrewCall on_threw);

  // `then` runs on the executor, too, unless `has_left` says by its turn that nobody waits.
  void Ask(std::function<void(LoginAnswer)> then, std::function<bool()> has_left = nullptr);

  CallbackRunner& runner() { return *runner_; }

 private:
  struct Asked;

  const std::shared_ptr<const Asked> asked_;  // also the tasks'
  const std::shared_ptr<CallbackRunner> runner_;
};

}  // namespace belfry::client
