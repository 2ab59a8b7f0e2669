// SPDX-License-Identifier: Apache-2.0
#include "cli/output/node_change.h"

#include <chrono>
#include <cstdint>

namespace belfry::cli {
namespace {

// Clocks of two machines drift apart, and a process may take a while from its start to its clock's.
constexpr Duration kSlack = std::chrono::seconds(1);

Duration Uptime(const NodeLook& look) { return std::chrono::milliseconds(look.node.uptime_ms()); }

std::optional<double> PerSecond(const NodeLook& before, const NodeLook& now,
                                uint64_t (v1::NodeStatus::*counter)() const) {
  const uint64_t was = (before.node.*counter)();
  const uint64_t is = (now.node.*counter)();
  const double seconds = std::chrono::duration<double>(now.answered - before.answered).count();
  // One that went down is another process's, however alike they are.
  if (!SameProcess(before, now) || seconds <= 0 || is < was) {
    return std::nullopt;
  }
  return static_cast<double>(is - was) / seconds;
}

}  // namespace

bool SameProcess(const NodeLook& before, const NodeLook& now) {
  // It started in between [asked, answered] - uptime: the two must have a moment in common.
  return before.server == now.server && before.node.node_id() == now.node.node_id() &&
         now.asked - Uptime(now) <= before.answered - Uptime(before) + kSlack &&
         before.asked - Uptime(before) <= now.answered - Uptime(now) + kSlack;
}

std::optional<double> LostPerSecond(const NodeLook& before, const NodeLook& now) {
  return PerSecond(before, now, &v1::NodeStatus::dropped);
}

std::optional<double> CpuPercent(const NodeLook& before, const NodeLook& now) {
  const auto micros = PerSecond(before, now, &v1::NodeStatus::cpu_us);
  if (!micros) return std::nullopt;
  return *micros / 1e4;
}

}  // namespace belfry::cli
