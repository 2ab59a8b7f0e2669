// SPDX-License-Identifier: Apache-2.0
#include "broker/api/caller.h"

#include <utility>

namespace belfry::api {

Caller::Caller(const Context& context, core::Broker& broker, const rpc::PeerInfo& peer, Login login)
    : context_(context), broker_(broker), address_(peer.address) {
  Become(login != nullptr ? std::move(login) : *context.authenticator.Unproven(peer.principal));
}

void Caller::Become(Login login) {
  guard_ = rights::Guard(std::move(login));
  user_ = guard_.access()->user();
  broad_login_ = nullptr;
  tally_ = nullptr;
}

void Caller::Name(std::string_view client_id) {
  if (session_id_ != 0) return;
  client_id_ = client_id;
  tally_ = nullptr;
}

const Caller::Login& Caller::broad_login() {
  if (login()->identity().broad_claims == nullptr) return login();
  if (broad_login_ == nullptr) {
    rights::Identity identity = login()->identity();
    identity.claims = identity.broad_claims;
    broad_login_ = std::make_shared<const rights::Login>(login()->users(), std::move(identity));
  }
  return broad_login_;
}

std::unique_ptr<core::Session> Caller::Open(core::SessionSink& sink, core::SessionOptions options,
                                            ErrorCode* refused) {
  options.principal = user_;
  options.address = address_;
  if (options.login == nullptr) options.login = login();
  std::unique_ptr<core::Session> session = broker_.Open(sink, std::move(options), refused);
  if (session != nullptr) {
    Name(session->client_id());
    session_id_ = session->id();
    tally_ = nullptr;
  }
  // Only now has an older connection of this client given its place up.
  if (session == nullptr || TakePlace()) return session;
  *refused = ErrorCode::kRateLimited;
  return nullptr;
}

std::unique_ptr<core::Session> Caller::OpenStream(core::SessionSink& sink,
                                                  core::SessionOptions options,
                                                  ErrorCode* refused) {
  *refused = broker_.leaving() == ErrorCode::kNodeDrained ? ErrorCode::kNone : broker_.leaving();
  if (*refused != ErrorCode::kNone) return nullptr;
  std::unique_ptr<core::Session> session = Open(sink, std::move(options), refused);
  if (session != nullptr) session->set_listening(false);
  return session;
}

StatusOr<std::unique_ptr<core::History>> Caller::Read(core::History::Request request,
                                                      core::History::Reader& reader) {
  Status permitted = rights::Ask(guard_, Right::kRead, {FilterKind::kLiteral, request.topic});
  if (!permitted.ok()) return permitted;
  request.guard = &guard_;
  return std::make_unique<core::History>(broker_, reader, std::move(request));
}

void Caller::Cut(std::string_view client_id, ErrorCode reason, std::string_view why) {
  broker_.counters().sessions_cut.Add();
  context_.session_cuts.Warn("session cut", {{"client_id", client_id},
                                             {"principal", user_},
                                             {"address", address_},
                                             {"reason", ErrorCodeName(reason)},
                                             {"why", why.empty() ? ErrorCodeText(reason) : why}});
}

}  // namespace belfry::api
