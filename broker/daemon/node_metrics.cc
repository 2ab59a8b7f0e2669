// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/node_metrics.h"

#include <atomic>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/daemon/node_numbers.h"
#include "broker/observability/process_stats.h"
#include "net/reactor/narrow_paths.h"

namespace belfry::daemon {

void AddNodeMetrics(observability::MetricsPage& page, const NodeMeter& meter,
                    const core::Node& node, const rpc::Server& grpc_server) {
  for (const NodeNumber& number : kNodeNumbers) {
    const auto read = [&meter, which = number.counter] {
      return static_cast<double>(meter.Sum(which));
    };
    if (number.metric.ends_with("_total")) {
      page.AddCounter(number.metric, number.help, read);
    } else {
      page.AddGauge(number.metric, number.help, read);
    }
  }
  const auto server = [&](std::string_view name, std::string_view help,
                          const std::atomic<uint64_t>& value) {
    page.AddCounter(name, help, [&value] { return static_cast<double>(value.load()); });
  };
  std::vector<double> bounds;
  for (const std::chrono::microseconds bound : core::DeliveryDelays::kBounds) {
    bounds.push_back(std::chrono::duration<double>(bound).count());
  }
  page.AddHistogram("belfry_core_delivery_delay_seconds",
                    "Latency from a message's arrival to the write of its last delivery, measured "
                    "on a sample of messages.",
                    std::move(bounds), [&delays = node.delivery_delays] {
                      const auto counts = delays.counts();
                      return observability::MetricHistogram{
                          {counts.begin(), counts.end()},
                          std::chrono::duration<double>(delays.sum()).count()};
                    });
  page.AddGauge("belfry_core_topics_tracked",
                "Topics for which the node tracks publish statistics (at most limits.topics).",
                [&node] { return static_cast<double>(node.topics_tracked.load()); });
  page.AddGauge("belfry_core_memory_used_bytes", "Memory in use that counts against limits.memory.",
                [&node] { return static_cast<double>(node.memory.used()); });
  page.AddGauge("belfry_core_memory_limit_bytes",
                "Effective value of limits.memory; 0 if there is no limit.",
                [&node] { return static_cast<double>(node.memory.limit()); });
  page.AddGauge("belfry_rpc_connections", "Open gRPC connections.",
                [&grpc_server] { return static_cast<double>(grpc_server.connections()); });
  const rpc::ConnectionCounters& rpc_counters = grpc_server.counters();
  const reactor::Acceptor::Counters& accepts = grpc_server.accept_counters();
  server("belfry_rpc_connections_accepted_total", "Accepted gRPC connections.", accepts.accepted);
  server("belfry_rpc_connections_refused_total",
         "gRPC connections closed on accept because a connection limit was reached.",
         accepts.refused);
  server("belfry_rpc_accept_pauses_total",
         "Times the gRPC listener paused accepting connections because it ran out of file "
         "descriptors or reached limits.accept_rate.",
         accepts.pauses);
  const auto traffic = [&grpc_server](rpc::TrafficCounter counter) {
    return [&grpc_server, counter] { return static_cast<double>(grpc_server.traffic(counter)); };
  };
  page.AddCounter("belfry_rpc_calls_total", "gRPC calls started.",
                  traffic(&rpc::TrafficCounters::calls_started));
  server("belfry_rpc_floods_cut_total", "gRPC connections closed by flood protection.",
         rpc_counters.floods_cut);
  server("belfry_rpc_timeouts_total",
         "gRPC connections closed because the client was unresponsive.", rpc_counters.timeouts);
  server("belfry_rpc_unacknowledged_total",
         "gRPC connections closed because the client acknowledged none of the data sent to it.",
         rpc_counters.unacknowledged);
  page.AddCounter("belfry_small_packets_total",
                  "Times the node switched to small packets for a host because large packets were "
                  "lost (an MTU problem).",
                  [] { return static_cast<double>(reactor::NarrowPaths::OfProcess().found()); });
  server("belfry_rpc_tls_failures_total", "Failed TLS handshakes on gRPC connections.",
         rpc_counters.tls_failures);
  server("belfry_rpc_protocol_errors_total",
         "gRPC connections closed because of an HTTP/2 protocol error by the client.",
         rpc_counters.protocol_errors);
  page.AddCounter("belfry_rpc_received_bytes_total", "Bytes received on gRPC connections.",
                  traffic(&rpc::TrafficCounters::bytes_received));
  page.AddCounter("belfry_rpc_sent_bytes_total", "Bytes sent on gRPC connections.",
                  traffic(&rpc::TrafficCounters::bytes_sent));
  observability::AddProcessMetrics(page);
}

}  // namespace belfry::daemon
