// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/service.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/config/value_text.h"
#include "broker/frontend/pusher/page.h"
#include "broker/frontend/pusher/socket.h"
#include "broker/frontend/pusher/webhooks.h"
#include "net/http/query.h"
#include "net/reactor/host_port.h"

namespace belfry::frontend::pusher {
namespace {

using belfry::http::Request;
using belfry::http::WebSocket;

constexpr std::string_view kSocketPath = "/app/";
// As Reverb has it.
constexpr std::string_view kHealthPath = "/up";

bool Has(std::string_view path, std::string_view part) {
  return path.find(part) != std::string_view::npos;
}

// The last one is the proxy's own word; a client may have sent the others.
std::string ForwardedFor(const Request& request) {
  constexpr size_t kAddressBytesMax = 64;
  std::string_view list;
  for (const auto& [name, value] : request.headers) {
    if (name == "x-forwarded-for") list = value;
  }
  list.remove_prefix(list.rfind(',') + 1);
  std::string address(list.substr(0, kAddressBytesMax));
  absl::StripAsciiWhitespace(&address);
  // Some proxies add the port.
  if (reactor::HostPort::Parse(address).ok()) return std::string(reactor::HostOf(address));
  return IsPlainText(address) ? address : "";
}

// "js 8.4.0"
std::string LibraryOf(const belfry::http::Query& query) {
  const std::string_view client = query.Find("client").value_or("");
  const std::string_view version = query.Find("version").value_or("");
  if (!config::IsName(client)) return "pusher";
  return fmt::format("pusher-{} {}", client, config::IsName(version) ? version : "");
}

}  // namespace

// Answers at once, and hands the connection to a socket if it is one.
class Service::Handshake final : public belfry::http::Handler {
 public:
  Handshake(Service& service, IncomingRequest arrival)
      : service_(service), arrival_(std::move(arrival)) {}

  void Begin() override {
    const std::string_view path = arrival_.request.path();
    for (const PageFile& file : kPageFiles) {
      if (!path.ends_with(file.path)) continue;
      return arrival_.responder.Answer(
          {.type = std::string(file.content_type),
           .body = std::string(file.text),
           .headers = {{"cache-control", "no-cache"}, {"access-control-allow-origin", "*"}}});
    }
    if (!Has(path, kSocketPath)) {
      if (const ErrorCode closed = service_.context_.closed; closed != ErrorCode::kNone) {
        return Refuse(closed);
      }
      return arrival_.responder.Answer({.type = "application/json", .body = R"({"health":"OK"})"});
    }
    key_ = path.substr(path.rfind(kSocketPath) + kSocketPath.size());
    if (Has(key_, "/")) {
      return Refuse(501,
                    "HTTP fallbacks are not supported; set enabledTransports: ['ws', 'wss'] in the "
                    "client");
    }
    if (arrival_.closed != ErrorCode::kNone) return Refuse(arrival_.closed);
    if (!arrival_.refused_site.empty()) return RefuseOrigin();
    const auto query = belfry::http::Query::Parse(arrival_.request.parameters());
    if (!query.ok()) return Refuse(400, MessageOf(query.status()));
    const belfry::http::Response response = AnswerToWebSocket(arrival_.request);
    if (response.status != 101) return arrival_.responder.Answer(response);
    const auto open = [&](stream::Connection& connection) { return Open(connection, *query); };
    if (!arrival_.responder.Upgrade(response, open)) Refuse(426, "WebSockets need HTTP/1.1");
  }
  void OnRoom() override {}
  void GoAway() override {}
  void OnInputEnd() override {}

 private:
  void Refuse(int status, std::string_view why) {
    arrival_.responder.Answer(belfry::http::Response::Refusal(status, why));
  }
  void Refuse(ErrorCode closed) {
    Refuse(503, fmt::format("{}: {}", ErrorCodeName(closed), ErrorCodeText(closed)));
  }
  // Only the log tells the page's developer.
  void RefuseOrigin() {
    if (const auto app = service_.apps_.Find(&App::key, key_)) ++app->state->refused;
    service_.context_.refused_logins.Warn(
        "WebSocket refused",
        {{"address", arrival_.connection.peer().address}, {"why", arrival_.refused_site}});
    Refuse(403, arrival_.refused_site);
  }

  // A browser does not show a script why a handshake failed, so these refusals come by close codes.
  std::unique_ptr<stream::Talk> Open(stream::Connection& connection,
                                     const belfry::http::Query& query) {
    const std::shared_ptr<const App> app = service_.apps_.Find(&App::key, key_);
    auto wire = std::make_unique<WebSocket>(
        connection, app != nullptr ? LimitsOf(*app, /*may_resume=*/true) : LimitsOf({}, false));
    const uint64_t protocol =
        config::ParseInteger(query.Find("protocol").value_or("7")).value_or(0);
    rpc::PeerInfo peer = connection.peer();
    std::string host = service_.behind_proxy_ ? ForwardedFor(arrival_.request) : "";
    if (!host.empty()) {
      peer.address = host;
    } else if (!peer.loopback) {
      host = reactor::HostOf(peer.address);
    }
    if (app != nullptr && app->sockets_per_address == 0) host.clear();
    if (app == nullptr) {
      CloseWith(*wire, Code::kUnknownApp, "there is no app with this key in [[pusher]]");
    } else if (protocol < 5 || protocol > 7) {
      CloseWith(*wire, Code::kUnsupportedProtocol, "this node speaks protocol 7");
    } else if (const ErrorCode closed = service_.context_.closed; closed != ErrorCode::kNone) {
      CloseWith(*wire, Code::kOverCapacity, ErrorCodeName(closed));
    } else if (arrival_.refuses_socket()) {
      ++app->state->refused;
      CloseWith(*wire, Code::kOverCapacity, "this node is full (limits.connections)");
    } else if (!host.empty() && !app->state->addresses.Enter(host, app->sockets_per_address,
                                                             connection.reactor().now())) {
      ++app->state->refused;
      CloseWith(*wire, Code::kOverCapacity,
                "too many sockets from this address (pusher.sockets_per_address)");
    } else {
      auto socket = std::make_unique<Socket>(service_.SocketsOn(connection.reactor()), *wire, app,
                                             peer, std::move(host));
      socket->Begin(LibraryOf(query));
      wire->SetHandler(std::move(socket));
    }
    return wire;
  }

  Service& service_;
  const IncomingRequest arrival_;
  std::string_view key_;
};

Service::Service(const api::Context& context, Sources sources)
    : context_(context),
      sources_(std::move(sources)),
      apps_(context.authenticator.users()),
      halls_(context.reactors.size()) {}

Service::~Service() = default;

StatusOr<std::function<void()>> Service::Prepare(const config::Config& config) {
  auto take_apps = apps_.Prepare(config);
  if (!take_apps.ok()) return take_apps;
  const bool has_apps = !config.pusher.empty();
  return
      [this, take_apps = *std::move(take_apps), has_apps, behind_proxy = config.web.behind_proxy] {
        behind_proxy_ = behind_proxy;
        take_apps();
        if (!has_apps_.exchange(has_apps)) return;
        for (size_t i = 0; i < halls_.size(); ++i) {
          context_.reactors[i]->Post([this, i] {
            if (halls_[i] == nullptr) return;
            for (Socket* const socket : halls_[i]->sockets) socket->Follow(apps_);
          });
        }
        context_.reactors.back()->Post([this] { UpdateWebhooks(); });
      };
}

void Service::LookAround() {
  if (!has_apps_) return;
  const auto apps = apps_.all();
  for (const auto& app : *apps) app->state->addresses.Sweep(context_.clock.Now());
  context_.reactors.back()->Post([this] { UpdateWebhooks(); });
}

void Service::UpdateWebhooks() {
  if (stopped_) return;
  if (!own_topics_ && sources_.own_topics) own_topics_.emplace(sources_.own_topics());
  const auto apps = apps_.all();
  std::map<std::string, std::unique_ptr<Webhooks>> before = std::exchange(webhooks_, {});
  for (const auto& app : *apps) {
    if (app->webhooks.empty()) continue;
    auto& webhooks = webhooks_[app->id] = std::move(before[app->id]);
    if (webhooks == nullptr) {
      webhooks = std::make_unique<Webhooks>(context_, own_topics_ ? &*own_topics_ : nullptr);
    }
    webhooks->Tick(app);
  }
}

void Service::Stop() {
  if (stopped_.exchange(true)) return;
  context_.reactors.back()->Call([this] { webhooks_.clear(); });
  for (size_t i = 0; i < halls_.size(); ++i) {
    context_.reactors[i]->Call([this, i] { halls_[i].reset(); });
  }
}

ReactorSockets& Service::SocketsOn(reactor::Reactor& reactor) {
  std::unique_ptr<ReactorSockets>& hall = halls_[static_cast<size_t>(reactor.index())];
  if (hall == nullptr) hall = std::make_unique<ReactorSockets>(context_, reactor);
  return *hall;
}

// ---- requests

bool Service::Takes(const Request& request) const {
  if (!has_apps_.load(std::memory_order_relaxed)) return false;
  const std::string_view path = request.path();
  if (path.starts_with("/.well-known/")) return false;
  return Has(path, kApiPath) || Has(path, kSocketPath) || path.ends_with(kPageFiles[0].path) ||
         path.ends_with(kHealthPath);
}

std::unique_ptr<belfry::http::Handler> Service::Handle(IncomingRequest arrival) {
  if (Has(arrival.request.path(), kApiPath)) {
    return HandleApiRequest(context_, apps_, sources_.ask_counts, std::move(arrival));
  }
  return std::make_unique<Handshake>(*this, std::move(arrival));
}

// ---- for operators

uint64_t Service::sockets() const {
  uint64_t sockets = 0;
  const auto apps = apps_.all();
  for (const auto& app : *apps) sockets += app->state->sockets;
  return sockets;
}

void Service::AddProblems(std::vector<std::string>& problems) const {
  const auto apps = apps_.all();
  for (const auto& app : *apps) {
    if (app->webhooks.empty()) continue;
    const std::string missing =
        MissingSetting(*context_.brokers.back(), app->id, Area::kMembers, kWebhookLeaderTopic);
    if (missing.empty()) continue;
    problems.push_back(fmt::format("app {} posts no webhooks: {}", app->id, missing));
  }
}

void Service::AddMetrics(observability::MetricsPage& page) const {
  const auto of_apps = [this](std::atomic<uint64_t> AppState::*value) {
    return [this, value] {
      std::vector<observability::MetricSample> samples;
      const auto apps = apps_.all();
      for (const auto& app : *apps) {
        // Fly.io and others overwrite the label "app".
        samples.push_back({{{"app", app->id}, {"pusher_app", app->id}},
                           static_cast<double>(((*app->state).*value).load())});
      }
      return samples;
    };
  };
  page.AddGauges("belfry_pusher_sockets", "Open WebSockets of the app.",
                 of_apps(&AppState::sockets));
  page.AddCounters("belfry_pusher_events_total",
                   "Events published through the HTTP API, once for each channel.",
                   of_apps(&AppState::events));
  page.AddCounters("belfry_pusher_client_events_total", "Client events accepted from sockets.",
                   of_apps(&AppState::client_events));
  page.AddCounters("belfry_pusher_refused_total",
                   "Sockets, requests from sockets and HTTP API requests that were refused.",
                   of_apps(&AppState::refused));
  page.AddCounters("belfry_pusher_webhooks_total", "Webhook requests that succeeded.",
                   of_apps(&AppState::webhooks));
  page.AddCounters("belfry_pusher_webhook_failures_total",
                   "Webhook requests that failed. They are retried.",
                   of_apps(&AppState::webhook_failures));
  page.AddCounters(
      "belfry_pusher_webhook_events_lost_total",
      "Webhook events that were dropped: too old, too many, or queued at a change of leader or for "
      "a webhook that was removed.",
      of_apps(&AppState::webhook_events_lost));
}

}  // namespace belfry::frontend::pusher
