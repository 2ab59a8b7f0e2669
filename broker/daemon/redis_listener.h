// SPDX-License-Identifier: Apache-2.0
//
// The Redis listener, with its certificates, its password and its upstream. One node relays the
// messages of redis.upstream to the cluster (frontend/redis/relay_choice.h).
//
// Threads: see Listener.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "broker/auth/password_in_force.h"
#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/daemon/listener.h"
#include "broker/daemon/redis_upstream.h"
#include "broker/frontend/redis/redis_server.h"
#include "broker/frontend/redis/upstream_relay.h"
#include "broker/frontend/redis/upstream_watch.h"

namespace belfry::daemon {

class RedisListener final : public Listener {
 public:
  // The arguments must outlive the listener.
  RedisListener(const config::Config& config, const api::Context& shared,
                const frontend::admin::NodeSources& sources)
      : config_(config), sources_(sources), context_(shared) {}

  Status Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) override;
  const reactor::HostPort& address() const override { return server_->local_address(); }
  StatusOr<std::function<void()>> PrepareReload(const config::Config& next) override;
  std::vector<auth::TlsReloader*> tls() override {
    if (upstream_ == nullptr) return {&tls_};
    return {&tls_, &upstream_->tls_reloader()};
  }
  void OnReloaded(int reactor) override { server_->OnReloaded(static_cast<size_t>(reactor)); }
  void LookAround() override;
  void GoAway(Duration window) override { server_->GoAway(window); }
  void Drain(Duration window) override { server_->Drain(window); }
  bool HandOver() override;
  void Stop() override;
  uint64_t connections() const override { return server_->accept_counters().open; }
  void AddProblems(std::vector<std::string>& problems) const override {
    if (context_.upstream != nullptr) context_.upstream->AddProblems(problems);
  }
  // Defined in redis_metrics.cc.
  void AddMetrics(observability::MetricsPage& page) const override;

  // Sets RedisContext::ask_counts and ask_arrival. Call it before the reactors start.
  using Ask = std::function<bool(std::function<void()>)>;
  void AskClusterBy(Ask counts, Ask arrival) {
    context_.ask_counts = std::move(counts);
    context_.ask_arrival = std::move(arrival);
  }
  // Thread-safe. Only with redis.upstream.
  cluster::RelayState relay_state() const;
  // Calls `done` when all nodes have the upstream messages that this node has relayed so far. Call
  // it on reactor 0.
  void AwaitRelayed(std::function<void()> done);

 private:
  // Like AwaitRelayed, but waits on whichever node relays for the cluster. Thread-safe.
  void AskRelayed(std::function<void()> done);
  std::vector<cluster::PeerStatus> Peers() const;
  bool ShouldRelay(bool takes_clients) const;
  void SetRelays(bool relays);
  // See UpstreamRelay::FinishLeaving.
  bool HasLeft();
  reactor::Reactor& first_reactor() const { return *context_.shared.reactors.front(); }

  const config::Config& config_;
  const frontend::admin::NodeSources& sources_;
  auth::TlsReloader tls_{&rpc::LoadPlainServerTls};
  std::optional<auth::PasswordInForce> password_;
  std::unique_ptr<RedisUpstream> upstream_;  // null if redis.upstream is empty
  frontend::redis::RedisContext context_;
  std::unique_ptr<frontend::redis::RedisServer> server_;
  std::atomic<bool> is_relay_{false};
  // watch_ and relay_ are Confined to reactor 0. Both are null without an upstream.
  std::unique_ptr<frontend::redis::UpstreamWatch> watch_;
  std::unique_ptr<frontend::redis::UpstreamRelay> relay_;
};

}  // namespace belfry::daemon
