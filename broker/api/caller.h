// SPDX-License-Identifier: Apache-2.0
//
// An authenticated client on one reactor. All its operations pass through this class, so that no
// listener can forget the permission checks, the user's connection limit or the logging.
//
// Threads: Confined to its reactor. Ownership: the connection or request owns the Caller, which
// must outlive the sessions, batches and histories that it creates. The context and the broker
// outlive the Caller.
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

  // If `login` is null, the client acts as the user of its certificate, or else as the default
  // user, or else has no permissions.
  Caller(const Context& context, core::Broker& broker, const rpc::PeerInfo& peer, Login login);
  // Switches to a new login after the client has authenticated again.
  void Become(Login login);

  const Context& context() const { return context_; }
  core::Broker& broker() const { return broker_; }
  const std::string& user() const { return user_; }
  const std::string& address() const { return address_; }
  const Login& login() const { return guard_.login(); }
  // Returns the login widened to rights::Identity::broad_claims, or login() if there are none.
  const Login& broad_login();
  rights::Guard& guard() { return guard_; }
  bool token_ended() const { return guard_.Ended(broker_.clock()); }
  core::Publisher publisher() { return {user_, guard_, &tally()}; }
  // Sets the name under which operators see the publishes of a caller without a session.
  void Name(std::string_view client_id);

  // Takes a slot in the user's connection limit, unless the caller has one. Returns false if the
  // user is at the limit.
  [[nodiscard]] bool TakePlace() { return has_place() || place_.TryAdd(login()); }
  // Takes a slot even beyond the limit, for a client that had one before.
  void RegainPlace() { place_.Add(login()); }
  void LeavePlace() { place_.Clear(); }
  bool has_place() const { return !place_.empty(); }

  // Opens a session and takes a connection slot. Returns null and sets `*refused` on failure. Fills
  // in the principal and address of `options`, and the login unless one is set.
  std::unique_ptr<core::Session> Open(core::SessionSink& sink, core::SessionOptions options,
                                      ErrorCode* refused);
  // Like Open, for a receive-only client. Such a client cannot be asked to move, so a node that is
  // stopping refuses it.
  std::unique_ptr<core::Session> OpenStream(core::SessionSink& sink, core::SessionOptions options,
                                            ErrorCode* refused);
  // Creates a history read, which the caller must Begin. Fails with PERMISSION_DENIED. The read
  // ends when the permission is revoked or the token expires.
  StatusOr<std::unique_ptr<core::History>> Read(core::History::Request request,
                                                core::History::Reader& reader);
  // Counts and logs that the broker has ended the client's connection.
  void Cut(std::string_view client_id, ErrorCode reason, std::string_view why = {});

 private:
  core::PublisherTally& tally() {
    if (tally_ == nullptr) tally_ = broker_.OpenTally({session_id_, client_id_, user_, address_});
    return *tally_;
  }

  const Context& context_;
  core::Broker& broker_;
  const std::string address_;
  std::string user_;
  std::string client_id_;
  // Of the last session that Open has made, or 0.
  core::SessionId session_id_ = 0;
  // Null until the next publish.
  std::shared_ptr<core::PublisherTally> tally_;
  rights::Guard guard_;
  Login broad_login_;
  rights::Share place_{rights::Limit::kConnections};
};

}  // namespace belfry::api
