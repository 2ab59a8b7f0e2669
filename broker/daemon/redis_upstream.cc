// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/redis_upstream.h"

#include <utility>

#include "broker/auth/secret_file.h"
#include "broker/auth/tls_files.h"

namespace belfry::daemon {

StatusOr<std::unique_ptr<RedisUpstream>> RedisUpstream::Open(const config::Config& config,
                                                             observability::Log& log,
                                                             const Clock& clock) {
  std::unique_ptr<RedisUpstream> upstream(new RedisUpstream(config.redis));
  RedisUpstream* const self = upstream.get();
  frontend::redis::UpstreamServer::Options options;
  options.address = config.redis.upstream;
  options.user = config.redis.upstream_user;
  options.database = static_cast<int64_t>(config.redis.upstream_database);
  options.node_id = config.node.id;
  options.cluster_id = config.cluster.id;
  options.password = [self] {
    const MutexLock lock(self->mutex_);
    return self->password_;
  };
  const auto take_password = upstream->PrepareReload();
  if (!take_password.ok()) return take_password.status();
  (*take_password)();
  if (!config.redis.upstream_ca.empty()) {
    if (Status tls = self->tls_.Open(auth::UpstreamTlsFiles(config.redis)); !tls.ok()) return tls;
  }
  options.tls_context = self->tls_.Source();
  upstream->server_ =
      std::make_unique<frontend::redis::UpstreamServer>(std::move(options), log, clock);
  return upstream;
}

StatusOr<std::string> RedisUpstream::ReadPassword(const config::RedisConfig& config) {
  if (config.upstream_password_file.empty()) return config.upstream_password;
  return auth::ReadSecret("redis.upstream_password_file", config.upstream_password_file);
}

StatusOr<std::function<void()>> RedisUpstream::PrepareReload() {
  StatusOr<std::string> password = ReadPassword(config_);
  if (!password.ok()) return password.status();
  auto take_tls = tls_.Prepare(auth::UpstreamTlsFiles(config_));
  if (!take_tls.ok()) return take_tls.status();
  return [this, password = *std::move(password), take_tls = *std::move(take_tls)] {
    take_tls();
    const MutexLock lock(mutex_);
    password_ = password;
  };
}

}  // namespace belfry::daemon
