// SPDX-License-Identifier: Apache-2.0
//
// The upstream Redis server behind listen.redis, with the credentials for connecting to it: the
// password, the CA and the client certificate.
//
// Lifecycle: created by Open; outlives the listener's connections. Threads: Open and PrepareReload
// run on the main thread; server() is Thread-safe. Errors: Open names the configuration key that is
// wrong.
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
  // The arguments must outlive the result.
  static StatusOr<std::unique_ptr<RedisUpstream>> Open(const config::Config& config,
                                                       observability::Log& log, const Clock& clock);

  frontend::redis::UpstreamServer& server() { return *server_; }
  // Returns an empty string if no password is configured.
  static StatusOr<std::string> ReadPassword(const config::RedisConfig& config);
  // Rereads the password and certificate files. Returns a function that applies them.
  StatusOr<std::function<void()>> PrepareReload();
  auth::TlsReloader& tls_reloader() { return tls_; }

 private:
  explicit RedisUpstream(const config::RedisConfig& config) : config_(config) {}

  const config::RedisConfig config_;
  auth::TlsReloader tls_{&rpc::LoadPlainClientTls};
  Mutex mutex_;
  std::string password_ BELFRY_GUARDED_BY(mutex_);
  std::unique_ptr<frontend::redis::UpstreamServer> server_;
};

}  // namespace belfry::daemon
