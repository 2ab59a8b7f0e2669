// SPDX-License-Identifier: Apache-2.0
#include "broker/api/login_attempt.h"

#include <string>

namespace belfry::api {
namespace {

void LogRefusal(const Context& context, const std::string& address, const Status& why) {
  if (why.ok()) return;
  context.refused_logins.Warn("login refused", {{"address", address}, {"why", MessageOf(why)}});
}

}  // namespace

LoginAttempt::LoginAttempt(const Context& context, core::Broker& home, const rpc::PeerInfo& peer,
                           const StatusOr<auth::Credentials>& credentials) {
  if (!credentials.ok()) {
    result_ = credentials.status();
  } else {
    result_ = context.authenticator.Authenticate(
        *credentials, peer.principal,
        [&context, &node = home.node(), reactor = home.self(), address = peer.address,
         waiting = std::weak_ptr(done_)](const Result& late) {
          LogRefusal(context, address, late.status());
          node.control(reactor, [waiting, late](core::Broker& /*broker*/) {
            if (const auto done = waiting.lock()) (*done)(late);
          });
        });
  }
  if (result_) LogRefusal(context, peer.address, result_->status());
}

}  // namespace belfry::api
