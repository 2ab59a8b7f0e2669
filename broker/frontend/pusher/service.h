// SPDX-License-Identifier: Apache-2.0
//
// Serves Pusher's protocol on listen.web: claims and routes its requests, and owns the webhooks and
// the state that each reactor's sockets share.
//
// Lifecycle: Prepare before the listener serves and at each reload, LookAround each second, Stop
// after the listener and before the reactors. Threads: Thread-safe; a request is handled on its
// connection's reactor. Ownership: the context outlives it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/frontend/pusher/api_request.h"
#include "broker/frontend/pusher/apps.h"
#include "broker/groups/group_topic_rules.h"
#include "broker/observability/metrics.h"

namespace belfry::frontend::pusher {

struct ReactorSockets;
class Webhooks;

class Service {
 public:
  // Each function is thread-safe, and may be null.
  struct Sources {
    AskCounts ask_counts{};
    // Provides the means to configure the webhook ledger's topics. Called once the reactors run.
    std::function<groups::GroupTopicRules::Sources()> own_topics{};
  };

  Service(const api::Context& context, Sources sources);
  ~Service();

  // Reads the secrets, and returns a function that activates the new apps.
  StatusOr<std::function<void()>> Prepare(const config::Config& config);
  void LookAround();
  void Stop();

  bool Takes(const belfry::http::Request& request) const;
  std::unique_ptr<belfry::http::Handler> Handle(IncomingRequest arrival);

  uint64_t sockets() const;
  void AddProblems(std::vector<std::string>& problems) const;
  void AddMetrics(observability::MetricsPage& page) const;

 private:
  class Handshake;

  ReactorSockets& SocketsOn(reactor::Reactor& reactor);
  // Runs on the last reactor.
  void UpdateWebhooks();

  const api::Context& context_;
  const Sources sources_;
  Apps apps_;
  std::atomic<bool> has_apps_{false};
  std::atomic<bool> behind_proxy_{false};
  std::atomic<bool> stopped_{false};
  // One element per reactor, Confined to that reactor. Null until the reactor has had a socket.
  std::vector<std::unique_ptr<ReactorSockets>> halls_;
  // Both members are Confined to the last reactor. `webhooks_` is keyed by app id.
  std::optional<groups::GroupTopicRules> own_topics_;
  std::map<std::string, std::unique_ptr<Webhooks>> webhooks_;
};

}  // namespace belfry::frontend::pusher
