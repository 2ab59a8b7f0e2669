// SPDX-License-Identifier: Apache-2.0
//
// Pusher's protocol on listen.web: which requests are its own, the sockets of each reactor, and the
// webhooks.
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

struct Hall;
class Webhooks;

class Service {
 public:
  // Thread-safe, and each may be null.
  struct Sources {
    AskCounts ask_counts{};
    // See occupancy.h.
    std::function<bool()> has_older_nodes{};
    // Asked once the reactors run.
    std::function<groups::GroupTopicRules::Sources()> own_topics{};
  };

  Service(const api::Context& context, Sources sources);
  ~Service();

  // Reads the secrets. What it returns puts the apps in force.
  StatusOr<std::function<void()>> Prepare(const config::Config& config);
  void LookAround();
  void Stop();

  bool Takes(const belfry::http::Request& request) const;
  std::unique_ptr<belfry::http::Handler> Handle(Arrival arrival);
  // Strangers reach the listener for the apps' sake, and it cannot tell them from others: its other
  // routes would show them all channels.
  bool BarsOtherRoutes(const belfry::http::Request& request, const rpc::PeerInfo& peer) const;

  uint64_t sockets() const;
  void AddProblems(std::vector<std::string>& problems) const;
  void AddMetrics(observability::MetricsPage& page) const;

 private:
  class Handshake;

  Hall& HallOf(reactor::Reactor& reactor);
  // On the last reactor.
  void UpdateWebhooks();

  const api::Context& context_;
  const Sources sources_;
  Apps apps_;
  std::atomic<bool> has_apps_{false};
  std::atomic<bool> bars_other_routes_{false};
  std::atomic<bool> behind_proxy_{false};
  std::atomic<bool> stopped_{false};
  // By reactor, and Confined to it. Null until it has had a socket.
  std::vector<std::unique_ptr<Hall>> halls_;
  // These two are Confined to the last reactor. The webhooks are by app.
  std::optional<groups::GroupTopicRules> own_topics_;
  std::map<std::string, std::unique_ptr<Webhooks>> webhooks_;
};

}  // namespace belfry::frontend::pusher
