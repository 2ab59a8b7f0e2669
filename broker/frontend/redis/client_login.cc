// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/client_login.h"

#include <utility>

namespace belfry::frontend::redis {

ClientLogin::ClientLogin(const RedisContext& context, core::Broker& broker,
                         const rpc::PeerInfo& peer, std::function<void()> on_answer)
    : context_(context),
      peer_(peer),
      on_answer_(std::move(on_answer)),
      caller_(context.shared, broker, peer, nullptr) {
  caller_.Name("redis");
  Reset();
}

bool ClientLogin::has_users() const { return context_.shared.authenticator.users().Get()->any(); }

bool ClientLogin::asked_for() const { return context_.is_password || has_users(); }

void ClientLogin::Reset() {
  answer_.reset();
  caller_.LeavePlace();
  caller_.Become(*context_.shared.authenticator.Unproven(peer_.principal));
  in_ = has_users() ? !guard().nobody() : !context_.is_password;
}

bool ClientLogin::TakeEnd() {
  if (!in_ || !guard().TakeChange() || !guard().nobody()) return false;
  in_ = false;
  return true;
}

ClientLogin::Answer ClientLogin::TakeResult(const Result& result) {
  if (result.status().code() == StatusCode::kResourceExhausted) return Answer::kBusy;
  if (!result.ok()) return Answer::kNo;
  const api::Caller::Login before = caller_.login();
  const bool had_place = caller_.has_place();
  caller_.LeavePlace();
  caller_.Become(*result);
  if (caller_.TakePlace()) {
    in_ = true;
    return Answer::kYes;
  }
  caller_.Become(before);
  if (had_place) caller_.RegainPlace();
  return Answer::kFull;
}

ClientLogin::Answer ClientLogin::Try(std::string_view user, std::string_view password) {
  if (!has_users()) {
    // Without a password the one user there is may have any.
    const bool good =
        user == rights::kDefaultUser && (!context_.is_password || context_.is_password(password));
    in_ = in_ || good;
    if (!good) {
      context_.shared.refused_logins.Warn(
          "login refused", {{"address", peer_.address}, {"why", "unknown user or wrong password"}});
    }
    return good ? Answer::kYes : Answer::kNo;
  }
  const auth::Credentials credentials = {.user = std::string(user),
                                         .password = std::string(password)};
  const std::optional<Result> answer = std::exchange(answer_, std::nullopt);
  if (answer && asked_ == credentials) return TakeResult(*answer);
  asked_ = credentials;
  api::LoginAttempt attempt(context_.shared, caller_.broker(), peer_, credentials);
  if (const auto& result = attempt.result()) return TakeResult(*result);
  attempt_.emplace(std::move(attempt)).Then([this](const Result& late) {
    attempt_.reset();
    answer_ = late;
    on_answer_();
  });
  return Answer::kLater;
}

}  // namespace belfry::frontend::redis
