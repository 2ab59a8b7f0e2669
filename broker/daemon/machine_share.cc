// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/machine_share.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include "broker/core/message/memory_budget.h"
#include "broker/daemon/control_group.h"
#include "common/check.h"
#include "common/processors.h"

namespace belfry::daemon {
namespace {

// Descriptors kept for everything that is not a client: reactors, listeners, files, libraries.
uint64_t SpareDescriptors(const config::Config& config) {
  return std::max<uint64_t>(512, 16 * ReactorCount(config));
}

rlimit OpenFileLimit() {
  rlimit limit;
  BELFRY_CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
  return limit;
}

}  // namespace

size_t ReactorCount(const config::Config& config) {
  if (config.io.threads != 0) return config.io.threads;
  const size_t processors = std::min<size_t>(AllowedProcessors(), ControlGroup().processors());
  constexpr size_t kBytesEach = 32 << 20;
  return std::clamp<size_t>(std::min(processors, MemoryLimit(config) / kBytesEach), 1,
                            core::MemoryBudget::kReactorsMax);
}

size_t AvailableMemory() {
  const size_t machine =
      static_cast<size_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return std::min(machine, ControlGroup().memory_bytes());
}

size_t MemoryLimit(const config::Config& config) {
  return config.limits.memory != 0 ? config.limits.memory : AvailableMemory() / 2;
}

uint64_t WantedConnections(const config::Config& config) {
  constexpr uint64_t kBytesEach = 32 << 10;
  if (config.limits.connections != 0) return config.limits.connections;
  return std::clamp<uint64_t>(MemoryLimit(config) / kBytesEach, kLeastDefaultConnections, 100'000);
}

void RaiseOpenFileLimit(const config::Config& config) {
  rlimit limit = OpenFileLimit();
  // Clients of Redis may have a connection to redis.upstream each.
  const uint64_t each = config.redis.upstream.empty() ? 1 : 2;
  // A shell has 1,024 by default, and allows more to those who ask.
  const rlim_t wanted =
      std::min(each * WantedConnections(config) + SpareDescriptors(config), limit.rlim_max);
  if (limit.rlim_cur >= wanted) return;
  limit.rlim_cur = wanted;
  setrlimit(RLIMIT_NOFILE, &limit);
}

uint64_t ConnectionsMax(const config::Config& config) {
  const uint64_t limit = OpenFileLimit().rlim_cur;
  const uint64_t spare = SpareDescriptors(config);
  return std::min(WantedConnections(config), limit > 2 * spare ? limit - spare : limit / 2);
}

}  // namespace belfry::daemon
