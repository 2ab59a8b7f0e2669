// SPDX-License-Identifier: Apache-2.0
//
// A listener for clients of another protocol than gRPC. The gRPC server is not one of them: it
// stops last, after the node has left its cluster.
//
// Lifecycle: Listen before the reactors start, Drain and Stop before they stop. Threads: Confined
// to the main thread, but for what says otherwise. Fails: by naming the key that is wrong.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/observability/metrics.h"
#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/acceptor.h"
#include "net/rpc/tls_context.h"

namespace belfry::daemon {

// An error with the name of the setting listen.NAME before it.
inline Status OfListener(std::string_view name, const Status& status) {
  return MakeStatus(status.code(), fmt::format("listen.{}: {}", name, MessageOf(status)));
}

class Listener {
 public:
  virtual ~Listener() = default;

  // `files`: of security.tls.
  virtual Status Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) = 0;
  virtual const reactor::HostPort& address() const = 0;
  // Reads the certificates and secrets of the next configuration. What it returns puts them in
  // force.
  virtual StatusOr<std::function<void()>> PrepareReload(const config::Config& next) = 0;
  // On each reactor after a reload, when its broker has given all sessions their new bounds.
  virtual void OnLaneBounds(int /*reactor*/) {}
  // When the node begins to serve, and each second.
  virtual void LookAround() {}

  // Asks its clients to leave, spread over the window. Thread-safe.
  virtual void GoAway(Duration window) = 0;
  // The same, and accepts no more.
  virtual void Drain(Duration window) = 0;
  virtual void Stop() = 0;

  // Thread-safe, these two.
  virtual uint64_t connections() const = 0;
  virtual void AddProblems(std::vector<std::string>& /*problems*/) const {}
  virtual void AddMetrics(observability::MetricsPage& page) const = 0;
};

}  // namespace belfry::daemon
