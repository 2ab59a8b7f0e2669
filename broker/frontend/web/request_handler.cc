// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/request_handler.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "broker/api/login_attempt.h"
#include "broker/frontend/pusher/service.h"
#include "broker/frontend/web/event_stream.h"
#include "broker/frontend/web/fetch.h"
#include "broker/frontend/web/groups.h"
#include "broker/frontend/web/mercure/hub.h"
#include "broker/frontend/web/page.h"
#include "broker/frontend/web/publish.h"
#include "broker/frontend/web/sender_page.h"
#include "broker/frontend/web/subscribe.h"
#include "broker/frontend/web/token_cookie.h"
#include "net/http/gzip.h"

namespace belfry::frontend::web {
namespace {

using belfry::http::Responder;

// Empty: the page may use this node.
std::string RefusalOf(const SenderPage& page) {
  if (page.trust != SenderPage::Trust::kNone) return "";
  return fmt::format("the origin {} is not allowed on this node; add it to web.origins", page.site);
}

// A client behind a proxy cannot choose another node, so a drained node serves its requests.
ErrorCode WhyClosedTo(const Request& request, const WebContext& context) {
  const ErrorCode closed = context.shared.closed;
  const bool is_served =
      closed == ErrorCode::kNodeDrained && (context.behind_proxy || request.is_forwarded());
  return is_served ? ErrorCode::kNone : closed;
}

bool MayUseOtherRoutes(const Request& request, const rpc::PeerInfo& peer,
                       const WebContext& context) {
  using enum WebContext::OtherRoutes;
  const auto routes = context.other_routes.load(std::memory_order_relaxed);
  return routes == kOpen || (routes == kLocal && peer.loopback && !request.is_forwarded());
}

bool IsForStream(const Request& request) {
  return request.method != "POST" &&
         (request.path() == "/subscribe" || request.path() == mercure::kPath);
}

bool IsForPublishing(const Request& request) {
  return request.method == "POST" &&
         (request.path() == "/publish" || request.path() == mercure::kPath);
}

bool IsOfEventSource(const Request& request) {
  return IsForStream(request) &&
         request.Header("accept").find("text/event-stream") != std::string_view::npos;
}

// What the requests of a connection share.
class Client final : public belfry::http::HandlerFactory, private core::Intake {
 public:
  Client(const WebContext& web, SharedEventLines& shared_lines, const stream::Connection& on,
         belfry::http::Throttle& throttle)
      : context(web),
        lines(shared_lines),
        connection(on),
        broker(web.shared.broker(on.reactor())),
        throttle_(throttle) {}
  ~Client() override {
    if (in_intake_) broker.LeaveIntake(*this);
  }

  std::unique_ptr<belfry::http::Handler> Make(Request request, Responder& responder) override;
  void CompleteRefusal(const Request& head, Response& refusal) const override {
    AddCorsHeaders(head, SenderOf(head, connection.peer().loopback, context), refusal);
  }
  // It publishes: from now on its requests begin only while the broker has room.
  void JoinIntake() {
    if (!std::exchange(in_intake_, true)) broker.JoinIntake(*this);
  }

  const WebContext& context;
  SharedEventLines& lines;
  const stream::Connection& connection;
  core::Broker& broker;

 private:
  void OnIntake(bool open) override { throttle_.SetReading(open); }

  belfry::http::Throttle& throttle_;
  bool in_intake_ = false;
};

class RequestHandler final : public belfry::http::Handler, private Requester {
 public:
  RequestHandler(Client& client, Request request, Responder& responder)
      : client_(client),
        request_(std::move(request)),
        page_(SenderOf(request_, client.connection.peer().loopback, client.context)),
        responder_(responder) {}

  void Begin() override;
  void OnRoom() override {
    body_.Flush();
    if (exchange_ != nullptr) exchange_->OnRoom();
  }
  void GoAway() override {
    if (exchange_ != nullptr) exchange_->GoAway();
  }
  void OnInputEnd() override {
    if (exchange_ != nullptr) exchange_->OnInputEnd();
  }
  void OnEvicted() override {
    body_.Cut();
    if (exchange_ != nullptr) exchange_->OnEvicted();
  }
  size_t held_bytes() const override { return request_.held_bytes() + body_.held_bytes(); }

 private:
  using Result = api::LoginAttempt::Result;

  // As the client's header says it, or else a cookie.
  StatusOr<auth::Credentials> ReadCredentials() const;
  mercure::Token SentToken() const;
  void LogIn();
  void OnLogin(const Result& result);
  Status DecodeBody();
  void Route();
  // Frees what the response does not need: the body, or for a stream the whole request.
  void ForgetRequest();
  // True: the request for an event stream is answered, and the client has to go elsewhere.
  bool RefusesStream();

  api::Caller& caller() override { return *caller_; }
  api::Admission& admission() override { return *admission_; }
  reactor::Reactor& reactor() override { return client_.connection.reactor(); }
  SharedEventLines& shared_lines() override { return client_.lines; }
  std::string Origin() const override;
  void Answer(Response response) override;
  void BeginStream(Response response) override;
  void Stream(std::string_view part) override { body_.Stream(part); }
  void StreamShared(const Ref<const rpc::SharedBytes>& part, Unescaped unescaped) override {
    body_.Stream(part, unescaped);
  }
  void EndStream() override { body_.End(); }
  bool writable() const override { return body_.writable(); }

  Client& client_;
  Request request_;
  const SenderPage page_;
  Responder& responder_;
  belfry::http::PacedOutput body_{responder_};
  bool is_routed_ = false;
  bool is_streaming_ = false;
  std::optional<api::LoginAttempt> attempt_;
  // From the login on.
  std::optional<api::Caller> caller_;
  std::optional<api::Admission> admission_;
  std::unique_ptr<Exchange> exchange_;
};

std::unique_ptr<belfry::http::Handler> Client::Make(Request request, Responder& responder) {
  if (context.pusher != nullptr && context.pusher->Takes(request)) {
    std::string refusal = RefusalOf(SenderOf(request, connection.peer().loopback, context));
    const ErrorCode closed = WhyClosedTo(request, context);
    return context.pusher->Handle({std::move(request), responder, connection, std::move(refusal),
                                   closed, [this] { JoinIntake(); },
                                   [this] { return context.refuses_browser(connection.peer()); }});
  }
  return std::make_unique<RequestHandler>(*this, std::move(request), responder);
}

void RequestHandler::Begin() {
  if (const ErrorCode closed = WhyClosedTo(request_, client_.context); closed != ErrorCode::kNone) {
    return Answer(ResponseOf(closed));
  }
  if (const std::string refusal = RefusalOf(page_); !refusal.empty()) {
    return Answer(Response::Refusal(403, refusal));
  }
  if (!MayUseOtherRoutes(request_, client_.connection.peer(), client_.context)) {
    return Answer(Response::Refusal(
        403, "without [[users]], this node serves only the routes of [[pusher]]"));
  }
  if (request_.method == "OPTIONS") {
    return Answer(
        {.status = 204,
         .type = "",
         .headers = {
             {"access-control-allow-methods", "GET, POST"},
             {"access-control-allow-headers",
              "authorization, cache-control, content-encoding, content-type, idempotency-key, "
              "last-event-id"},
             {"access-control-max-age", "86400"}}});
  }
  // A browser loads scripts without a login.
  for (const PageFile& file : kPageFiles) {
    if (request_.path() != file.path) continue;
    return Answer({.type = std::string(file.content_type),
                   .body = std::string(file.text),
                   .headers = {{"cache-control", "no-cache"}}});
  }
  if (request_.path() == mercure::kMetadataPath) return Answer(mercure::Metadata(Origin()));
  LogIn();
}

StatusOr<auth::Credentials> RequestHandler::ReadCredentials() const {
  auto credentials = client_.context.shared.authenticator.Read(request_.Header("authorization"));
  if (!credentials.ok()) return credentials;
  // Secrets of Mercure's publishers count here alone.
  credentials->may_be_shared = true;
  // An EventSource has no headers of its own.
  const bool may_have_cookie = credentials->empty() && page_.trust == SenderPage::Trust::kFull;
  if (may_have_cookie) credentials->token = TokenCookie(request_.Header("cookie"));
  return credentials;
}

void RequestHandler::LogIn() {
  attempt_.emplace(client_.context.shared, client_.broker, client_.connection.peer(),
                   ReadCredentials());
  if (const auto& result = attempt_->result()) return OnLogin(*result);
  attempt_->Then([this](const Result& result) { OnLogin(result); });
}

void RequestHandler::OnLogin(const Result& result) {
  if (!result.ok()) {
    if (result.status().code() != StatusCode::kUnauthenticated) {
      return Answer(Response::Refusal(503, MessageOf(result.status())));
    }
    Response response = ResponseOf(ErrorCode::kUnauthenticated, MessageOf(result.status()));
    if (!mercure::IsHubPath(request_.path())) {
      response.headers.emplace_back("www-authenticate", "Basic realm=\"belfry\", Bearer");
    }
    return Answer(std::move(response));
  }
  caller_.emplace(client_.context.shared, client_.broker, client_.connection.peer(), *result);
  caller_->Name("http");
  admission_.emplace(*caller_);
  Route();
  is_routed_ = true;
  // A batch stays admitted while it waits for its logs. A pull may wait much longer.
  if (exchange_ == nullptr || !IsForPublishing(request_)) admission_->Release();
  ForgetRequest();
}

void RequestHandler::ForgetRequest() {
  if (!is_routed_) return;
  request_.DropBody();
  // An assignment would keep the capacity of its strings.
  if (is_streaming_) std::ignore = std::exchange(request_, {});
}

Status RequestHandler::DecodeBody() {
  const StatusOr<bool> gzipped = IsGzipped(request_);
  if (!gzipped.ok() || !*gzipped) return gzipped.status();
  // A few kilobytes may become megabytes, and every POST needs this permission.
  if (Status status = rights::AskAny(caller_->guard(), Right::kPublish); !status.ok())
    return status;
  StatusOr<std::string> plain =
      belfry::http::Gunzip(request_.body, client_.context.shared.request_bytes_max,
                           [this](size_t bytes) { return admission_->Add(bytes); });
  if (!plain.ok()) return plain.status();
  request_.body = *std::move(plain);
  return {};
}

void RequestHandler::Route() {
  const auto query = Query::Parse(request_.parameters());
  if (!query.ok()) return Answer(Response::Refusal(400, MessageOf(query.status())));
  if (const Status body = request_.method == "POST" ? DecodeBody() : Status(); !body.ok()) {
    Refuse(*this, body);
    return;
  }
  const std::string_view path = request_.path();
  if (IsForStream(request_) && RefusesStream()) return;
  if (IsForPublishing(request_)) client_.JoinIntake();
  if (mercure::IsHubPath(path)) {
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
  if (const std::string_view method = posts ? "POST" : "GET";
      posts ? request_.method != method : !request_.reads()) {
    Response response = Response::Refusal(405, fmt::format("use {} for {}", method, path));
    response.headers.emplace_back("allow", posts ? method : "GET, HEAD");
    return Answer(std::move(response));
  }
  if (publishes) {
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

bool RequestHandler::RefusesStream() {
  if (const ErrorCode closed = client_.context.shared.closed; closed != ErrorCode::kNone) {
    AskToReconnect(*this, ErrorCodeName(closed));
    return true;
  }
  if (!client_.context.refuses_browser(client_.connection.peer())) return false;
  if (IsOfEventSource(request_)) {
    AskToReconnect(*this, ErrorCodeName(ErrorCode::kRateLimited));
    return true;
  }
  Response full = Response::Refusal(503, "this node is full; try later, or another node");
  full.headers.emplace_back("retry-after", "5");
  Answer(std::move(full));
  return true;
}

mercure::Token RequestHandler::SentToken() const {
  using mercure::Token;
  if (caller_) {
    return caller_->login()->identity().proof == rights::Proof::kNone ? Token::kNone : Token::kGood;
  }
  const auto credentials = ReadCredentials();
  return credentials.ok() && credentials->empty() ? Token::kNone : Token::kRefused;
}

std::string RequestHandler::Origin() const {
  const std::string_view by_proxy = request_.Header("x-forwarded-proto");
  const std::string_view own = client_.context.has_tls ? "https" : "http";
  return fmt::format("{}://{}", by_proxy.empty() ? own : by_proxy, request_.Header("host"));
}

void RequestHandler::Answer(Response response) {
  // The failure is temporary, but an EventSource would give up for good.
  const bool is_limited =
      response.status == 429 && response.body.starts_with(ErrorCodeName(ErrorCode::kRateLimited));
  if ((response.status == 503 || is_limited) && IsOfEventSource(request_)) {
    return AskToReconnect(*this, response.body.substr(0, response.body.find_first_of("\r\n")));
  }
  const bool is_login = response.status == 401 || response.status == 403;
  if (is_login && mercure::IsHubPath(request_.path()) && page_.trust != SenderPage::Trust::kNone) {
    mercure::AddChallenge(SentToken(), Origin(), response);
  }
  AddCorsHeaders(request_, page_, response);
  responder_.Answer(response);
}

void RequestHandler::BeginStream(Response response) {
  AddCorsHeaders(request_, page_, response);
  responder_.BeginStream(response);
  is_streaming_ = true;
  ForgetRequest();
}

}  // namespace

std::unique_ptr<belfry::http::HandlerFactory> OpenClient(const WebContext& context,
                                                         SharedEventLines& lines,
                                                         const stream::Connection& connection,
                                                         belfry::http::Throttle& throttle) {
  return std::make_unique<Client>(context, lines, connection, throttle);
}

}  // namespace belfry::frontend::web
