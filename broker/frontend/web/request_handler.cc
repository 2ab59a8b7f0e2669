// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/request_handler.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/frontend/admin/permission.h"
#include "broker/frontend/web/body_encoding.h"
#include "broker/frontend/web/fetch.h"
#include "broker/frontend/web/groups.h"
#include "broker/frontend/web/page.h"
#include "broker/frontend/web/publish.h"
#include "broker/frontend/web/subscribe.h"
#include "broker/frontend/web/token_cookie.h"

namespace belfry::frontend::web {

RequestHandler::RequestHandler(const Client& client, Request request, Responder& responder)
    : client_(client),
      request_(std::move(request)),
      page_(SenderOf(request_, client_.peer.loopback, client_.context)),
      responder_(responder) {}

void RequestHandler::Begin() {
  if (client_.context.closed != nullptr && *client_.context.closed != ErrorCode::kNone) {
    return Answer(Response::Of(*client_.context.closed));
  }
  if (page_.trust == SenderPage::Trust::kNone) {
    return Answer(Response::Refusal(
        403, fmt::format("the origin {} is not allowed on this node; add it to web.origins",
                         page_.site)));
  }
  if (request_.method == "OPTIONS") {
    return Answer(
        {.status = 204,
         .type = "",
         .headers = {
             {"access-control-allow-methods", "GET, POST"},
             {"access-control-allow-headers",
              "authorization, cache-control, content-encoding, content-type, last-event-id"},
             {"access-control-max-age", "86400"}}});
  }
  // A browser loads scripts without a login.
  for (const PageFile& file : kPageFiles) {
    if (request_.path() != file.path) continue;
    return Answer({.type = std::string(file.content_type),
                   .body = std::string(file.text),
                   .headers = {{"cache-control", "no-cache"}}});
  }
  if (request_.path() == mercure::kMetadataPath) return Answer(mercure::Metadata(Url()));
  LogIn();
}

StatusOr<auth::Credentials> RequestHandler::ReadCredentials() const {
  auto credentials = client_.context.authenticator->Read(request_.Header("authorization"));
  if (!credentials.ok()) return credentials;
  // Secrets of Mercure's publishers count here alone.
  credentials->may_be_shared = true;
  // An EventSource has no headers of its own.
  const bool may_have_cookie = credentials->empty() && page_.trust == SenderPage::Trust::kFull;
  if (may_have_cookie) credentials->token = TokenCookie(request_.Header("cookie"));
  return credentials;
}

void RequestHandler::LogIn() {
  const std::string& certificate = client_.peer.principal;
  if (client_.context.authenticator == nullptr) {
    user_ = certificate;
    return Route();
  }
  const auto credentials = ReadCredentials();
  if (!credentials.ok()) return OnLogin(credentials.status());
  const auto late = std::make_shared<std::optional<Result>>();
  const auto result = client_.context.authenticator->Authenticate(
      *credentials, certificate,
      [late, handler = weak_from_this(), &reactor = client_.reactor](const Result& answer) {
        *late = answer;
        reactor.Post([late, handler] {
          if (const auto self = handler.lock()) self->OnLogin(**late);
        });
      });
  if (result) OnLogin(*result);
}

void RequestHandler::OnLogin(const Result& result) {
  if (!result.ok()) {
    if (client_.context.refusals != nullptr) {
      client_.context.refusals->Warn("login refused",
                                     {{"address", address()}, {"why", MessageOf(result.status())}});
    }
    if (result.status().code() != StatusCode::kUnauthenticated) {
      return Answer(Response::Refusal(503, MessageOf(result.status())));
    }
    Response response = Response::Of(ErrorCode::kUnauthenticated, MessageOf(result.status()));
    if (!mercure::IsHubPath(request_.path())) {
      response.headers.emplace_back("www-authenticate", "Basic realm=\"belfry\", Bearer");
    }
    return Answer(std::move(response));
  }
  login_ = *result;
  user_ = login_->Current()->user();
  Route();
}

bool RequestHandler::DecodeBody() {
  const StatusOr<bool> gzipped = IsGzipped(request_);
  Status status = gzipped.status();
  if (status.ok() && *gzipped) {
    // A few kilobytes may become megabytes, and every POST needs this permission.
    status = admin::Permission(login_).AskAny(Right::kPublish);
    if (!status.ok()) {
      Answer(Response::Of(ErrorCode::kPermissionDenied, MessageOf(status)));
      return false;
    }
    StatusOr<std::string> plain = Gunzip(request_.body, client_.context.body_bytes_max);
    status = plain.status();
    if (status.ok()) request_.body = *std::move(plain);
  }
  if (!status.ok()) Refuse(*this, status);
  return status.ok();
}

void RequestHandler::Route() {
  const auto query = Query::Parse(request_.parameters());
  if (!query.ok()) return Answer(Response::Refusal(400, MessageOf(query.status())));
  if (request_.method == "POST" && !DecodeBody()) return;
  const std::string_view path = request_.path();
  if (mercure::IsHubPath(path)) {
    if (request_.method == "POST") responder_.JoinIntake();
    exchange_ = mercure::Answer(*this, request_, *query);
    return;
  }
  const bool publishes = path == "/publish";
  const bool posts = publishes || path == "/pull" || path == "/ack";
  if (!posts && path != "/subscribe" && path != "/fetch") {
    return Answer(
        Response::Refusal(404,
                          "this listener serves POST /publish?topic=..., GET /subscribe?topic=..., "
                          "GET /fetch?topic=..., POST /pull?group=... and POST /ack?group=..."));
  }
  if (const std::string_view method = posts ? "POST" : "GET"; request_.method != method) {
    Response response = Response::Refusal(405, fmt::format("use {} for {}", method, path));
    response.headers.emplace_back("allow", method);
    return Answer(std::move(response));
  }
  if (publishes) {
    responder_.JoinIntake();
    exchange_ = Publish(*this, request_, *query);
  } else if (path == "/subscribe") {
    exchange_ = Subscribe(*this, request_, *query);
  } else if (path == "/pull") {
    exchange_ = Pull(*this, request_, *query);
  } else if (path == "/ack") {
    exchange_ = Acknowledge(*this, request_, *query);
  } else {
    exchange_ = Fetch(*this, *query);
  }
}

mercure::Token RequestHandler::SentToken() const {
  using mercure::Token;
  if (login_ != nullptr) {
    return login_->identity().proof == rights::Proof::kNone ? Token::kNone : Token::kGood;
  }
  const auto credentials = ReadCredentials();
  return credentials.ok() && credentials->empty() ? Token::kNone : Token::kRefused;
}

std::string RequestHandler::Url() const {
  const std::string_view by_proxy = request_.Header("x-forwarded-proto");
  const std::string_view own = client_.context.has_tls ? "https" : "http";
  return fmt::format("{}://{}", by_proxy.empty() ? own : by_proxy, request_.Header("host"));
}

void RequestHandler::AddOrigin(Response& response) const {
  const std::string_view origin = request_.Header("origin");
  if (origin.empty() || page_.trust == SenderPage::Trust::kNone) return;
  response.headers.emplace_back("access-control-allow-origin", origin);
  if (page_.trust == SenderPage::Trust::kFull) {
    response.headers.emplace_back("access-control-allow-credentials", "true");
  }
  response.headers.emplace_back("access-control-expose-headers", "link, mercure-last-event-id");
  response.headers.emplace_back("vary", "origin");
}

void RequestHandler::Answer(Response response) {
  const bool is_login = response.status == 401 || response.status == 403;
  if (is_login && mercure::IsHubPath(request_.path()) && page_.trust != SenderPage::Trust::kNone) {
    mercure::AddChallenge(SentToken(), Url(), response);
  }
  AddOrigin(response);
  responder_.Answer(response);
}

void RequestHandler::BeginStream(Response response) {
  AddOrigin(response);
  responder_.BeginStream(response);
}

// ---- while it is answered

void RequestHandler::OnRoom() {
  if (exchange_ != nullptr) exchange_->OnRoom();
}

void RequestHandler::GoAway() {
  if (exchange_ != nullptr) exchange_->GoAway();
}

void RequestHandler::OnInputEnd() {
  if (exchange_ != nullptr) exchange_->OnInputEnd();
}

}  // namespace belfry::frontend::web
