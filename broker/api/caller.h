// SPDX-License-Identifier: Apache-2.0
//
// One client on one reactor, after its login. Whatever it does goes through here, so that no
// listener can forget its permissions, its user's connection limit or the log.
//
// Threads: Confined to its reactor. Ownership: by the connection or the request. It outlives the
// sessions, batches and histories that it makes; the context and the broker outlive it.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "broker/api/context.h"
#include "broker/core/history.h"
#include "broker/rights/denial.h"
#include "broker/rights/usage.h"
#include "net/rpc/call.h"

namespace belfry::api {

class Caller {
 public:
  using Login = std::shared_ptr<const rights::Login>;

  // Without a login it is the user of its certificate, the default user, or nobody.
  Caller(const Context& context, core::Broker& broker, const rpc::PeerInfo& peer, Login login);
  // It has logged in again.
  void Become(Login login);

  const Context& context() const { return context_; }
  core::Broker& broker() const { return broker_; }
  const std::string& user() const { return user_; }
  const std::string& address() const { return address_; }
  const Login& login() const { return guard_.login(); }
  // See rights::Identity::broad_claims; otherwise login().
  const Login& broad_login();
  rights::Guard& guard() { return guard_; }
  bool token_ended() const { return guard_.Ended(broker_.clock()); }
  core::Publisher publisher() { return {user_, guard_}; }

  // Its place among its user's connections. False: the user has as many as it may.
  [[nodiscard]] bool TakePlace() { return has_place() || place_.TryAdd(login()); }
  // Beyond the limit, too: for a client that had a place before.
  void RegainPlace() { place_.Add(login()); }
  void LeavePlace() { place_.Clear(); }
  bool has_place() const { return !place_.empty(); }

  // A session, with a place. Null: refused, for the reason left in `*refused`. The user and the
  // address of the options are the caller's; so is the login, unless they have one.
  std::unique_ptr<core::Session> Open(core::SessionSink& sink, core::SessionOptions options,
                                      ErrorCode* refused);
  // The same for a client that only listens. It could not be asked to move, so a node that is
  // leaving refuses it.
  std::unique_ptr<core::Session> OpenStream(core::SessionSink& sink, core::SessionOptions options,
                                            ErrorCode* refused);
  // Not begun yet. Code: PERMISSION_DENIED. It ends when the permission or the token does.
  StatusOr<std::unique_ptr<core::History>> Read(core::History::Request request,
                                                core::History::Reader& reader);
  // Counts and logs that the broker has ended the client's connection.
  void Cut(std::string_view client_id, ErrorCode reason, std::string_view why = {});

 private:
  const Context& context_;
  core::Broker& broker_;
  const std::string address_;
  std::string user_;
  rights::Guard guard_;
  Login broad_login_;
  rights::Share place_{rights::Limit::kConnections};
};

}  // namespace belfry::api
