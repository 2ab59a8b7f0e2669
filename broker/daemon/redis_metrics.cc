// SPDX-License-Identifier: Apache-2.0
//
// The Redis listener on the metrics page. Sessions, messages and losses of its clients are among
// those of the node, too.
#include <atomic>
#include <cstdint>
#include <string_view>

#include "broker/daemon/redis_listener.h"

namespace belfry::daemon {

using frontend::redis::ReactorPart;

void RedisListener::AddMetrics(observability::MetricsPage& page) const {
  const reactor::Acceptor::Counters& accepts = server_->accept_counters();
  const auto read = [](const std::atomic<uint64_t>& value) {
    return [&value] { return static_cast<double>(value.load()); };
  };
  const auto counter = [&](std::string_view name, std::string_view help,
                           core::Counter ReactorPart::*which) {
    page.AddCounter(name, help, [this, which] { return static_cast<double>(context_.Sum(which)); });
  };
  page.AddGauge("belfry_redis_connections", "Open Redis client connections.", read(accepts.open));
  page.AddCounter("belfry_redis_connections_accepted_total", "Accepted Redis client connections.",
                  read(accepts.accepted));
  page.AddCounter(
      "belfry_redis_connections_refused_total",
      "Redis client connections closed on accept because a connection limit was reached.",
      read(accepts.refused));
  counter("belfry_redis_commands_total", "Redis commands received, including invalid commands.",
          &ReactorPart::commands);
  counter("belfry_redis_commands_unknown_total",
          "Redis commands received that Belfry does not support. The log names them.",
          &ReactorPart::unknown_commands);
  counter("belfry_redis_commands_forwarded_total", "Redis commands forwarded to redis.upstream.",
          &ReactorPart::forwarded_commands);
  counter("belfry_redis_messages_in_total", "Messages published by Redis clients.",
          &ReactorPart::messages_in);
  counter("belfry_redis_deliveries_out_total",
          "Messages delivered to Redis clients, counted once per matching subscription.",
          &ReactorPart::deliveries_out);
  counter("belfry_redis_wrong_passwords_total", "Failed logins by Redis clients.",
          &ReactorPart::wrong_passwords);
  counter("belfry_redis_tls_failures_total", "Failed TLS handshakes with Redis clients.",
          &ReactorPart::tls_failures);
  if (context_.upstream == nullptr) return;
  using frontend::redis::UpstreamServer;
  const auto read_upstream = [&upstream =
                                  *context_.upstream](uint64_t (UpstreamServer::*get)() const) {
    return [&upstream, get] { return static_cast<double>((upstream.*get)()); };
  };
  page.AddGauge("belfry_redis_upstream_connections", "Open connections to redis.upstream.",
                read_upstream(&UpstreamServer::connections));
  page.AddCounter("belfry_redis_upstream_connections_lost_total",
                  "Connections to redis.upstream that failed or were lost.",
                  read_upstream(&UpstreamServer::lost));
  if (config_.relays_redis()) {
    page.AddGauge("belfry_redis_upstream_relays",
                  "1 if this node relays messages from redis.upstream, otherwise 0. One node per "
                  "cluster relays.",
                  [&upstream = *context_.upstream] { return upstream.relays() ? 1.0 : 0.0; });
  }
  page.AddCounter("belfry_redis_upstream_messages_in_total",
                  "Messages relayed from redis.upstream and published on this node.",
                  read_upstream(&UpstreamServer::heard));
  page.AddCounter("belfry_redis_upstream_messages_refused_total",
                  "Messages from redis.upstream that this node refused. The log gives the reason.",
                  read_upstream(&UpstreamServer::unheard));
  page.AddCounter("belfry_redis_upstream_messages_out_total",
                  "Messages relayed to redis.upstream (redis.relay).",
                  read_upstream(&UpstreamServer::sent));
  page.AddCounter("belfry_redis_upstream_messages_unsent_total",
                  "Messages that could not be relayed to redis.upstream (redis.relay). The log "
                  "gives the reason.",
                  read_upstream(&UpstreamServer::unsent));
}

}  // namespace belfry::daemon
