// SPDX-License-Identifier: Apache-2.0
//
// The interface of the client listeners other than gRPC. The gRPC server is separate because it
// stops last, after the node has left its cluster.
//
// Lifecycle: Listen before the reactors start; Drain and Stop before they stop. Threads: Confined
// to the main thread, unless a method says otherwise. Errors: name the configuration key that is
// wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/observability/metrics.h"
#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/acceptor.h"
#include "net/rpc/tls_context.h"

namespace belfry::daemon {

class Listener {
 public:
  virtual ~Listener() = default;

  // `files` are the files of security.tls.
  virtual Status Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) = 0;
  virtual const reactor::HostPort& address() const = 0;
  // Reads the certificates and secrets for a reload. Returns a function that applies them.
  virtual StatusOr<std::function<void()>> PrepareReload(const config::Config& next) = 0;
  virtual std::vector<auth::TlsReloader*> tls() = 0;
  // Called on each reactor after a reload, once the new users are in force and its broker has
  // applied the new lane bounds to all sessions.
  virtual void OnReloaded(int /*reactor*/) {}
  // Does periodic work. Called when the node starts to serve, and then at least every second.
  virtual void LookAround() {}

  // Asks the clients to disconnect, spread over `window`. Thread-safe.
  virtual void GoAway(Duration window) = 0;
  // Like GoAway, but also stops accepting connections.
  virtual void Drain(Duration window) = 0;
  // Called repeatedly after Drain. Returns true once no other node needs to take over its work.
  virtual bool HandOver() { return true; }
  virtual void Stop() = 0;

  // connections and AddProblems are Thread-safe.
  virtual uint64_t connections() const = 0;
  virtual void AddProblems(std::vector<std::string>& /*problems*/) const {}
  virtual void AddMetrics(observability::MetricsPage& page) const = 0;
};

}  // namespace belfry::daemon
