// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/http_server.h"

#include <absl/strings/match.h>

#include <string>
#include <string_view>
#include <utility>

#include "broker/frontend/http/same_origin.h"
#include "broker/observability/escape.h"
#include "net/http/gzip.h"

namespace belfry::frontend::http {
namespace {

using belfry::http::Query;
using belfry::http::Response;

constexpr char kMetricsText[] = "text/plain; version=0.0.4; charset=utf-8";
constexpr char kJson[] = "application/json";

constexpr char kPageList[] =
    "no such page; this broker has:\n"
    "  /             the console, for your browser\n"
    "  /status.json  its overview, for scripts\n"
    "  /topic.json?name=TOPIC, /session.json?id=ID  one topic or session\n"
    "  /metrics      metrics in Prometheus' text format\n"
    "  /healthz      200 while the process is working\n"
    "  /readyz       200 when the node is ready for clients, otherwise 503 with the reasons "
    "(?json for JSON; ?copies: also 503 while its replicas are incomplete; ?copies=first: only "
    "until they first catch up after a start)\n";

constexpr char kMetricsPageList[] =
    "no such page; this listener has /metrics, /healthz and /readyz\n";

constexpr char kNoToken[] =
    "send the token from security.metrics_token_file, as in \"Authorization: Bearer TOKEN\"\n";

constexpr char kOtherName[] =
    "this broker listens on loopback and shows its status and metrics only for requests to "
    "localhost or an IP address, such as http://127.0.0.1:7452/status.json, or to a host in "
    "console.origins\n";

// Its scripts and styles are files of this server, and it talks to nobody else.
constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'";

Response RefusalOf(const Status& why) {
  Response response = Response::Refusal(HttpStatusOf(why), MessageOf(why));
  // A browser asks its user then.
  if (response.status == 401) {
    response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"Belfry\"");
  }
  return response;
}

// As far as the one who asks waits for them.
bool LacksCopies(const observability::Readiness& readiness, const Query& query) {
  if (!query.Has("copies")) return false;
  return query.Find("copies") == "first" ? readiness.catches_up : readiness.lacks_copies;
}

std::string ReadinessText(const observability::Readiness& readiness, bool lacks_copies) {
  std::string text = !readiness.ready ? "not ready\n"
                     : lacks_copies   ? "ready, but its replicas are incomplete\n"
                                      : "ready\n";
  for (const std::string& reason : readiness.reasons) text += "- " + reason + "\n";
  return text;
}

std::string ReadinessJson(const observability::Readiness& readiness) {
  std::string text = readiness.ready ? "{\"ready\":true" : "{\"ready\":false";
  text += ",\"reasons\":[";
  for (size_t i = 0; i < readiness.reasons.size(); ++i) {
    if (i > 0) text += ',';
    text += observability::JsonField(readiness.reasons[i]);
  }
  text += readiness.lacks_copies ? "],\"lacks_copies\":true" : "],\"lacks_copies\":false";
  return text + "}\n";
}

}  // namespace

int HttpStatusOf(const Status& status) {
  switch (status.code()) {
    case StatusCode::kInvalidArgument:
    case StatusCode::kOutOfRange:
      return 400;
    case StatusCode::kUnauthenticated:
      return 401;
    case StatusCode::kPermissionDenied:
      return 403;
    case StatusCode::kNotFound:
      return 404;
    case StatusCode::kAborted:
    case StatusCode::kFailedPrecondition:
      return 409;
    default:
      return 503;
  }
}

HttpListener::Reply HttpServer::Answer(const Request& request) const {
  const bool is_api = pages_.api && !settings_.metrics_only && request.path().starts_with("/api/");
  Reply reply = is_api ? Api(request) : Reply{Route(request)};
  Response& response = reply.response;
  // What a browser neither guesses about, nor keeps, nor embeds.
  response.headers.insert(response.headers.end(), {{"X-Content-Type-Options", "nosniff"},
                                                   {"Cache-Control", "no-store"},
                                                   {"Content-Security-Policy", kPolicy},
                                                   {"Referrer-Policy", "no-referrer"}});
  if (!IsProbe(request) && !reply.make_handler) belfry::http::GzipIfAccepted(request, response);
  return reply;
}

bool HttpServer::IsProbe(const Request& request) const {
  return request.path() == "/healthz" || request.path() == "/readyz";
}

Response HttpServer::Route(const Request& request) const {
  if (!request.reads()) {
    return {.status = 405,
            .body = "only GET and HEAD are supported\n",
            .headers = {{"Allow", "GET, HEAD"}}};
  }
  const StatusOr<Query> query = Query::Parse(request.parameters());
  if (!query.ok()) return Response::Refusal(400, MessageOf(query.status()));
  const std::string_view path = request.path();
  if (path == "/metrics") return Metrics(request);
  if (path == "/readyz") return Readiness(request, *query);
  if (path == "/healthz") {
    return pages_.healthy() ? Response{.body = "ok\n"} : Response::Refusal(503, "not ok");
  }
  if (settings_.metrics_only) return {.status = 404, .body = kMetricsPageList};
  if (path == "/status.json" || path == "/topic.json" || path == "/session.json") {
    return Json(request, *query);
  }
  if (path == "/login") return AskForLogin(request);
  for (const PageFile& file : pages_.files) {
    if (path != file.path) continue;
    // The browser asks for the password here, and then has it for the other pages.
    const Status status = path == "/" ? LogIn(request).status() : Status();
    if (!status.ok()) return RefusalOf(status);
    return {.type = std::string(file.content_type), .body = std::string(file.text)};
  }
  return {.status = 404, .body = kPageList};
}

Response HttpServer::Metrics(const Request& request) const {
  if (!AcceptsHost(request)) return {.status = 403, .body = kOtherName};
  constexpr absl::string_view kBearer = "Bearer ";
  const std::string_view header = request.Header("authorization");
  if (settings_.is_token && !(absl::StartsWithIgnoreCase({header.data(), header.size()}, kBearer) &&
                              settings_.is_token(header.substr(kBearer.size())))) {
    return {.status = 401, .body = kNoToken, .headers = {{"WWW-Authenticate", "Bearer"}}};
  }
  const StatusOr<Caller> caller = settings_.is_token ? Caller() : LogIn(request);
  if (!caller.ok()) return RefusalOf(caller.status());
  return {.type = kMetricsText, .body = pages_.metrics(*caller)};
}

Response HttpServer::Readiness(const Request& request, const Query& query) const {
  const observability::Readiness readiness = pages_.readiness();
  const bool lacks = LacksCopies(readiness, query);
  const int status = readiness.ready && !lacks ? 200 : 503;
  if (query.Has("json") || request.Header("accept").find(kJson) != std::string_view::npos) {
    return {.status = status, .type = kJson, .body = ReadinessJson(readiness)};
  }
  return {.status = status, .body = ReadinessText(readiness, lacks)};
}

Response HttpServer::Json(const Request& request, const Query& query) const {
  if (!AcceptsHost(request)) return {.status = 403, .body = kOtherName};
  const StatusOr<Caller> caller = LogIn(request);
  if (!caller.ok()) return RefusalOf(caller.status());
  const auto text = [&query](std::string_view name) {
    return std::string(query.Find(name).value_or(""));
  };
  const StatusOr<std::string> json =
      request.path() == "/topic.json"     ? pages_.topic(text("name"), *caller)
      : request.path() == "/session.json" ? pages_.session(text("id"), *caller)
                                          : pages_.status(query.Has("cluster"), *caller);
  return json.ok() ? Response{.type = kJson, .body = *json + "\n"} : RefusalOf(json.status());
}

HttpListener::Reply HttpServer::Api(const Request& request) const {
  if (request.method != "POST") {
    return {{.status = 405, .body = "only POST is supported\n", .headers = {{"Allow", "POST"}}}};
  }
  if (!AcceptsHost(request)) return {{.status = 403, .body = kOtherName}};
  if (const Status own = CheckSameOrigin(request, settings_.origins); !own.ok()) {
    return {RefusalOf(own)};
  }
  // A page of another site cannot send this type without asking first, which is never granted.
  if (!request.HasType(kJson)) return {Response::Refusal(415, "send the type application/json")};
  const StatusOr<Caller> caller = LogIn(request);
  if (!caller.ok()) return {RefusalOf(caller.status())};
  // A browser sends a login only to the site that has asked for it.
  const Status named = HasLogin(*caller) ? Status() : CheckNotRebound(request, settings_.origins);
  return named.ok() ? pages_.api(request, *caller) : Reply{RefusalOf(named)};
}

Response HttpServer::AskForLogin(const Request& request) const {
  const StatusOr<Caller> caller = LogIn(request);
  if (!caller.ok()) return RefusalOf(caller.status());
  if (HasUsers(*caller) && !HasLogin(*caller)) {
    return RefusalOf(MakeStatus(StatusCode::kUnauthenticated, "log in with a user and password"));
  }
  return {.status = 303, .headers = {{"Location", "./"}}};
}

bool HttpServer::AcceptsHost(const Request& request) const {
  return !settings_.loopback || IsOwnHost(request.Header("host"), settings_.origins);
}

StatusOr<Caller> HttpServer::LogIn(const Request& request) const {
  if (!settings_.log_in) return Caller();
  return settings_.log_in(std::string(request.Header("authorization")));
}

}  // namespace belfry::frontend::http
