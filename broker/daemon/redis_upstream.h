// SPDX-License-Identifier: Apache-2.0
//
// The Redis behind listen.redis, with what it needs of the configuration: its password, and the
// certificates of both sides.
//
// Lifecycle: Open, then any use; it outlives the listener's connections. Threads: Open and
// PrepareReload on the main thread; server() is Thread-safe. Fails: Open says which key is wrong.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "broker/auth/tls_reloader.h"
#include "broker/config/config.h"
#include "broker/frontend/redis/upstream_server.h"
#include "broker/observability/logging.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::daemon {

class RedisUpstream {
 public:
  // All outlive it.
  static StatusOr<std::unique_ptr<RedisUpstream>> Open(const config::Config& config,
                                                       observability::Log& log, const Clock& clock);

  frontend::redis::UpstreamServer& server() { return *server_; }
  // Empty: none is wanted.
  static StatusOr<std::string> ReadPassword(const config::RedisConfig& config);
  // The files as they are now. What it returns puts them in force.
  StatusOr<std::function<void()>> PrepareReload();

 private:
  explicit RedisUpstream(const config::RedisConfig& config) : config_(config) {}

  const config::RedisConfig config_;
  auth::TlsReloader tls_{&rpc::LoadPlainClientTls};
  Mutex mutex_;
  std::string password_ BELFRY_GUARDED_BY(mutex_);
  std::unique_ptr<frontend::redis::UpstreamServer> server_;
};

}  // namespace belfry::daemon
