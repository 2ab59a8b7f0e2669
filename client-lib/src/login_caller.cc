// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/login_caller.h"

#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/make_error.h"
#include "common/authorization.h"

namespace belfry::client {

struct LoginCaller::Asked {
  Login login;
  ThrewCall on_threw;

  LoginAnswer Answer() const {
    Credentials credentials;
    CallGuarded([&] { credentials = login(); },
                [&](std::string_view what) {
                  on_threw(what);
                  credentials.error = MakeError(ErrorCode::kHandlerThrew,
                                                std::string("the login threw: ").append(what));
                });
    if (credentials.error) return {.error = std::move(credentials.error)};
    if (credentials.user.empty() == credentials.token.empty()) {
      return {.error = MakeError(ErrorCode::kInvalidOption,
                                 "login: provide a user and a password, or a token")};
    }
    StatusOr<std::string> authorization =
        credentials.token.empty() ? PasswordAuthorization(credentials.user, credentials.password)
                                  : TokenAuthorization(credentials.token);
    if (!authorization.ok()) {
      return {.error = MakeError(ErrorCode::kInvalidOption,
                                 "login: " + MessageOf(authorization.status()))};
    }
    return {.authorization = *std::move(authorization), .token = std::move(credentials.token)};
  }
};

LoginCaller::LoginCaller(Login login, const std::shared_ptr<Executor>& executor, ThrewCall on_threw)
    : asked_(std::make_shared<Asked>(Asked{std::move(login), std::move(on_threw)})),
      runner_(std::make_shared<CallbackRunner>(executor)) {}

void LoginCaller::Ask(std::function<void(LoginAnswer)> then, std::function<bool()> has_left) {
  runner_->Post([asked = asked_, then = std::move(then), has_left = std::move(has_left)] {
    if (!has_left || !has_left()) then(asked->Answer());
  });
}

}  // namespace belfry::client
