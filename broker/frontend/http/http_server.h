// SPDX-License-Identifier: Apache-2.0
//
// The pages for operators and their tools, over HTTP/1.1, one request a connection:
//
//   /             the console, for people; its files are in ../console/page/
//   /api/...      what the console asks and does (../console); /login makes a browser log in
//   /status.json  its overview, for scripts; ?cluster: with topics and sessions of all nodes
//   /topic.json?name=TOPIC, /session.json?id=ID  one of them
//   /metrics      the metrics page in Prometheus' text format
//   /healthz      200 "ok" while the process does its work, else 503: restart it
//   /readyz       200 "ready", or 503 with the reasons, one a line; as JSON with ?json or "Accept:
//                 application/json": {"ready":false,"reasons":["..."]}
//
// GET and HEAD alone, except in /api. What a request says comes back as plain text or JSON at most,
// never as HTML, and a request is bounded in bytes and time.
//
// Lifecycle: what the callbacks touch outlives it; Start once. Threads: Confined to the owner; the
// callbacks run on the listener's threads, several at a time, and must answer within seconds. How
// it fails: Start names address and reason.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/frontend/http/http_listener.h"
#include "broker/observability/readiness.h"
#include "broker/rights/login.h"
#include "common/page_file.h"
#include "common/status.h"
#include "net/http/query.h"

namespace belfry::frontend::http {

// Who asks for a page, and so what they may see. Null: everything.
using Caller = std::shared_ptr<const rights::Login>;

// The caller has shown a password or a token.
inline bool HasLogin(const Caller& caller) {
  return caller != nullptr && caller->identity().proof != rights::Proof::kNone;
}
inline bool HasUsers(const Caller& caller) {
  return caller != nullptr && caller->users().Get()->any();
}

int HttpStatusOf(const Status& status);

struct HttpServerSettings : HttpListener::Options {
  // It listens on loopback alone. Then what shows names of clients and topics (the .json pages,
  // /metrics) is only for who asks for an address or localhost: a page from elsewhere can make
  // a name of its own lead here, and would read it in the browser that opens it (DNS rebinding).
  bool loopback = false;
  // The valid entries of console.origins, whose host names are accepted too.
  std::vector<std::string> origins{};
  // For Prometheus and probes on other machines: /metrics, /healthz and /readyz alone.
  bool metrics_only = false;
  // Who asks, by the value of its "Authorization"; may wait. Beside a token of is_token it is asked
  // for on every page but the probes. None: everybody may see everything.
  std::function<StatusOr<Caller>(const std::string&)> log_in{};
  // Whether /metrics may be shown to who sends this as "Authorization: Bearer". None: to everybody.
  std::function<bool(std::string_view)> is_token{};
};

class HttpServer final : private HttpListener::Site {
 public:
  // What the pages show; called anew for each request.
  struct Pages {
    // The text of /metrics.
    std::function<std::string(const Caller& caller)> metrics;
    // True while every part of the process makes progress.
    std::function<bool()> healthy;
    std::function<observability::Readiness()> readiness;
    // The JSON of /status.json, an object; with the lists of the node or of its cluster.
    std::function<std::string(bool cluster, const Caller& caller)> status;
    // That of /topic.json and /session.json, by a name or id that may be anything.
    using OneOf =
        std::function<StatusOr<std::string>(const std::string& name, const Caller& caller)>;
    OneOf topic;
    OneOf session;
    // Answers a POST to /api/... from the console's own page. None: there is no such path.
    std::function<HttpListener::Reply(const belfry::http::Request& request, const Caller& caller)>
        api{};
    // The files of the console's page.
    std::span<const PageFile> files{};
  };

  explicit HttpServer(Pages pages, HttpServerSettings settings = {})
      : pages_(std::move(pages)), settings_(std::move(settings)) {}

  // With port 0 the system chooses.
  Status Start(const std::string& address) {
    return listener_.emplace(address, settings_, static_cast<const Site&>(*this)).Listen();
  }
  // Closes all connections. Other threads may still post to the listener until it is destroyed.
  void Stop() {
    if (listener_) listener_->Stop();
  }
  // The bound port, after Start.
  uint16_t port() const { return listener_->port(); }

 private:
  using Query = belfry::http::Query;
  using Request = belfry::http::Request;
  using Response = belfry::http::Response;
  using Reply = HttpListener::Reply;

  Reply Answer(const Request& request) const override;
  bool IsProbe(const Request& request) const override;
  Response Route(const Request& request) const;
  Response Metrics(const Request& request) const;
  Response Readiness(const Request& request, const Query& query) const;
  // A page that shows names of clients and topics.
  Response Json(const Request& request, const Query& query) const;
  Reply Api(const Request& request) const;
  // Makes a browser ask for a password, also where the default user needs none.
  Response AskForLogin(const Request& request) const;
  bool AcceptsHost(const Request& request) const;
  StatusOr<Caller> LogIn(const Request& request) const;

  const Pages pages_;
  const HttpServerSettings settings_;
  std::optional<HttpListener> listener_;
};

}  // namespace belfry::frontend::http
