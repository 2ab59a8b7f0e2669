// SPDX-License-Identifier: Apache-2.0
//
// One request: whether its sender may make it, and what answers it.
//
//     origin ─▶ login ─▶ publish | subscribe | fetch ─▶ Response, now or by an Exchange
//
// Lifecycle: made with the whole request, Begin once. Its connection lets go of it after the
// answer, or when the client is gone. Threads: Confined to the connection's reactor.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "broker/frontend/web/exchange.h"
#include "broker/frontend/web/mercure/hub.h"
#include "broker/frontend/web/responder.h"
#include "broker/frontend/web/sender_page.h"
#include "broker/frontend/web/web_context.h"
#include "net/reactor/reactor.h"
#include "net/rpc/call.h"

namespace belfry::frontend::web {

// Of a connection: what its requests are handled with.
struct Client {
  const WebContext& context;
  core::Broker& broker;
  reactor::Reactor& reactor;
  const rpc::PeerInfo& peer;
};

class RequestHandler final : public std::enable_shared_from_this<RequestHandler>, private Asker {
 public:
  RequestHandler(const Client& client, Request request, Responder& responder);

  // The answer may come before it returns.
  void Begin();

  // See Exchange.
  void OnRoom();
  void GoAway();
  void OnInputEnd();

 private:
  using Result = auth::Authenticator::Result;

  // As the client's header says it, or else a cookie.
  StatusOr<auth::Credentials> ReadCredentials() const;
  mercure::Token SentToken() const;
  // Of this node, for clients.
  std::string Url() const;
  void LogIn();
  void OnLogin(const Result& result);
  // False: the request has been refused.
  bool DecodeBody();
  void Route();
  // So that the browser shows the answer to the page.
  void AddOrigin(Response& response) const;

  core::Broker& broker() override { return client_.broker; }
  const std::string& user() const override { return user_; }
  const std::shared_ptr<const rights::Login>& login() const override { return login_; }
  const std::string& address() const override { return client_.peer.address; }
  void Answer(Response response) override;
  void BeginStream(Response response) override;
  void Stream(std::string_view part) override { responder_.Stream(part); }
  void EndStream() override { responder_.EndStream(); }
  bool writable() const override { return responder_.writable(); }

  const Client client_;
  Request request_;
  const SenderPage page_;
  Responder& responder_;
  std::string user_;
  std::shared_ptr<const rights::Login> login_;
  std::unique_ptr<Exchange> exchange_;
};

}  // namespace belfry::frontend::web
