// SPDX-License-Identifier: Apache-2.0
#include "bench/load/replay_result.h"

#include <fmt/format.h>

#include <string_view>

#include "bench/load/result_json.h"

namespace belfry::bench {
namespace {

std::optional<double> Sum(std::optional<double> a, std::optional<double> b) {
  if (!a || !b) return std::nullopt;
  return *a + *b;
}

std::string CpuText(std::string_view who, std::optional<double> cpu_s, uint64_t messages) {
  if (!cpu_s) return fmt::format("{} CPU unknown", who);
  if (messages == 0) return fmt::format("{} CPU {:.2f} s", who, *cpu_s);
  return fmt::format("{} CPU {:.2f} s ({:.3f} us per message)", who, *cpu_s,
                     *cpu_s * 1e6 / static_cast<double>(messages));
}

std::string PartText(const ReplayPart& part, uint64_t messages) {
  return fmt::format("            {}, {}\n", CpuText("client", part.client_cpu_s, messages),
                     CpuText("broker", part.broker_cpu_s, messages));
}

}  // namespace

std::string ReplayResultJson(const ReplayResult& result) {
  ResultObject json;
  json.Decimal("publishes_per_s", PerSecond(result.published, result.publishing.seconds), 1);
  json.Decimal("read_per_s", PerSecond(result.delivered, result.reading.seconds), 1);
  json.Delays(result.delays);
  json.Count("expected", result.expected);
  json.Count("delivered", result.delivered);
  json.Count("gaps", result.gaps);
  json.Decimal("client_cpu_s", result.publishing.client_cpu_s + result.reading.client_cpu_s, 3);
  json.Decimal("broker_cpu_s", Sum(result.publishing.broker_cpu_s, result.reading.broker_cpu_s), 3);
  json.Decimal("seconds", result.publishing.seconds + result.reading.seconds, 3);
  json.Count("published", result.published);
  json.Count("failed", result.failed);
  json.Count("unknown", result.unknown);
  for (const auto& [name, part] :
       {std::pair<std::string_view, const ReplayPart&>("publish", result.publishing),
        {"read", result.reading}}) {
    json.Decimal(fmt::format("{}_seconds", name), part.seconds, 3);
    json.Decimal(fmt::format("{}_client_cpu_s", name), part.client_cpu_s, 3);
    json.Decimal(fmt::format("{}_broker_cpu_s", name), part.broker_cpu_s, 3);
  }
  return json.Text();
}

std::string ReplayResultText(const ReplayLoad& load, const ReplayResult& result) {
  std::string text = fmt::format("{} messages of {} bytes, {} publishers, {} readers\n",
                                 load.messages, load.payload_bytes, load.publishers, load.readers);
  if (load.publishers > 0) {
    text += fmt::format("published   {} in {:.2f} s: {:.0f}/s\n", result.published,
                        result.publishing.seconds,
                        PerSecond(result.published, result.publishing.seconds));
    if (result.failed + result.unknown > 0) {
      text += fmt::format("errors      {} failed, {} unknown\n", result.failed, result.unknown);
    }
    text += fmt::format(
        "latency     p50 {:.1f} us, p99 {:.1f} us, p99.9 {:.1f} us, max {:.1f} us; {} in flight\n",
        Micros(result.delays.Percentile(0.5)), Micros(result.delays.Percentile(0.99)),
        Micros(result.delays.Percentile(0.999)), Micros(result.delays.Max()), load.window);
    text += PartText(result.publishing, result.published);
  }
  if (load.readers > 0) {
    text += fmt::format("read        {} of {}, {} gaps, in {:.2f} s: {:.0f}/s\n", result.delivered,
                        result.expected, result.gaps, result.reading.seconds,
                        PerSecond(result.delivered, result.reading.seconds));
    text += PartText(result.reading, result.delivered);
  }
  return text;
}

}  // namespace belfry::bench
