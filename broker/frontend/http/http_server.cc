// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/http_server.h"

#include <httplib.h>

#include <string>
#include <string_view>
#include <utility>

#include "broker/frontend/http/page.h"
#include "broker/observability/escape.h"
#include "common/local_host.h"

namespace belfry::frontend::http {
namespace {

constexpr char kPlainText[] = "text/plain; charset=utf-8";
constexpr char kMetricsText[] = "text/plain; version=0.0.4; charset=utf-8";
constexpr char kJson[] = "application/json";

constexpr char kPageList[] =
    "no such page; this broker has:\n"
    "  /             the status page, for your browser\n"
    "  /status.json  the same data for scripts\n"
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
    "this broker listens on loopback and shows its status only for requests to localhost or an IP "
    "address, such as http://127.0.0.1:7452/status.json\n";

// Its scripts and styles are files of this server, and it talks to nobody else.
constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

// httplib's view of a connection: a whole request, and where its answer gathers.
class RequestStream final : public httplib::Stream {
 public:
  explicit RequestStream(std::string_view request) : left_(request) {}
  std::string TakeAnswer() { return std::move(answer_); }

  bool is_readable() const override { return true; }
  bool is_writable() const override { return true; }
  ssize_t read(char* out, size_t size) override {
    const size_t taken = left_.copy(out, size);
    left_.remove_prefix(taken);
    return static_cast<ssize_t>(taken);
  }
  ssize_t write(const char* data, size_t size) override {
    answer_.append(data, size);
    return static_cast<ssize_t>(size);
  }
  void get_remote_ip_and_port(std::string&, int&) const override {}
  void get_local_ip_and_port(std::string&, int&) const override {}
  socket_t socket() const override { return INVALID_SOCKET; }

 private:
  std::string_view left_;
  std::string answer_;
};

bool WantsJson(const httplib::Request& request) {
  return request.has_param("json") ||
         request.get_header_value("Accept").find(kJson) != std::string::npos;
}

int HttpStatusOf(const Status& status) {
  switch (status.code()) {
    case StatusCode::kInvalidArgument:
      return 400;
    case StatusCode::kUnauthenticated:
      return 401;
    case StatusCode::kPermissionDenied:
      return 403;
    case StatusCode::kNotFound:
      return 404;
    default:
      return 503;
  }
}

void Refuse(const Status& why, httplib::Response& response) {
  response.status = HttpStatusOf(why);
  // A browser asks its user then.
  if (response.status == 401) response.set_header("WWW-Authenticate", "Basic realm=\"Belfry\"");
  response.set_content(MessageOf(why) + "\n", kPlainText);
}

bool IsProbe(std::string_view request) {
  return request.starts_with("GET /healthz") || request.starts_with("GET /readyz") ||
         request.starts_with("HEAD /healthz") || request.starts_with("HEAD /readyz");
}

// As far as the one who asks waits for them.
bool LacksCopies(const observability::Readiness& readiness, const httplib::Request& request) {
  if (!request.has_param("copies")) return false;
  return request.get_param_value("copies") == "first" ? readiness.catches_up
                                                      : readiness.lacks_copies;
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

// Only httplib's parser and writer are used; process_request is protected.
class HttpServer::Router final : public httplib::Server {
 public:
  Router(Pages pages, const HttpServerSettings& settings)
      : pages_(std::move(pages)), is_token_(settings.is_token), log_in_(settings.log_in) {
    // What a browser neither guesses about, nor keeps, nor embeds.
    set_default_headers({{"X-Content-Type-Options", "nosniff"},
                         {"Cache-Control", "no-store"},
                         {"Content-Security-Policy", kPolicy},
                         {"Referrer-Policy", "no-referrer"}});
    // Before a body would be read.
    set_pre_routing_handler([](const httplib::Request& request, httplib::Response& response) {
      if (request.method == "GET" || request.method == "HEAD") return HandlerResponse::Unhandled;
      response.status = 405;
      response.set_header("Allow", "GET, HEAD");
      response.set_content("only GET and HEAD are supported\n", kPlainText);
      return HandlerResponse::Handled;
    });
    AddProbes();
    set_error_handler([list = settings.metrics_only ? kMetricsPageList : kPageList](
                          const httplib::Request&, httplib::Response& response) {
      if (response.status == 404 && response.body.empty()) response.set_content(list, kPlainText);
    });
    if (!settings.metrics_only) AddStatus(settings.loopback);
  }

  std::string Answer(std::string_view request) {
    RequestStream stream(request);
    bool closed = false;
    // "true": the connection ends after this request.
    process_request(stream, true, closed, nullptr);
    return stream.TakeAnswer();
  }

 private:
  void AddStatus(bool loopback) {
    for (const PageFile& file : kPageFiles) {
      Get(std::string(file.path), [this, &file](const httplib::Request& request,
                                                httplib::Response& response) {
        // The browser asks for the password here, and then has it for the pages below.
        if (file.path == "/" && !LogIn(request, response)) return;
        response.set_content(file.text.data(), file.text.size(), std::string(file.content_type));
      });
    }
    AddJson("/status.json", loopback, [this](const httplib::Request& request, const Caller& caller) {
      return pages_.status(request.has_param("cluster"), caller);
    });
    AddJson("/topic.json", loopback, [this](const httplib::Request& request, const Caller& caller) {
      return pages_.topic(request.get_param_value("name"), caller);
    });
    AddJson("/session.json", loopback, [this](const httplib::Request& request, const Caller& caller) {
      return pages_.session(request.get_param_value("id"), caller);
    });
  }

  void AddProbes() {
    Get("/metrics", [this](const httplib::Request& request, httplib::Response& response) {
      if (IsToken(request) || (!is_token_ && LogIn(request, response))) {
        response.set_content(pages_.metrics(), kMetricsText);
      } else if (is_token_) {
        response.status = 401;
        response.set_header("WWW-Authenticate", "Bearer");
        response.set_content(kNoToken, kPlainText);
      }
    });
    Get("/healthz", [this](const httplib::Request&, httplib::Response& response) {
      const bool healthy = pages_.healthy();
      response.status = healthy ? 200 : 503;
      response.set_content(healthy ? "ok\n" : "not ok\n", kPlainText);
    });
    Get("/readyz", [this](const httplib::Request& request, httplib::Response& response) {
      const observability::Readiness readiness = pages_.readiness();
      const bool lacks = LacksCopies(readiness, request);
      response.status = readiness.ready && !lacks ? 200 : 503;
      if (WantsJson(request)) {
        response.set_content(ReadinessJson(readiness), kJson);
      } else {
        response.set_content(ReadinessText(readiness, lacks), kPlainText);
      }
    });
  }

  // None: it was refused, and told so.
  std::optional<Caller> LogIn(const httplib::Request& request, httplib::Response& response) const {
    if (!log_in_) return Caller();
    StatusOr<Caller> caller = log_in_(request.get_header_value("Authorization"));
    if (caller.ok()) return *std::move(caller);
    Refuse(caller.status(), response);
    return std::nullopt;
  }

  bool IsToken(const httplib::Request& request) const {
    constexpr std::string_view kBearer = "Bearer ";
    if (!is_token_) return false;
    const std::string header = request.get_header_value("Authorization");
    return header.starts_with(kBearer) &&
           is_token_(std::string_view(header).substr(kBearer.size()));
  }

  // A page that shows names of clients and topics.
  void AddJson(const char* path, bool loopback,
               std::function<StatusOr<std::string>(const httplib::Request&, const Caller&)> make) {
    Get(path, [this, loopback, make = std::move(make)](const httplib::Request& request,
                                                       httplib::Response& response) {
      if (loopback && !IsLocalOrAddress(request.get_header_value("Host"))) {
        response.status = 403;
        return response.set_content(kOtherName, kPlainText);
      }
      const std::optional<Caller> caller = LogIn(request, response);
      if (!caller) return;
      const StatusOr<std::string> json = make(request, *caller);
      json.ok() ? response.set_content(*json + "\n", kJson) : Refuse(json.status(), response);
    });
  }

  const Pages pages_;
  const std::function<bool(std::string_view)> is_token_;
  const std::function<StatusOr<Caller>(const std::string&)> log_in_;
};

HttpServer::HttpServer(Pages pages, HttpServerSettings settings)
    : router_(std::make_unique<Router>(std::move(pages), settings)),
      listener_(std::make_unique<HttpListener>(
          HttpListener::Limits{settings.threads, settings.connections_max, settings.bounds},
          settings.tls, &IsProbe,
          [this](std::string_view request) { return router_->Answer(request); })) {}

HttpServer::~HttpServer() { Stop(); }

Status HttpServer::Start(const std::string& host, uint16_t port) {
  const StatusOr<uint16_t> bound = listener_->Start(host, port);
  if (!bound.ok()) return bound.status();
  port_ = *bound;
  return {};
}

void HttpServer::Stop() { listener_->Stop(); }

}  // namespace belfry::frontend::http
