// SPDX-License-Identifier: Apache-2.0
#include "bench/load/result.h"

#include <fmt/format.h>

#include <chrono>
#include <string_view>

#include "bench/load/result_json.h"

namespace belfry::bench {
namespace {

std::optional<double> LateMicros(const Result& result) {
  if (!result.late_max) return std::nullopt;
  return std::chrono::duration<double, std::micro>(*result.late_max).count();
}

std::string PerDelivery(double cpu_s, uint64_t deliveries) {
  if (deliveries == 0) return "";
  return fmt::format(" ({:.3f} us per delivery)", cpu_s * 1e6 / static_cast<double>(deliveries));
}

}  // namespace

std::string ResultJson(const Result& result) {
  ResultObject json;
  json.Decimal("deliveries_per_s", PerSecond(result.arrived, result.seconds), 1);
  json.Decimal("publishes_per_s", PerSecond(result.published, result.publish_seconds), 1);
  json.Delays(result.delays);
  json.Count("expected", result.expected);
  json.Count("delivered", result.delivered);
  json.Count("gaps", result.gaps);
  json.Decimal("client_cpu_s", result.client_cpu_s, 3);
  json.Decimal("broker_cpu_s", result.broker_cpu_s, 3);
  json.Decimal("seconds", result.seconds, 3);
  json.Count("published", result.published);
  json.Count("failed", result.failed);
  json.Count("unknown", result.unknown);
  json.Decimal("late_max_us", LateMicros(result), 1);
  json.Count("stalls", result.stalls);
  return json.Text();
}

std::string ResultText(const Load& load, const Result& result) {
  std::string text = fmt::format("{} publishers, {} subscribers, {} topics, {} bytes, {}\n",
                                 load.publishers, load.subscribers, load.topics, load.payload_bytes,
                                 load.rate ? fmt::format("{} messages/s", *load.rate)
                                 : load.kind == Load::Kind::kLatency ? "one message at a time"
                                                                     : "at full speed");
  text += fmt::format("published   {} in {:.2f} s: {:.0f}/s\n", result.published,
                      result.publish_seconds, PerSecond(result.published, result.publish_seconds));
  if (result.failed + result.unknown > 0) {
    text += fmt::format("errors      {} failed, {} unknown\n", result.failed, result.unknown);
  }
  text += fmt::format("delivered   {} of {}, {} gaps; {:.0f}/s for {:.2f} s\n", result.delivered,
                      result.expected, result.gaps, PerSecond(result.arrived, result.seconds),
                      result.seconds);
  text += fmt::format("latency     p50 {:.1f} us, p99 {:.1f} us, p99.9 {:.1f} us, max {:.1f} us\n",
                      Micros(result.delays.Percentile(0.5)), Micros(result.delays.Percentile(0.99)),
                      Micros(result.delays.Percentile(0.999)), Micros(result.delays.Max()));
  if (result.stalls > 0) {
    text += fmt::format("stalls      {} times, deliveries stopped while publishing continued\n",
                        result.stalls);
  }
  if (const auto late = LateMicros(result)) {
    text += fmt::format(
        "publisher   at most {:.1f} us behind schedule; latency counts from the scheduled time\n",
        *late);
  }
  text += fmt::format("client CPU  {:.2f} s{}\n", result.client_cpu_s,
                      PerDelivery(result.client_cpu_s, result.arrived));
  text += result.broker_cpu_s ? fmt::format("broker CPU  {:.2f} s{}\n", *result.broker_cpu_s,
                                            PerDelivery(*result.broker_cpu_s, result.arrived))
                              : "broker CPU  unknown\n";
  return text;
}

}  // namespace belfry::bench
